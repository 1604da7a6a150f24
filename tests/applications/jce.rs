//! The JCE provider: its JUnit tests, and the JDK's tools.

use testutils::needs;

use crate::shell::shell;

/// Builds the jar beside the programs, where `hsmd exec` finds it.
const BUILD_JAR: &str = r#""$PROJECT/java/build-jar" "$(dirname "$(command -v hsmd)")""#;

#[test]
fn the_junit_tests_pass_and_violations_are_reported() {
    needs!("java", "junit", "python");
    let report = shell(&format!(r#"{BUILD_JAR}; "$PROJECT/java/test" >&2"#)).stderr;
    // The HSMs detect the first, and the client the second.
    for violation in ["3DES encryption: ", "ECDSA signing with a hash weaker than the curve: "] {
        assert!(report.contains(violation), "{report}");
    }
    assert!(!report.contains("WARNING in native method"), "{report}");
}

#[test]
fn keytool_and_jarsigner_work_with_a_merged_jar() {
    needs!("java", "jq");
    shell(&format!(r#"{BUILD_JAR}; hsmd exec -- bash "$PROJECT/tests/applications/keytool.sh""#));
}
