//! Tests the guard on text. None of these lines is ever run.

use super::guard::{check_scratch_directory, check_script};
use super::page::Page;
use super::play::Sandbox;

pub(crate) const TESTS: [(&str, fn()); 5] = [
    ("the guard rejects lines that reach the machine", rejects_lines_that_reach_the_machine),
    ("the guard rejects configure without a file", rejects_configure_without_a_file),
    ("the guard accepts a test's own paths", accepts_own_paths),
    ("the guard rejects a directory that needs quoting", rejects_a_directory_that_needs_quoting),
    ("the guard reads the rewritten script", reads_the_rewritten_script),
];

const OWN_PATHS: [&str; 2] = ["/var/tmp/.tmpA1", "/usr/src/my checkout/library.so"];

fn rejects_lines_that_reach_the_machine() {
    for line in [
        "sudo apt-get install ./a.deb",
        "sudo key_mgmt_util",
        "true&&/bin/systemctl stop hsmd",
        "mv --no-target-directory /var/lib/private/hsmd old",
        "cp a '/opt/cloudhsm/lib'",
        "    cd /opt/cloudhsm/bin",
        "echo a >/etc/a",
        "tar -xf a.tar -C/usr",
        "hsmd service --dir=//var/lib/hsmd",
        "touch ${DIR:-/etc}/a",
        "touch ../../etc/a",
        "touch /var/tmp/.tmpA1/../a",
        "cp /var/tmp/.tmpA1/a /var/tmp/a",
        "mkdir -p ~/.local/lib",
        "cp a ~",
        "cp a ~alice/a",
        "DIR=~/a",
        "cp a \"$HOME/a\"",
        "cp a ${HOME}",
        "cp a /home/alice",
        "cd && touch a",
    ] {
        let checked = check_script(&format!("true\n{line}\ntrue\n"), &OWN_PATHS);
        assert!(checked.is_err_and(|error| error.ends_with(line)), "{line}");
    }
}

fn rejects_configure_without_a_file() {
    for (script, is_accepted) in [
        ("configure -a 10.0.2.9", false),
        ("bin/configure --ssl --pkey a --cert b", false),
        ("configure --cluster=a", false),
        ("configure -m --client-config a", false),
        ("configure --client-config a --cmu=10.0.2.9", false),
        ("configure --template > a && configure -a 10.0.2.9", false),
        ("configure -a 10.0.2.9 # --cmu-config a", false),
        ("hsmd exec -- sh -c 'configure -m'", false),
        ("configure-cli add-cluster --cluster-id a", false),
        ("configure-pkcs11 -a 10.0.2.9; cloudhsm-cli --config a", false),
        ("configure-jce -a 10.0.2.9\ncloudhsm-cli --config a", false),
        ("configure -a 10.0.2.9 --client-config a", true),
        ("configure --cmu 10.0.2.9 --cmu-config=a", true),
        ("configure --template client > a", true),
        ("configure-dyn --help", true),
        ("configure-openssl-provider -a 10.0.2.9 \\\n    --config a", true),
        ("Security.getProvider(\"SunPKCS11\").configure(\"a\");", true),
    ] {
        assert_eq!(check_script(script, &OWN_PATHS).is_ok(), is_accepted, "{script}");
    }
}

fn accepts_own_paths() {
    for line in [
        "rm -r /var/tmp/.tmpA1/hsms /var/tmp/.tmpA1/opt/cloudhsm/etc",
        "pkcs11-tool --module \"/usr/src/my checkout/library.so\"",
        "cd - > /dev/null",
        "echo $JAVA_HOME HEAD~1 pseudonym examples/options",
        "<!-- #! var password=a -->",
        "~~~sh",
    ] {
        assert_eq!(check_script(line, &OWN_PATHS), Ok(()));
    }
}

fn rejects_a_directory_that_needs_quoting() {
    for letter in " \t\n'\"\\$`*?[{;&|<>(".chars() {
        assert!(check_scratch_directory(&format!("/data/my{letter}tests")).is_err(), "{letter:?}");
    }
    assert_eq!(check_scratch_directory("/data/jürgen/job_1@tmp/.tmp-A1"), Ok(()));
}

fn reads_the_rewritten_script() {
    let sandbox = Sandbox::new();
    for (text, is_accepted) in [
        ("```sh\n/opt/cloudhsm/bin/hsmd cluster bundle /tmp/a /opt/cloudhsm/etc\n```", true),
        ("```sh\nexcluded /var/lib/a\n```", true),
        ("```sh\nconfigure --cluster /tmp/a\n```", true),
        ("```sh\nls $PWD/target/debug/libcloudhsm_pkcs11.so\n```", true),
        ("```sh\ntarget/debug/hsmd --version\n```", false),
        ("```sh\n/opt/cloudhsm/bin/configure -a 10.0.2.9\n```", false),
        ("```sh\ntouch /var/tmp/a\n```", false),
        ("```json save=/etc/a\n{}\n```", false),
        ("```console\n$ sudo hsmd\n```", false),
    ] {
        let page = Page::parse("page".to_owned(), text.to_owned());
        let script = sandbox.script(&page, |line| !line.starts_with("excluded"));
        assert_eq!(script.is_ok(), is_accepted, "{text}");
    }
}
