//! Other requests are decided while work is in progress. Its result is used only if the decision still needs it.

use hsm::{Event, PasswordHash, Verdict, Work, WorkOutput};
use protocol::attestation::Attest;
use protocol::compare::PrintUsers;
use protocol::key::{GenerateKey, Template};
use protocol::message::{OperationId, Round};
use protocol::user::UserType;
use protocol::wrap::WrapKey;
use protocol::wrapping::WrapMechanism;
use protocol::{Operation, Refusal, Request};

use crate::key_users::{AES, ALICE, OFFICER, RSA, Simulation, id};
use crate::{model, symbolic_crypto};

const PRINT: Request = Request::PrintUsers(PrintUsers);

const ROUND: Round = Round::Perform(OperationId(1_000_000));

#[test]
fn the_signature_of_another_statement() {
    let mut sim = Simulation::new();
    let [one, other] = [sim.generate_aes(ALICE), sim.generate_aes(ALICE)]
        .map(|handle| Attest { nonce: [0; 32], handles: vec![handle] }.into_request());
    assert_takes_only_its_own(&sim, &one, &other);
}

#[test]
fn a_result_for_another_key() {
    let mut sim = Simulation::new();
    let wrapping = sim.generate_aes(ALICE);
    let [one, other] = [sim.generate_aes(ALICE), sim.generate_aes(ALICE)]
        .map(|handle| WrapKey { handle, wrapping, mechanism: WrapMechanism::AesWrapPad }.into_request());
    assert_takes_only_its_own(&sim, &one, &other);
    let Verdict::Needs(Work::Compute(of)) = sim.world.decide_with(&one, ALICE, ROUND, None).verdict else {
        panic!("it wraps")
    };
    let failed = WorkOutput::Computed { of, result: Err(Refusal::KeyUnfit) };
    let decide = |request| sim.world.decide_with(request, ALICE, ROUND, Some(&failed)).verdict;
    assert!(matches!(decide(&one), Verdict::Refused(Refusal::KeyUnfit)));
    assert!(matches!(decide(&other), Verdict::Needs(_)));
}

#[test]
fn a_single_key_where_a_pair_was_requested() {
    let [one, other] =
        [AES, RSA].map(|spec| GenerateKey { spec, template: Template::default() }.into_request());
    assert_takes_only_its_own(&Simulation::new(), &one, &other);
}

#[test]
fn the_comparison_with_a_password_that_was_changed_meanwhile() {
    let sim = Simulation::new();
    let login = model::login(UserType::Cu, "alice", true);
    for right in [true, false] {
        assert!(is_compared_again(&sim, &login, ROUND, right), "{right}");
    }
}

#[test]
fn the_comparison_for_a_retried_request() {
    let mut sim = Simulation::new();
    let create = model::create_user("dora");
    assert!(matches!(sim.world.execute_with_id(&create, OFFICER, OperationId(7)).verdict, Verdict::Reply(_)));
    for right in [true, false] {
        assert!(is_compared_again(&sim, &create, Round::Perform(OperationId(7)), right), "{right}");
    }
}

#[test]
fn the_fingerprint_of_a_password_that_was_changed_meanwhile() {
    let mut sim = Simulation::new();
    let decide = |sim: &Simulation, worked| sim.world.decide_with(&PRINT, OFFICER, ROUND, worked).verdict;
    let Verdict::Needs(work) = decide(&sim, None) else { panic!("it prints") };
    let worked = symbolic_crypto::done(&work).unwrap();
    assert!(matches!(decide(&sim, Some(&worked)), Verdict::Reply(_)));
    let password = PasswordHash("newer".to_owned());
    sim.world.apply(vec![Event::PasswordChanged { id: id(ALICE), user_type: UserType::Cu, password }]);
    assert!(matches!(decide(&sim, Some(&worked)), Verdict::Needs(_)));
}

/// Returns whether the result of verifying against an older hash is discarded.
fn is_compared_again(sim: &Simulation, request: &Request, round: Round, right: bool) -> bool {
    let worked = WorkOutput::Checked { hash: PasswordHash("older".to_owned()), right };
    let verdict = sim.world.decide_with(request, ALICE, round, Some(&worked)).verdict;
    matches!(verdict, Verdict::Needs(Work::CheckPassword(hash)) if hash == PasswordHash("password".to_owned()))
}

fn assert_takes_only_its_own(sim: &Simulation, one: &Request, other: &Request) {
    let decide = |request, worked| sim.world.decide_with(request, ALICE, ROUND, worked).verdict;
    let Verdict::Needs(work) = decide(one, None) else { panic!("it needs work") };
    let worked = match work {
        Work::Generate(spec) => WorkOutput::Generated(symbolic_crypto::generated(spec, 1)),
        work => symbolic_crypto::done(&work).unwrap(),
    };
    assert!(matches!(decide(one, Some(&worked)), Verdict::Reply(_)));
    assert!(matches!(decide(other, Some(&worked)), Verdict::Needs(_)));
}
