//! Numbered names differ from each other, and match only text of their kind's form.

use std::assert_matches;
use std::fs;

use super::{Kept, check};

/// Returns whether `check` passes a transcript that expects these lines of a file with those.
fn passes(expected: &str, content: &str) -> bool {
    let file = Kept::new(content);
    let transcript =
        Kept::new(&format!("#! cluster 1\naws-cloudhsm>\n#! file {}\n{expected}\n", file.path()));
    let checked = check(&[transcript.path()]);
    assert_matches!(checked.code, Some(0 | 1), "{}", checked.stderr);
    checked.code == Some(0)
}

#[test]
fn each_kind_has_a_form_and_its_names_differ() {
    let base64 = ("q83vEjRWeJCrze8SNFZ4kKvN7w==", "0x+/EjRWeJCrze8SNFZ4kKvN7w==");
    let kinds =
        ["hash", "iv", "kcv", "modulus", "point", "reference"].map(|kind| (kind, ("12ab34", "56cd78")));
    let others =
        [("data", ("12 AB 34", "56 CD")), ("content", base64), ("signature", base64), ("wrapped", base64)];
    for (kind, (one, other)) in kinds.into_iter().chain(others) {
        let two = format!("[={kind}-1]\n[={kind}-2]");
        assert!(passes(&two, &format!("{one}\n{other}")), "{kind}");
        assert!(!passes(&two, &format!("{one}\n{one}")), "{kind}");
        for text in ["No such file or directory, or no file", "Error"] {
            assert!(!passes(&two, &format!("{one}\n{text}")), "{kind}: {text}");
        }
    }
}

#[test]
fn names_that_an_author_wrote_keep_their_meaning() {
    for (expected, content) in [
        ("[=key-1] and [=key-2]", "no file and no file"),
        ("[=kcv] and [=kcv-old] and [=kcv-]", "no file and no file and no file"),
        ("[=kcv-1] [=hash-1] [=kcv]", "12ab34 12ab34 12ab34"),
        ("[=kcv-1]", "0x12AB34"),
        ("[..] [=hash-1]\n[=hash-1]", "Key Hash: 12ab34\n12ab34"),
        ("[..][=hash-1] on [..]", "Key Hash: 12ab34 on server 0"),
        ("[=data-1]\n[=data-1] ", "12 AB \n12 AB "),
    ] {
        assert!(passes(expected, content), "{expected}");
    }
}

#[test]
fn two_of_very_many_check_values_may_be_equal() {
    let names: Vec<String> = (1..=200).map(|number| format!("0x[=kcv-{number}]")).collect();
    let values = |period: usize| (0..200).map(|at| format!("0x{:06x}\n", at % period)).collect::<String>();
    assert!(passes(&names.join("\n"), &values(199)));
    assert!(!passes(&names.join("\n"), &values(50)));
}

#[test]
fn an_update_gives_equal_values_one_name() {
    let home = tempfile::tempdir().unwrap();
    let path = home.path().join("rotation.transcript");
    let script = "#! cluster 1\n#! setup createUser CU alice crypto123\n#! setup loginHSM CU alice crypto123\n\
        #! setup genSymKey -t 31 -s 32 -l old\n#! setup genSymKey -t 31 -s 32 -l new\n\
        loginHSM CU alice crypto123\ngetAttribute 6 371\ngetAttribute 7 371\n";
    let name = path.to_str().unwrap();
    fs::write(&path, script).unwrap();
    check(&["--update", name]).with_code(0);
    fs::write(&path, fs::read_to_string(&path).unwrap().replace("getAttribute 7", "getAttribute 6")).unwrap();
    assert!(check(&[name]).with_code(1).stdout.contains("-0x[=kcv-2]\n+0x[=kcv-1]\n"));
    check(&["--update", name]).with_code(0);
    check(&[name]).with_code(0);
}
