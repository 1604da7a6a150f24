//! The hints that lead from an officer's key to an approved change.

use std::fs;

use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::process::succeed;

use crate::operator::{Operator, suggested_commands};

#[test]
fn hints_about_keys_and_tokens_lead_to_an_approved_change() {
    for mode in ["info", "server 1"] {
        let cluster = Cluster::populated(2);
        let path = |name: &str| cluster.scratch_file(name);
        let sign = |officer: &str, arguments: &[&str]| {
            let key = path(&format!("{officer}.key"));
            succeed(clean_command(&cluster.console()[0]).args(["sign", "--key", &key]).args(arguments));
        };
        let token = path("token");
        let public = path("public");
        let approval = path("approval");
        let prove = |officer: &str| {
            fs::write(&token, "registration").unwrap();
            sign(officer, &["--public-key", &public, &token]);
        };
        let generate_key = |officer: &str| {
            succeed(clean_command("openssl").args([
                "genrsa",
                "-out",
                &path(&format!("{officer}.key")),
                "2048",
            ]));
            prove(officer);
        };
        let register =
            |officer: &str| format!("registerQuorumPubKey CO {officer} {token} {token}.sig {public}");
        let mut operator = Operator::logged_in(&cluster.console(), "CO carol");
        operator.run(mode);
        generate_key("carol");
        operator.run(&register("carol"));

        operator.run("loginHSM CO admin -hpswd");
        assert_eq!(
            suggested_commands(&operator.attempt(&register("admin"))),
            ["openssl genrsa -out FILE 2048"]
        );
        generate_key("admin");
        operator.run(&register("admin"));
        operator.run("setMValue 3 2");

        let approve = |officer: &str| {
            sign(officer, &["--approval", &format!("{approval}{officer}"), "--approver", officer, &token]);
            format!("approveToken {approval}{officer}")
        };
        let get_token = format!("getToken 3 admin {token}");
        operator.run(&get_token);
        // A login ends the session's tokens.
        operator.run("loginHSM CO admin -hpswd");
        assert_eq!(suggested_commands(&operator.attempt(&approve("admin"))), ["getToken"]);
        operator.run(&get_token);
        operator.run(&approve("admin"));
        operator.run(&approve("carol"));
        operator.run("deleteUser CU bob");
    }
}
