//! The advice of an update is still true afterwards.

use std::fs;

use testutils::process::utf8;

use super::page::{Page, assert_has, fenced};
use super::{Kept, check};

#[test]
fn nobody_is_told_to_remove_a_failure_that_the_update_has_removed() {
    let session = "#! cluster 1\naws-cloudhsm>loginHSM PRECO admin password\nloginHSM failed\n";
    let transcript = Kept::new(session);
    let page = Page::new(fenced(session));

    for path in [transcript.place(), page.0.path().join("page.md")] {
        check(&["--update", utf8(&path)]).with_code(1);
        let log = check(&["--update", "--accept-failures", utf8(&path)]).with_code(0).stderr;

        assert_has(&log, "the command now succeeds; the file now expects the success");
        assert!(!log.contains("remove"), "{log}");
        assert!(!fs::read_to_string(&path).unwrap().contains("failed"));
        check(&[utf8(&path)]).with_code(0);
    }
}
