//! Several `Client`s on HSMs that replicate, while these are killed, hung, cut off and replaced, and messages arrive late.
//! Each client keeps a model of what it was told. No HSM may contradict it at any time, and in the end all must agree.

mod application;
mod certificates;
mod direct;
mod key;
mod network;
mod owner;
mod restorer;
mod rivals;
pub(crate) mod scenarios;
mod testbed;
mod users;

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::{self, sleep};
use std::time::{Duration, Instant};

use protocol::user::UserType::{Co, Cu};
use testutils::random::SeededRandom;
use tokio::runtime::Runtime;

use application::Application;
use certificates::Certificates;
use owner::Owner;
use restorer::Restorer;
use rivals::Rivals;
use testbed::{Actor, Testbed};
use users::Users;

/// A client with a model of what it was told.
trait Role: Send {
    /// Makes one call or a few, and asserts what must hold at any time.
    fn step(&mut self);

    /// Repeats the changes that HSMs do not replicate, once the faults are over.
    fn repair(&mut self) {}

    /// Asserts what must hold once the HSMs are equal, and returns counts of what it did.
    fn verify(&mut self, verifier: &Actor) -> String;
}

pub(crate) fn play(seed: u64, time: Duration) -> Result<(), String> {
    let result = thread::spawn(move || run(seed, time)).join();
    result.map_err(|_| format!("the history failed with --seed {seed} --seconds {}", time.as_secs()))
}

fn run(seed: u64, time: Duration) {
    let runtime = Runtime::new().unwrap();
    let _inside = runtime.enter();
    let replacements = (time.as_secs() / 30).clamp(1, 12) as u32;
    let mut testbed = Testbed::new(3 + replacements);
    let mut roles = create_roles(&testbed, seed);
    let is_over = &AtomicBool::new(false);
    thread::scope(|scope| {
        for role in &mut roles {
            scope.spawn(move || {
                while !is_over.load(Ordering::Relaxed) {
                    role.step();
                    sleep(Duration::from_millis(10));
                }
            });
        }
        let ended = scope.spawn(|| inject_faults(&mut testbed, seed, time, replacements)).join();
        is_over.store(true, Ordering::Relaxed);
        ended.unwrap();
    });
    testbed.heal();
    roles.iter_mut().for_each(|role| role.repair());
    testbed.converge();
    let verifier = testbed.discoverer(SeededRandom::new(seed, "judge"), Cu, "alice");
    roles.iter_mut().for_each(|role| println!("history: {}", role.verify(&verifier)));
}

fn create_roles(testbed: &Testbed, seed: u64) -> Vec<Box<dyn Role>> {
    let actor = |role: &str, user_type, name| testbed.actor(SeededRandom::new(seed, role), user_type, name);
    let discoverer =
        |role: &str, user_type, name| testbed.discoverer(SeededRandom::new(seed, role), user_type, name);
    let owner = |number, actor| Box::new(Owner::new(actor, number));
    vec![
        owner(0, actor("owner 0", Cu, "alice")),
        owner(1, actor("owner 1", Cu, "alice")),
        owner(2, actor("owner 2", Cu, "alice")),
        owner(3, discoverer("owner 3", Cu, "alice")),
        Box::new(Rivals::new(
            [actor("officer 0", Co, "admin"), discoverer("officer 1", Co, "admin")],
            [actor("rival 0", Cu, "alice"), discoverer("rival 1", Cu, "alice")],
        )),
        Box::new(Users::new(actor("users", Co, "admin"))),
        Box::new(Certificates::new(actor("certificates", Cu, "alice"))),
        Box::new(Application::new(actor("application", Cu, "dave"), actor("closer", Co, "admin"))),
        Box::new(Restorer::new(Arc::clone(&testbed.staying), SeededRandom::new(seed, "restorer"))),
    ]
}

fn inject_faults(testbed: &mut Testbed, seed: u64, time: Duration, replacements: u32) {
    let mut random = SeededRandom::new(seed, "faults");
    for phase in 0..=replacements {
        if phase > 0 {
            let start = Instant::now();
            testbed.replace_oldest();
            println!("history: replacement {phase} of {replacements} took {} s", start.elapsed().as_secs());
        }
        let start = Instant::now();
        while start.elapsed() < time / (replacements + 1) {
            testbed.inject_fault(&mut random);
        }
    }
}
