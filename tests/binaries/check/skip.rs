//! The block that `#! skip` protects never runs, whatever stands between them.

use super::page::{Page, assert_has, fenced};

const GOOD: &str = "```\naws-cloudhsm>listUsers\n```\n\n";
const FAILING: &str = "aws-cloudhsm>deleteUser CU nobody";

/// What has neither code nor a step, and whether passing over it earns a warning.
const BETWEEN: [(&str, bool); 14] = [
    ("| Step |\n| --- |\n| <pre>aws-cloudhsm> listUsers</pre> |", true),
    ("Step | Who\n--- | ---\nFirst <pre>listUsers</pre> | anyone", true),
    ("Some prose.", false),
    ("<!-- #! var password=crypto123 -->", false),
    ("> [!WARNING]\n> Only when Bob has left.", false),
    ("> !!! danger\n>\n>     Only when Bob has left.", true),
    ("!!! danger \"Only when Bob has left\"", true),
    ("!!! danger\n\n    Only when Bob has left.", true),
    ("??? note\n    !!! tip\n        Ask first.", true),
    ("=== \"Linux\"\n\n    Ask first.", true),
    ("## Command: deleteUser", true),
    ("<h3>Remove Bob</h3>", true),
    ("Command: deleteKey -k 6", true),
    ("Wait for\naws-cloudhsm> when it has connected.", true),
];

#[test]
fn only_code_or_a_step_uses_up_the_directive() {
    let pairs = BETWEEN.into_iter().zip(BETWEEN.into_iter().cycle().skip(5));
    let pairs = pairs.map(|((one, warns), (other, too))| (format!("{one}\n\n{other}"), warns || too));
    for (text, warns) in BETWEEN.map(|(text, warns)| (text.to_owned(), warns)).into_iter().chain(pairs) {
        let page = Page::with(&format!("<!-- #! skip -->\n{text}\n\n{}{GOOD}", fenced(FAILING)));
        let line = text.lines().count() + 10;
        let warning = format!("page.md:8: warning: this `#! skip` skips the block in line {line}");
        let (code, message) =
            if warns { (2, &*warning) } else { (0, "ran 1 command; left out 1 skipped part\n") };
        assert_has(&page.report(&[], code), message);
    }
}

#[test]
fn a_directive_at_the_end_of_a_note_covers_the_next_block() {
    let page = Page::with(&format!("!!! note\n    <!-- #! skip -->\n    Text.\n\n{}{GOOD}", fenced(FAILING)));
    assert_has(&page.report(&[], 2), "page.md:9: warning: this `#! skip` skips the block in line 12");
}

#[test]
fn a_directive_above_a_command_of_its_own_block_is_refused() {
    for (above, command) in [("", FAILING), ("<!-- #! run -->\n", "deleteUser CU nobody")] {
        let page = Page::with(&format!("{above}{}{GOOD}", fenced(&format!("#! skip\n{command}"))));
        assert_has(&page.report(&[], 2), "`#! skip` cannot skip a part of a block");
    }
    let page = Page::of(&["aws-cloudhsm>listUsers\n#! skip", FAILING]);
    assert_has(&page.report(&[], 0), "ran 1 command; left out 1 skipped part");
}

#[test]
fn the_output_of_a_skipped_command_is_not_given_to_another() {
    let output = format!("<!-- #! output -->\n{}", fenced("Deleting user nobody(CU) on 2 nodes"));
    for skipped in [FAILING, "deleteUser CU nobody", "$ cloudhsm-cli key list"] {
        let page = Page::with(&format!("{GOOD}<!-- #! skip -->\n{}{output}{output}", fenced(skipped)));
        let before = page.text();
        assert_has(&page.report(&["--update"], 2), "as the command above it is skipped");
        assert_eq!(page.text(), before);
    }
    // Without a command in the skipped block, the output is still that of the command above.
    Page::with(&format!("{GOOD}<!-- #! skip -->\n{}{output}", fenced("ls -l"))).report(&[], 1);
}

#[test]
fn a_tab_after_a_closing_fence_does_not_extend_a_skipped_block() {
    for (margin, fence, end) in [("", "```", "\t"), ("", "~~~~", " \t "), ("> ", "```", "\t\r")] {
        let text = format!(
            "{fence}\naws-cloudhsm>listUsers\n{fence}\n\n<!-- #! skip -->\n{fence}\nls\n{fence}{end}\n\n\
             {fence}text\naws-cloudhsm>listUsers\nWrong.\n{fence}\n"
        );
        let page =
            Page::with(&text.split_inclusive('\n').flat_map(|line| [margin, line]).collect::<String>());
        assert_has(&page.report(&["--strict"], 1), "differs: page.md:18\n");
    }
}
