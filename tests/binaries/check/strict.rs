//! With `--strict`, a file passes only if nothing is in doubt, and each warning has a remedy that ends it.

use super::page::{Page, assert_has};
use super::{Kept, check};

const GOOD: &str = "```\naws-cloudhsm>listUsers\n```\n\n";
const STRICT: &[&str] = &["--strict"];

/// A page, a part of its warning, and the replacements that the warning advises.
type Warned = (&'static str, &'static str, &'static [(&'static str, &'static str)]);

/// `~~~` is a fence, and `GOOD` a block that runs.
const WARNED: &[Warned] = &[
    (
        "HERE\n~~~\nlistUsers\n~~~",
        "give it its tool's prompt",
        &[("listUsers", "Command: listUsers"), ("HERE", "<!-- #! run -->"), ("HERE", "<!-- #! skip -->")],
    ),
    (
        "HERE\n\n<pre>\nlistUsers\n</pre>",
        "above its <pre>",
        &[("<pre>\nlistUsers\n</pre>", "GOOD"), ("HERE", "<!-- #! skip -->")],
    ),
    (
        "Command: listUsers",
        "put it in a fenced block, or put it in backticks",
        &[
            ("Command: listUsers", "~~~\nCommand: listUsers\n~~~"),
            ("Command: listUsers", "`Command: listUsers`"),
        ],
    ),
    (
        "<!-- #! skip -->\n## Title\nGOOD",
        "move it right above that block, or else remove it",
        &[("<!-- #! skip -->\n## Title", "## Title\n<!-- #! skip -->"), ("<!-- #! skip -->", "")],
    ),
    ("<!-- For CI: #! shell cd -->", "write it first in a comment", &[("For CI: ", "")]),
    (
        "<!-- #! var $TYP=CU -->\n<!-- #! skip -->\n~~~\ndeleteUser $TYPE bob\n~~~",
        "named $TYP; correct the name, or remove",
        &[("$TYP=", "$TYPE="), ("<!-- #! var $TYP=CU -->", "")],
    ),
    (
        "GOODHERE\n~~~\n...\nNumber of users found:3\n...\n~~~",
        "#! output --> above it",
        &[("HERE", "<!-- #! output -->")],
    ),
    (
        "GOOD<!-- #! skip -->\nGOOD<!-- #! output -->\n~~~\n...\n~~~",
        "in place of this directive, or let the last alternative run",
        &[("#! output", "#! skip"), ("GOOD<!-- #! skip -->\nGOOD", "<!-- #! skip -->\nGOODGOOD")],
    ),
    ("~~~\naws-cloudhsm>listUsers\u{a0}\n~~~", "space with a blank", &[("\u{a0}", " ")]),
];

#[test]
fn a_warning_of_reading_makes_a_page_invalid_until_its_remedy_is_followed() {
    let page = |text: &str| Page::with(&format!("{text}\n\nGOOD").replace("GOOD", GOOD).replace("HERE", ""));
    for (text, warning, remedies) in WARNED {
        let report = page(text).report(&["--strict", "--update"], 2);
        assert_has(&report, warning);
        assert_has(&report, "nothing was run, because the file has a warning");
        for (old, new) in *remedies {
            let report = page(&text.replace(old, new)).report(STRICT, 0);
            assert!(!report.contains("warning") && !report.contains("ran 0"), "{report}");
        }
    }
}

#[test]
fn a_warning_of_a_run_fails_the_file_and_prevents_its_update_until_its_remedy_is_followed() {
    let login = "aws-cloudhsm>loginHSM PRECO admin password\nloginHSM success on server 0(127.0.1.1)\n";
    for (shown, warning, (old, new)) in [
        (format!("{login}$ ls\nnotes\n"), "write # before it and them", ("$ ls\n", "# $ ls\n# ")),
        (
            login.replace("success", "[=a]")
                + &login
                    .replace("127.0.1.1", "[=a]")
                    .replace("loginHSM PRECO admin password", "logoutHSM")
                    .replace("login", "logout"),
            "give them two names",
            ("([=a])", "([=b])"),
        ),
    ] {
        let text = format!("#! cluster 1\n{shown}");
        let file = Kept::new(&text);
        for options in [STRICT, &[], &["--update"]] {
            let ended = check(&[options, &[file.path()]].concat()).with_code(1);
            assert_has(&ended.stderr, warning);
            assert_has(&ended.stderr, "the file fails, because it has a warning");
            assert!(!ended.stdout.contains("--update") && file.read() == text);
        }
        check(&["--strict", Kept::new(&text.replace(old, new)).path()]).with_code(0);
    }
}
