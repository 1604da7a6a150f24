//! The JCE provider: its JUnit tests, and the JDK's tools.

use testutils::needs;

use crate::shell::shell;

const BUILD_JAR: &str = r#""$PROJECT/tests/applications/jar.sh""#;

/// The classes that run apart from the others, so that no run is near the limit of a wait.
const ALGORITHMS: &str = ".*(Cipher|Signature)Test";
const PROVIDER: &str = ".*ProviderTest";
const SEQUENCES: &str = ".*SequenceTest";
const OUTAGES: &str = ".*OutageTest";

/// Returns the report of the JUnit tests that these arguments select.
fn run_junit(selection: &str) -> String {
    let report = shell(&format!(r#"{BUILD_JAR}; "$PROJECT/java/test" {selection} >&2"#)).stderr;
    assert!(!report.contains("WARNING in native method"), "{report}");
    report
}

#[test]
fn the_junit_tests_of_the_algorithms_pass_and_violations_are_reported() {
    needs!("java", "junit", "python");
    let report = run_junit(&format!("--include-classname '{ALGORITHMS}'"));
    // The HSMs detect the first, and the client the second.
    for violation in ["3DES encryption: ", "ECDSA signing with a hash weaker than the curve: "] {
        assert!(report.contains(violation), "{report}");
    }
}

#[test]
fn the_junit_tests_of_the_provider_pass() {
    needs!("java", "junit");
    run_junit(&format!("--include-classname '{PROVIDER}'"));
}

#[test]
fn the_junit_tests_of_random_call_sequences_pass() {
    needs!("java", "junit");
    run_junit(&format!("--include-classname '{SEQUENCES}'"));
}

#[test]
fn the_junit_tests_of_outages_pass() {
    needs!("java", "junit");
    run_junit(&format!("--include-classname '{OUTAGES}'"));
}

#[test]
fn the_other_junit_tests_and_the_example_pass() {
    needs!("java", "junit");
    let report = run_junit(&format!("--exclude-classname '{ALGORITHMS}|{PROVIDER}|{SEQUENCES}|{OUTAGES}'"));
    assert_eq!(report.matches("Test run finished").count(), 2, "{report}");
}

#[test]
fn keytool_and_jarsigner_work_with_a_merged_jar() {
    needs!("java", "jq");
    shell(&format!(r#"{BUILD_JAR}; hsmd exec -- bash "$PROJECT/tests/applications/keytool.sh""#));
}
