//! Rust programs written for earlier releases still compile and run. The files in `programs/` are the examples of those
//! commits, byte for byte: never edit them. The examples of 9bece5c are those of c224223.

#![allow(deprecated, reason = "programs have these names")]

use std::path::Path;

#[rustfmt::skip]
#[expect(dead_code, reason = "it is only compiled")]
#[path = "programs/590d861_list_users.rs"]
mod list_users_590d861;

#[rustfmt::skip]
#[expect(dead_code, reason = "it is only compiled")]
#[path = "programs/2e34779_list_users.rs"]
mod list_users_2e34779;

#[rustfmt::skip]
#[allow(dead_code, unreachable_pub, reason = "an example has a main of its own")]
#[path = "programs/91ca691_make_key.rs"]
pub(crate) mod make_key_91ca691;

#[rustfmt::skip]
#[expect(dead_code, reason = "it is only compiled")]
#[path = "programs/c224223_list_users.rs"]
mod list_users_c224223;

#[rustfmt::skip]
#[allow(dead_code, unreachable_pub, reason = "it is only compiled")]
#[path = "programs/c224223_make_key.rs"]
mod make_key_c224223;

#[path = "programs/variants.rs"]
mod variants;

use cloudhsm::cluster::config::Config;
use cloudhsm::cluster::{Cluster, Dial, Question};
use cloudhsm::interrupt::Interrupt;
use cloudhsm::protocol::message::Round;
use cloudhsm::protocol::user::ListUsers;
use cloudhsm::wire::Limits;

/// Module paths of 2e34779, from before the workspace.
#[expect(unused_imports, reason = "they only have to resolve")]
mod paths {
    use cloudhsm::crypto::{key_wrap, sealing};
    use cloudhsm::files::{Readers, read_text, write};
    use cloudhsm::hsm::{Hsm, audit};
    use cloudhsm::hsmd::following::{board, deletions};
    use cloudhsm::hsmd::keeping::{disk, folder, password, private_files, settings, store, vault};
    use cloudhsm::hsmd::making::{backup, clone, init, initialize, member, pki, unlock, zeroize};
    use cloudhsm::hsmd::serving::{attester, clock, engine, server, status, strangers, worker};
    use cloudhsm::hsmd::watching::{metrics, notify, probe};
    use cloudhsm::hsmd::{auditing, cryptography, faults, process};
    use cloudhsm::service::{account, check, control, failure, front, operation, run, shapes};
}

#[test]
fn the_functions_for_transcripts_record_and_play() {
    use cloudhsm::cmu::Caution;
    use cloudhsm::testbed::{ClusterPlan, Preparation, SessionOptions, Testbed};
    use cloudhsm::transcript::{as_saved, play, record, record_on, record_script, replay};
    use std::rc::Rc;

    let plan = ClusterPlan::development(Some(1), cloudhsm::dev::TypeArguments::default(), None);
    let testbed = Testbed::start(plan, &Preparation::default()).unwrap();
    let dials = testbed.dials(cloudhsm::shell::Tool::Console, None).unwrap();
    let cluster = || Cluster::new(dials.clone(), Limits::default(), Interrupt::default());
    let runtime = || Rc::new(tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap());
    let script = "listUsers\nquit\n";
    let text = record_script(script, &testbed, SessionOptions::default()).unwrap().text;
    assert!(text.contains("aws-cloudhsm>listUsers\n") && text.contains("Number of users found:2"), "{text}");
    assert_eq!(record(script, cluster(), Interrupt::default(), runtime()).text, text);
    let staged = record_on(script, &testbed, Caution::Asked, cluster(), Interrupt::default(), runtime());
    assert_eq!(staged.unwrap().text, text);
    let wrong = text.replace("found:2", "found:3");
    for (saved, differs) in [(&text, false), (&wrong, true)] {
        let played = play(saved, &testbed, cluster(), Interrupt::default(), runtime()).unwrap();
        let replayed = replay(saved, &testbed).unwrap();
        assert_eq!([played.differs(), replayed.differs()], [differs; 2]);
        assert_eq!([played.text, replayed.text, as_saved(saved, &text)], [text.as_str(); 3]);
    }
}

/// Returns whether the dry run succeeded on all servers, and the names of their users.
pub(crate) async fn list_users(path: &Path) -> Result<(bool, Vec<String>), Box<dyn std::error::Error>> {
    let config = Config::load(path)?;
    let dials = config.servers().map(Dial::new).collect::<Result<_, _>>()?;
    let mut cluster = Cluster::new(dials, Limits::default(), Interrupt::default());
    let everywhere = cluster.everywhere();
    cluster.open(&everywhere, |_| (), |_, _| ()).await;

    let question = Question::new(ListUsers)?;
    let rehearsed = cluster.ask(&everywhere, &question, Round::Rehearse).await;
    let answers = cluster.ask(&everywhere, &question, question.perform()).await;
    let mut names = Vec::new();
    for answer in answers {
        names.extend(answer?.unwrap_or_default().into_iter().map(|user| user.name));
    }
    Ok((rehearsed.iter().all(|answer| matches!(answer, Ok(None))), names))
}
