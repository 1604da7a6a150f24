//! A PKCS #11 application, which repeats its workload for each line of standard input.
//!
//! A library is initialized once in a process, so each side of a comparison runs in a child process of this executable.

use std::env;
use std::io::{BufRead, BufReader, Write, stdin};
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use cryptoki::context::{CInitializeArgs, CInitializeFlags, Pkcs11};
use cryptoki::mechanism::Mechanism;
use cryptoki::object::{Attribute, ObjectHandle};
use cryptoki::session::{Session, UserType};
use cryptoki::slot::Slot;
use cryptoki::types::AuthPin;

use super::hsms::Hsms;
use super::rounds::{Comparison, Row, time_each};
use super::soft_hsm::{PIN, SoftHsm};
use super::{objects, signing, subject, test_suite};

/// The argument that makes this executable run as the application.
pub(crate) const PROGRAM: &str = "program";

/// The line of input that makes the application time empty round trips instead of its workload.
const ROUND_TRIP: &str = "round trip";

const P256: &[u8] = b"\x06\x08\x2a\x86\x48\xce\x3d\x03\x01\x07";

/// The application's process, which runs until this is dropped.
pub(crate) struct Program(Child);

/// The application's loaded library.
pub(crate) struct Library {
    pkcs11: Pkcs11,
    slot: Slot,
    /// A logged-in session.
    pub(crate) session: Session,
    pin: AuthPin,
}

/// A workload: runs the given number of times, and returns the mean time.
pub(crate) type Work<'a> = Box<dyn FnMut(u32) -> Duration + 'a>;

impl Program {
    /// Starts the application with this project's library and the given HSMs.
    pub(crate) fn ours(hsms: &Hsms, work: &[&str]) -> Self {
        let mut program = Command::new(env::current_exe().unwrap());
        program.env("CLOUDHSM_CONFIG_FILENAME", hsms.path().join("cluster/cloudhsm-pkcs11.cfg"));
        Self::start(&mut program, library().to_str().unwrap(), "alice:alicepw1", work)
    }

    /// Starts the application under `hsmd exec`, with a throw-away cluster.
    pub(crate) fn under_exec(work: &[&str]) -> Self {
        let mut program = subject::program("hsmd");
        program.arg("exec").arg(env::current_exe().unwrap());
        Self::start(&mut program, library().to_str().unwrap(), "app:password1", work)
    }

    /// Starts the application with SoftHSM, which computes in-process.
    pub(crate) fn theirs(soft_hsm: &SoftHsm, work: &[&str]) -> Self {
        let mut program = soft_hsm.with_config(env::current_exe().unwrap().to_str().unwrap());
        Self::start(&mut program, soft_hsm.module, PIN, work)
    }

    fn start(program: &mut Command, module: &str, pin: &str, work: &[&str]) -> Self {
        Self::spawn(program.args([PROGRAM, module, pin]).args(work))
    }

    /// Starts any program that reads counts and prints mean times in nanoseconds, one on each line.
    pub(crate) fn spawn(program: &mut Command) -> Self {
        Self(program.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap())
    }

    /// Compares this application with a peer's. Each round also times empty round trips, in this one.
    pub(crate) fn compare(mut self, mut theirs: Self, comparison: Comparison, count: u32) -> Row {
        let mut multiples = Vec::new();
        let ours = || {
            let time = self.work(count);
            multiples.push(time.div_duration_f64(self.time(ROUND_TRIP)));
            time
        };
        comparison.run(ours, || theirs.work(count)).with_round_trips(multiples)
    }

    /// Runs the workload `count` times, and returns the mean time.
    pub(crate) fn work(&mut self, count: u32) -> Duration {
        self.time(&count.to_string())
    }

    fn time(&mut self, line: &str) -> Duration {
        writeln!(self.0.stdin.as_mut().unwrap(), "{line}").unwrap();
        let mut response = String::new();
        BufReader::new(self.0.stdout.as_mut().unwrap()).read_line(&mut response).unwrap();
        Duration::from_nanos(response.trim().parse().unwrap())
    }
}

impl Drop for Program {
    fn drop(&mut self) {
        // The application exits at the end of its input.
        drop(self.0.stdin.take());
        let _ = self.0.wait();
    }
}

fn library() -> PathBuf {
    subject::library("libcloudhsm_pkcs11.so")
}

impl Library {
    pub(crate) fn log_in(&self) {
        self.session.login(UserType::User, Some(&self.pin)).unwrap();
    }

    /// Makes the cheapest call that reaches an HSM.
    pub(crate) fn round_trip(&self) {
        self.session.generate_random_slice(&mut [0; 16]).unwrap();
    }

    pub(crate) fn open_session(&self) -> Session {
        self.pkcs11.open_rw_session(self.slot).unwrap()
    }

    /// Generates an `rsa` or `ec` key pair, and returns the private key.
    pub(crate) fn generate_key_pair(&self, kind: &str) -> ObjectHandle {
        let (mechanism, kind) = match kind {
            "rsa" => {
                let exponent = Attribute::PublicExponent(vec![1, 0, 1]);
                (Mechanism::RsaPkcsKeyPairGen, vec![Attribute::ModulusBits(2048.into()), exponent])
            }
            _ => (Mechanism::EccKeyPairGen, vec![Attribute::EcParams(P256.to_vec())]),
        };
        let token = || Attribute::Token(true);
        let public = [kind, vec![token(), Attribute::Verify(true)]].concat();
        self.session.generate_key_pair(&mechanism, &public, &[token(), Attribute::Sign(true)]).unwrap().1
    }
}

/// The application's main function.
pub(crate) fn serve(arguments: &[String]) {
    let [module, pin, work @ ..] = arguments else { panic!("module, PIN and work") };
    let pkcs11 = Pkcs11::new(module).unwrap();
    pkcs11.initialize(CInitializeArgs::new(CInitializeFlags::OS_LOCKING_OK)).unwrap();
    let slot = pkcs11.get_slots_with_initialized_token().unwrap()[0];
    let session = pkcs11.open_rw_session(slot).unwrap();
    let library = Library { pkcs11, slot, session, pin: AuthPin::new(pin.as_str().into()) };
    library.log_in();
    let mut work = match work {
        [suite, operation] if suite == test_suite::SUITE => test_suite::work(&library, operation),
        [kind, threads] => signing::work(&library, kind, threads.parse().unwrap()),
        [first] if first == signing::FIRST => signing::first(&library),
        [what] => objects::work(&library, what),
        _ => panic!("no such work"),
    };
    for line in stdin().lines() {
        let time = match line.unwrap().as_str() {
            ROUND_TRIP => time_each(1000, || library.round_trip()),
            count => work(count.parse().unwrap()),
        };
        println!("{}", time.as_nanos());
    }
}
