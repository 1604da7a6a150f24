//! A PKCS #11 application, which repeats its workload for each line of standard input.

use std::io::stdin;

use super::library::Library;
use super::program::ROUND_TRIP;
use super::rounds::time_each;
use super::{objects, signing, test_suite};

/// The application's main function.
pub(crate) fn serve(arguments: &[String]) {
    let [module, pin, work @ ..] = arguments else { panic!("module, PIN and work") };
    let library = Library::open(module, pin);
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
