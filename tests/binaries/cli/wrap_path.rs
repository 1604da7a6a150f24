//! The output file of `key wrap`.

use super::approvals::register;
use super::{ALICE, BOB, Fixture};

#[test]
fn a_path_that_cannot_be_written_spends_no_approval() {
    let fixture = Fixture::new(1);
    let mut session = fixture.session();
    register(&fixture, &mut session, BOB);
    register(&fixture, &mut session, ALICE);
    let generate = "key generate-symmetric aes --key-length-bytes 32 --label";
    session.expect_ok(&format!("{generate} wrapping --attributes wrap=true"));
    session.expect_ok(&format!("{generate} free"));
    session.expect_ok(&format!(
        "{generate} guarded --share-crypto-users bob --manage-key-quorum-value 2 --use-key-quorum-value 2"
    ));
    session.expect_ok(
        "quorum token-sign generate --service key-management --token t --filter attr.label=guarded",
    );
    fixture.sign("t", "alice", "crypto-user");
    fixture.sign("t", "bob", "crypto-user");

    let wrap = "key wrap aes-no-pad --wrapping-filter attr.label=wrapping --payload-filter";
    let approved = |path: &str| format!("{wrap} attr.label=guarded --payload-approval t --path {path}");
    for path in ["missing/w", "missing/", ".", "''", "t/w", "/dev/fd/999"] {
        let error = session.expect_error(&approved(path));
        assert!(error.starts_with("cannot write"), "{path}: {error}");
    }
    session.expect_ok(&approved("w"));

    for path in ["w", "/dev/null", "/dev/zero"] {
        session.expect_ok(&format!("{wrap} attr.label=free --path {path}"));
    }
}
