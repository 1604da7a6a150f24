//! Output files behind another user's symbolic link, and labels with terminal control characters.

use std::fs::{self, Permissions};
use std::os::unix::fs::{PermissionsExt, symlink};
use std::path::Path;

use testutils::process::{console, run};

use crate::key_tool::keys::DevCluster;

/// A right-to-left override, an escape sequence and a line separator.
const LABEL: &str = "a\u{202e}b\u{1b}[2Jc\u{2028}d";

#[test]
fn output_is_not_written_through_a_link_that_others_could_have_created() {
    let dev = DevCluster::new("1");
    let victim = dev.path("victim");
    let link = dev.path("shared/link");
    fs::write(&victim, "precious").unwrap();
    fs::create_dir(dev.path("shared")).unwrap();
    fs::set_permissions(dev.path("shared"), Permissions::from_mode(0o777)).unwrap();
    symlink(&victim, &link).unwrap();
    dev.singlecmd("genSymKey -t 31 -s 32 -l wrapping").with_code(0);
    dev.singlecmd("genECCKeyPair -i 2 -l pair").with_code(0);
    for command in [
        "getAttribute -o 6 -a 512 -out",
        "getCert -s 4 -f",
        "extractMaskedObject -o 6 -out",
        "exSymKey -k 6 -w 6 -out",
        "wrapKey -k 8 -w 6 -out",
        "exportPubKey -k 7 -out",
        "exportPrivateKey -k 8 -w 6 -out",
        "getCaviumPrivKey -k 8 -out",
        "aesWrapUnwrap -f /etc/hostname -w 6 -m 1 -out",
        "sign -f /etc/hostname -k 8 -m 17 -out",
    ] {
        let error = dev.singlecmd(&format!("{command} {link}")).with_code(1).stdout;
        assert!(error.contains("a symbolic link; name the file itself"), "{command}: {error}");
        assert!(error.contains(&link), "{command}: {error}");
    }
    let login = ["-c", "loginHSM CO admin officer123"];
    for command in [format!("findAllKeys 3 0 {link}"), format!("getToken 3 -f {link}")] {
        let dir = dev.dir();
        let arguments = [&["--dev", "1", "--dev-dir", &dir][..], &login, &["-c", &command]].concat();
        let error = run(&mut console(&arguments), "").with_code(1).stdout;
        assert!(error.contains("symbolic link") || error.contains("quorum"), "{command}: {error}");
    }
    assert_eq!(fs::read_to_string(&victim).unwrap(), "precious");
    // A link in the user's own directory is followed.
    let own = dev.path("own");
    symlink("victim", &own).unwrap();
    dev.singlecmd(&format!("getAttribute -o 6 -a 3 -out {own}")).with_code(0);
    assert!(fs::read_to_string(&victim).unwrap().contains("wrapping"));
    assert!(fs::symlink_metadata(&own).unwrap().is_symlink());
}

#[test]
fn every_command_of_the_key_tool_can_discard_its_output() {
    let dev = DevCluster::new("1");
    let data = dev.path("data");
    fs::write(&data, [7; 16]).unwrap();
    dev.singlecmd("genSymKey -t 31 -s 32 -l wrapping").with_code(0);
    dev.singlecmd("genECCKeyPair -i 2 -l pair").with_code(0);
    dev.singlecmd("genSymKey -t 31 -s 32 -l exported").with_code(0);
    for command in [
        "getAttribute -o 6 -a 512",
        "extractMaskedObject -o 6",
        "exSymKey -k 9 -w 6",
        "wrapKey -k 8 -w 6",
        "exportPubKey -k 7",
        "exportPrivateKey -k 8 -w 6",
        "getCaviumPrivKey -k 8",
        &format!("aesWrapUnwrap -f {data} -w 6 -m 1"),
        &format!("sign -f {data} -k 8 -m 17"),
    ] {
        dev.singlecmd(&format!("{command} -out /dev/null")).with_code(0);
    }
    let other_device = dev.singlecmd("exportPubKey -k 7 -out /dev/zero").with_code(1).stdout;
    assert!(other_device.contains("not a file"), "{other_device}");

    // A wrapped key that is kept would be useless without its IV.
    let without_iv = "wrapKey -k 8 -w 6 -m 10 -tag_size 16 -noheader -iv_file /dev/null -out";
    dev.singlecmd(&format!("{without_iv} /dev/null")).with_code(0);
    let refused = dev.singlecmd(&format!("{without_iv} {}", dev.path("wrapped"))).with_code(1).stdout;
    assert!(refused.contains("\"/dev/null\": not a file"), "{refused}");
}

#[test]
fn a_label_does_not_control_the_terminal() {
    let dev = DevCluster::new("1");
    let label = dev.path("label");
    let dump = dev.path("dump");
    dev.singlecmd(&format!("genSymKey -t 31 -s 32 -l {LABEL}")).with_code(0);
    dev.singlecmd(&format!("getAttribute -o 6 -a 3 -out {label}")).with_code(0);
    dev.singlecmd(&format!("getAttribute -o 6 -a 512 -out {dump}")).with_code(0);
    let dir = dev.dir();
    let query = |options: &[&str]| {
        let session = ["-c", "loginHSM CU alice crypto12", "-c", "getAttribute 6 3"];
        let arguments = [&["--dev", "1", "--dev-dir", &dir][..], options, &session].concat();
        run(&mut console(&arguments), "").with_code(0).stdout
    };
    let printed = query(&[]);
    let json = query(&["--output", "json"]);
    let content = |file: &str| fs::read_to_string(Path::new(file)).unwrap();
    for text in [&printed, &json, &content(&label), &content(&dump)] {
        assert!(!text.contains(['\u{202e}', '\u{1b}', '\u{2028}']), "{text:?}");
    }
    assert!(printed.contains("a?b?[2Jc?d"), "{printed}");
    assert!(json.contains("a\\u202eb\\u001b[2Jc\\u2028d"), "{json}");
}
