//! An update of a long output changes only the lines that differ.

use std::fs;

use testutils::process::{console, run};

use super::page::{Page, assert_has, fenced};

#[test]
fn one_stale_label_in_a_long_listing_is_corrected_alone() {
    let keys: String = (0..20).map(|key| format!("#! setup genSymKey -t 31 -s 32 -l key{key}\n")).collect();
    let setup = format!(
        "#! cluster 1\n#! setup createUser CU alice crypto123\n#! setup loginHSM CU alice crypto123\n{keys}"
    );
    let login = "login --username alice --role crypto-user --password crypto123";
    let list = "key list --verbose --max-items 20";
    let output =
        run(&mut console(&["--dev", "1"]), &format!("{setup}#! tool cloudhsm-cli\n{login}\n{list}\n")).stdout;
    let listing = output.split_once(list).unwrap().1.split_once("\naws-cloudhsm").unwrap().0;
    let text =
        format!("<!--\n{setup}#! run {login}\n-->\n{}", fenced(&format!("aws-cloudhsm > {list}{listing}")));
    let page = Page::new(text.replace("\"key13\"", "\"stale\""));
    assert_has(&page.report(&["--update"], 0), "1 transcript updated");
    assert_eq!(page.text(), text);
}

#[test]
fn an_output_that_is_too_long_to_align_gets_a_hint_and_no_warning() {
    let lines: String = (0..2_001).map(|line| format!("line {line}\n")).collect();
    let page = Page::of(&[&format!("aws-cloudhsm>listUsers\n#! file long\n{lines}stale")]);
    fs::write(page.0.path().join("long"), lines).unwrap();
    assert_has(&page.report(&["--update", "--strict"], 0), "hint: this output is too long to align");
    assert!(!page.report(&[], 0).contains("hint"));
}

#[test]
fn a_new_last_row_is_appended_to_an_excerpt() {
    let shown = "aws-cloudhsm>listUsers\n...\n2 AU app_user [..]";
    let page = Page::of(&[shown]);
    page.report(&["--update"], 0);
    assert_has(page.text().split_once(shown).unwrap().1, "alice");
    page.report(&[], 0);
}
