//! The small jobs that all programs and libraries share. Each script in `every_program/` has the table for one job.

use testutils::needs;

use crate::shell::exec;

fn table(job: &str) {
    let tables = "$PROJECT/tests/applications/every_program";
    exec("", &format!(r#"source "{tables}/prelude.sh"; source "{tables}/{job}.sh""#));
}

#[test]
fn output_waits_for_its_reader_and_is_never_lost_silently() {
    needs!("python3");
    table("output");
}

#[test]
fn a_replaced_file_is_old_or_new_and_keeps_its_owner_links_and_mode() {
    table("replace");
}

#[test]
fn a_test_cluster_replaces_files_and_keeps_old_keys() {
    table("keep_keys");
}

#[test]
fn output_to_a_standard_stream_joins_what_is_there() {
    needs!("python3");
    table("standard_streams");
}

#[test]
fn a_named_file_may_be_a_pipe_unless_it_carries_the_script() {
    needs!("jq");
    table("pipes");
}

#[test]
fn no_pem_block_is_dropped_silently() {
    needs!("pkcs11-tool");
    table("pem");
}

#[test]
fn a_line_break_after_a_password_is_named() {
    needs!("pkcs11-tool", "engine", "java");
    table("passwords");
}

#[test]
fn whitespace_at_either_end_of_a_password_is_named_once() {
    needs!("pkcs11-tool", "engine", "java");
    table("password_spaces");
}

#[test]
fn no_library_counts_an_empty_password_towards_a_lockout() {
    needs!("pkcs11-tool", "engine", "java");
    table("empty_password");
}

#[test]
fn an_unusual_character_in_json_is_named() {
    needs!("pkcs11-tool");
    table("json");
}

#[test]
fn a_missing_ca_certificate_is_named_by_its_path() {
    needs!("pkcs11-tool", "engine", "java");
    table("missing_ca");
}
