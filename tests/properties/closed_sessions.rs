//! Closed sessions stay closed.

use hsm::{SessionId, Verdict};
use protocol::Refusal;
use protocol::session::{GetTicket, JoinLogin};
use protocol::user::{EndSessions, UserType};

use crate::key_users::{ALICE, OFFICER};
use crate::members::Member;
use crate::model;

const OTHER: SessionId = SessionId(9);

#[test]
fn a_login_from_before_close_sessions_is_not_restored_after_a_restart() {
    let mut member = Member::new(0);
    let join = |member: &mut Member, ticket| {
        member.send(OTHER, 0, JoinLogin { user_type: UserType::Cu, name: "alice".to_owned(), ticket })
    };
    let earlier = member.send(ALICE, 0, GetTicket).unwrap();
    member.world.now = 10_000_000;
    member.send(OFFICER, 1, EndSessions { user_type: UserType::Cu, name: "alice".to_owned() }).unwrap();
    member.restart();
    let later = member.send(ALICE, 0, GetTicket).unwrap();
    member.restart();
    assert_eq!(join(&mut member, earlier), Err(Refusal::LoginEnded));
    assert_eq!(join(&mut member, later), Err(Refusal::LoginFailure), "the client may give the password");
    member.world.now = 20_000_000;
    let mut resume =
        |age_ms| member.world.execute(&model::resume(UserType::Cu, "alice", age_ms), OTHER).verdict;
    assert!(matches!(resume(11_000), Verdict::Refused(Refusal::LoginEnded)));
    assert!(matches!(resume(9000), Verdict::Reply(_)));
}
