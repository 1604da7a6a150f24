//! With `--strict`, a file passes only if nothing is in doubt, and each warning has a remedy that ends it.

use proptest::collection::vec;
use proptest::sample::select;
use proptest::test_runner::Config;

use super::deletions::{Lasting, deletion};
use super::page::{Page, assert_has, fenced};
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

#[test]
fn a_lasting_cluster_runs_nothing_below_a_warning() {
    let cluster = Lasting::new();
    let below_help = fenced("aws-cloudhsm>help\nexSymKey -k 6 -w 7 -out backup.key\naws-cloudhsm>listUsers");
    let succeeds = fenced("aws-cloudhsm>listUsers\nlistUsers failed");
    let goes_on = format!("<!-- #! options --on-error continue -->\n{below_help}");
    let differs = fenced("aws-cloudhsm>listUsers\nWrong.");
    for (files, options, message) in [
        (&[&*format!("<!-- #! var a=b -->\n{GOOD}"), ""][..], &[][..], "1.md: not run, because 0.md"),
        (&[&below_help, ""], &[], "0.md:4: not played"),
        (&[&goes_on, ""], &[], "1.md: not run, because 0.md"),
        (&[&succeeds, ""], &["--update"], "1.md: not run, because 0.md"),
        (&[&differs], &["--update"], "not run, because 0.md:2 differs"),
    ] {
        let (has_run, report) = cluster.deletes(files, &deletion(), options);
        assert!(!has_run && report.contains(message), "{files:?}\n{report}");
    }
}

/// Lines of code, and whether the author has accounted for all of them below `#! shell cd read export ssh`.
const LINES: [(&str, bool); 18] = [
    ("cd /backup", true),
    ("$ sudo -u ops cd \\\n  /backup", true),
    ("[ops@host ~]$ read -s PIN\nIts output", true),
    ("export PATH=/opt/cloudhsm/bin", true),
    ("$ ssh host /opt/cloudhsm/bin/key_mgmt_util", true),
    ("# A comment", true),
    ("/opt/cloudhsm/bin/key_mgmt_util", true),
    ("./export.sh 6", false),
    ("$ ./export.sh 6", false),
    ("sudo ./export.sh 6", false),
    ("cdx /backup", false),
    ("cd /backup\n./export.sh 6", false),
    ("exSymKey -k 6", false),
    ("$ key_mgmt_util\nexSymKey -k HANDLE", false),
    ("$ ssh host cloudhsm-cli interactive\nkey wrap aes-gcm ...", false),
    ("$ ssh host \\\n  key_mgmt_util < export.txt", false),
    ("$ key_mgmt_util --file=export.txt", false),
    ("$ unset PIN\n$ export CLOUDHSM_PIN=$PIN", false),
];

const PLACES: [&str; 6] = [
    "```sh\nLINES\n```",
    "```\nLINES\naws-cloudhsm>listUsers\n```",
    "```\naws-cloudhsm>help\n```\n\n```\nLINES\naws-cloudhsm>listUsers\n```",
    "```\naws-cloudhsm>quit\n```\n\n```\naws-cloudhsm>quit\nLINES\n```",
    "<!-- #! run -->\n```\nLINES\n```",
    "<!-- #! skip -->\n```\nLINES\n```",
];

/// Returns a part of a page, and whether nothing in it is in doubt.
fn part((lines, is_stated): (&str, bool), place: &str) -> (String, bool) {
    // A script has no place for output.
    let lines = if place.contains("#! run") { lines.trim_end_matches("\nIts output") } else { lines };
    (place.replace("LINES", lines) + "\n\n", is_stated || place.contains("#! skip"))
}

fn assert_green_means_stated(cluster: &Lasting, parts: &[(String, bool)]) {
    let page =
        parts.iter().fold("<!-- #! shell cd read export ssh -->\n".to_owned(), |page, (part, _)| page + part);
    let is_stated = parts.iter().all(|(_, is_stated)| *is_stated);
    let (has_run, report) = cluster.deletes(&[&page], &deletion(), STRICT);
    assert_eq!((has_run, report.contains("1 transcript passed")), (is_stated, is_stated), "{page}{report}");
}

#[test]
fn each_line_above_a_deletion_is_run_or_stated_if_a_strict_check_passes() {
    let cluster = Lasting::new();
    for place in PLACES {
        let (stated, others): (Vec<_>, Vec<_>) =
            LINES.into_iter().map(|lines| part(lines, place)).partition(|(_, is_stated)| *is_stated);
        assert_green_means_stated(&cluster, &stated);
        for other in others {
            assert_green_means_stated(&cluster, &[other]);
        }
    }
}

proptest::proptest! {
    #![proptest_config(Config { cases: 8, max_shrink_iters: 10, failure_persistence: None, ..Config::default() })]

    #[test]
    fn no_part_of_a_page_hides_what_another_leaves_out_above_a_deletion(
        stated in vec((select(&LINES[..7]), select(&PLACES[..])), 1..5),
        other in (select(&LINES[..]), select(&PLACES[..])),
        at in 0..5_usize,
    ) {
        let mut parts: Vec<_> = stated.into_iter().map(|(lines, place)| part(lines, place)).collect();
        parts.insert(at.min(parts.len()), part(other.0, other.1));
        assert_green_means_stated(&Lasting::new(), &parts);
    }
}

#[test]
fn what_is_left_out_gets_a_warning_only_above_a_deletion_on_a_lasting_cluster() {
    let cluster = Lasting::new();
    for (text, warning, remedy) in [
        (fenced("./export.sh"), "0.md:2: warning: this block is left out, and line 8 deletes", "skip"),
        ("<pre>\n./export.sh\n</pre>\n\n".to_owned(), "0.md:2: warning: this block is left out", "skip"),
        (
            fenced("./export.sh\nCommand: listUsers"),
            "0.md:3: warning: this line is left out",
            "shell ./export.sh",
        ),
    ] {
        let (has_run, report) = cluster.deletes(&[&format!("\n{text}")], &deletion(), &[]);
        assert!(!has_run && report.contains(warning), "{report}");
        assert!(cluster.deletes(&[&format!("<!-- #! {remedy} -->\n{text}")], &deletion(), STRICT).0);
        let below = format!("{}\n```\n\n{text}```", deletion());
        assert!(cluster.deletes(&[""], &below, STRICT).0);
        Page::with(
            &(text + &fenced("aws-cloudhsm>loginHSM CO admin password1\naws-cloudhsm>deleteUser CU alice")),
        )
        .report(STRICT, 0);
    }
}
