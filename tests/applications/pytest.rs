//! The pytest plugin, with the programs in `PATH`. `packaging/try` runs the examples from an installed wheel.

use std::fs;

use testutils::needs;

use crate::shell::shell;

const PYTEST: &str = r#"PYTHONDONTWRITEBYTECODE=1 PYTHONPATH="$PROJECT/packaging/python" \
    python3 -m pytest -p pytest_cloudhsm -p no:cacheprovider"#;

#[test]
fn the_examples_pass_in_one_process_and_under_xdist() {
    needs!("pytest");
    for workers in [0, 2] {
        let output = shell(&format!(r#"{PYTEST} -n {workers} "$PROJECT/examples/pytest""#));
        assert!(output.stdout.contains("4 passed in"), "{}", output.stdout);
    }
}

#[test]
fn the_example_of_the_manual_passes() {
    needs!("pytest");
    let page = fs::read_to_string("docs/clients/testing.md").unwrap();
    let blocks = page.split("```python\n").skip(1).map(|rest| rest.split_once("```").unwrap().0);
    let output = shell(&format!("cat >test_page.py <<'END'\n{}END\n{PYTEST}", blocks.collect::<String>()));
    assert!(output.stdout.contains("1 passed"), "{}", output.stdout);
}

#[test]
fn options_errors_warnings_and_cleanup() {
    needs!("pytest");
    let output = shell(&format!(r#"{PYTEST} "$PROJECT/tests/applications/plugin.py""#));
    assert!(output.stdout.contains("8 passed"), "{}", output.stdout);
}
