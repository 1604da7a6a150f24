//! Every program that reads a text file accepts every common encoding and line ending.

use std::fs::{self, File};
use std::path::Path;

use testutils::cluster::Cluster;
use testutils::environment::clean_command;
use testutils::process::{Exited, console, run, utf8};

/// A command that reads a file.
struct Reader {
    /// A shell command that reads `$FILE`. It runs in the directory of a running cluster.
    command: &'static str,
    kind: Kind,
    content: &'static str,
    /// A part of the output that shows that the content was understood.
    proof: &'static str,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Script,
    /// `content` names a configuration file of the cluster.
    Config,
    /// `content` names a PEM file of the cluster. Only its ASCII text matters.
    Pem,
}

const fn script(command: &'static str, content: &'static str, proof: &'static str) -> Reader {
    Reader { command, kind: Kind::Script, content, proof }
}

const fn config(command: &'static str, content: &'static str, proof: &'static str) -> Reader {
    Reader { command, kind: Kind::Config, content, proof }
}

const CONSOLE: &str = "cloudhsm_mgmt_util.cfg";
const SDK5: &str = "cloudhsm-pkcs11.cfg";
const USERS: &str = "Number of users found";
const SETUP: &str = "createUser CU carl crypto123\n";

const READERS: [Reader; 20] = [
    script("cloudhsm_mgmt_util cloudhsm_mgmt_util.cfg < $FILE", "server 0\nlistUsers\n", USERS),
    script("cloudhsm_mgmt_util cloudhsm_mgmt_util.cfg -f $FILE", "server 0\nlistUsers\n", USERS),
    script(
        "cloudhsm_mgmt_util cloudhsm_mgmt_util.cfg --output json < $FILE",
        "server 0\nlistUsers\n",
        "admin",
    ),
    script("key_mgmt_util cloudhsm_mgmt_util.cfg < $FILE", "Error2String -r 0\nlistUsers\n", "admin"),
    script(
        "key_mgmt_util cloudhsm_mgmt_util.cfg scriptfile $FILE",
        "Error2String -r 0\nlistUsers\n",
        "admin",
    ),
    script("cloudhsm-cli --config cloudhsm-pkcs11.cfg interactive < $FILE", "user list\n", "admin"),
    script("cloudhsm_mgmt_util record --config cloudhsm_mgmt_util.cfg $FILE", "server 0\nlistUsers\n", USERS),
    script("cat $FILE | cloudhsm_mgmt_util record --dev 1 -", "server 0\nlistUsers\n", USERS),
    script("cloudhsm_mgmt_util check --dev 1 $FILE", "aws-cloudhsm>server 0\n[..]\n", "1 transcript passed"),
    script("cloudhsm_mgmt_util translate $FILE", "deleteUser CU carl\n", "--username carl"),
    script("echo listUsers | cloudhsm_mgmt_util record --dev 1 --setup $FILE -", SETUP, "carl"),
    script("hsmd exec --nodes 1 --setup $FILE printenv CLOUDHSM_PIN", SETUP, "carl:crypto123\n"),
    config("cloudhsm_mgmt_util $FILE -c listUsers", CONSOLE, USERS),
    config("key_mgmt_util $FILE singlecmd listUsers", CONSOLE, "admin"),
    config("cloudhsm-cli --config $FILE user list", SDK5, "admin"),
    config("configure -a 127.0.0.9 --cmu-config $FILE && tr -d '\\000' <$FILE", CONSOLE, "127.0.0.9"),
    config("configure-cli -a 127.0.0.9 --config $FILE && tr -d '\\000' <$FILE", SDK5, "127.0.0.9"),
    config("configure-pkcs11 -a 127.0.0.9 --config $FILE && tr -d '\\000' <$FILE", SDK5, "127.0.0.9"),
    config("chmod go= $FILE; ln -f $FILE copy/hsmd.json; hsmd audit copy", "hsm0/hsmd.json", "CN_"),
    Reader {
        command: r#"sed "s/customerCA.crt/$FILE/" cloudhsm-pkcs11.cfg > ca.cfg; cloudhsm-cli --config ca.cfg user list"#,
        kind: Kind::Pem,
        content: "customerCA.crt",
        proof: "admin",
    },
];

/// Returns the text in each supported encoding, with the encoding's name.
pub(crate) fn encodings(content: &str) -> Vec<(&'static str, Vec<u8>)> {
    let windows = content.replace('\n', "\r\n");
    let utf16 =
        |unit: fn(u16) -> [u8; 2]| format!("\u{feff}{windows}").encode_utf16().flat_map(unit).collect();
    vec![
        ("as it is", content.into()),
        ("with a mark", format!("\u{feff}{content}").into()),
        ("with the line ends of Windows", windows.clone().into()),
        ("without its last line end", content.trim_end_matches('\n').into()),
        ("in UTF-16LE", utf16(u16::to_le_bytes)),
        ("in UTF-16BE", utf16(u16::to_be_bytes)),
    ]
}

/// Calls `test` for each reader, with its content and a function that runs it on the file `input`.
fn for_each_reader(test: impl Fn(&Reader, &str, &Path, &dyn Fn() -> Exited)) {
    let cluster = Cluster::activated(1);
    run(clean_command("cp").args(["-a", "hsm0", "copy"]).current_dir(cluster.path("")), "").with_code(0);
    let _daemon = cluster.run();
    let programs = testutils::built::directory();
    let path = format!("{}:{}", utf8(programs), std::env::var("PATH").unwrap());
    for reader in &READERS {
        let content = match reader.kind {
            Kind::Script => reader.content.to_owned(),
            Kind::Config | Kind::Pem => fs::read_to_string(cluster.path(reader.content)).unwrap(),
        };
        let read = || {
            let mut shell = clean_command("sh");
            shell.args(["-c", reader.command]).current_dir(cluster.path(""));
            run(shell.env("PATH", &path).env("FILE", "input"), "")
        };
        test(reader, &content, &cluster.path("input"), &read);
    }
}

#[track_caller]
fn assert_refused(reader: &Reader, exited: &Exited, reasons: &[&str]) {
    let is_named =
        reasons.iter().any(|reason| exited.stderr.contains(reason) || exited.stdout.contains(reason));
    assert!(exited.code != Some(0) && is_named, "{}: {:?}\n{}", reader.command, exited.code, exited.stderr);
}

#[test]
fn every_form_has_the_same_meaning() {
    for_each_reader(|reader, content, file, read| {
        let mut forms = encodings(&format!("# für 宽\n{content}"));
        forms.push(("with a comment in Latin-1", [b"# f\xfcr alle\n", content.as_bytes()].concat()));
        forms.push(("with blank lines around it", format!("\n{content}\n \n").into()));
        match reader.kind {
            Kind::Script => {
                forms.push(("with the line ends of old Macs", content.replace('\n', "\r").into()));
            }
            Kind::Config | Kind::Pem => forms.push(("indented", content.replace('\n', "  \n\t").into())),
        }
        for (form, bytes) in forms {
            fs::write(file, bytes).unwrap();
            let Exited { code, stdout, stderr, .. } = read();
            let is_understood = code == Some(0) && stdout.contains(reader.proof);
            assert!(is_understood, "{}, {form}: {code:?}\n{stdout}{stderr}", reader.command);
        }
    });
}

#[test]
fn a_line_that_is_not_text_is_named() {
    let lines: [(&[u8], &str); 3] = [
        (b"geh\xe4im", "not valid UTF-8"),
        (b"#! setup geh\xe4im", "not valid UTF-8"),
        (b"a\0b\0", "has NUL characters"),
    ];
    for_each_reader(|reader, content, file, read| {
        for (line, reason) in lines.iter().filter(|_| reader.kind != Kind::Pem) {
            fs::write(file, [b"# first\r\n", *line, b"\n", content.as_bytes()].concat()).unwrap();
            let forms =
                ["line 2: ", ":2: the line is ", ":2: the line "].map(|start| format!("{start}{reason}"));
            assert_refused(reader, &read(), &forms.each_ref().map(String::as_str));
        }
    });
}

#[test]
fn a_file_beyond_its_limit_is_refused() {
    for_each_reader(|reader, _, file, read| {
        let limit = if reader.kind == Kind::Script { 10_000_000 } else { 1024 * 1024 };
        // The file is sparse, and too large for any reader to load completely.
        File::create(file).unwrap().set_len(1 << 40).unwrap();
        assert_refused(reader, &read(), &[&format!("larger than {limit} bytes")]);
    });
}

#[test]
fn a_line_beyond_its_limit_is_named() {
    for_each_reader(|reader, content, file, read| {
        if [" < $FILE", "-f $FILE", "scriptfile $FILE"].iter().any(|end| reader.command.ends_with(end)) {
            fs::write(file, format!("{content}{}\n", "x".repeat(70_000))).unwrap();
            let exited = read();
            let number = content.lines().count() + 1;
            assert_refused(reader, &exited, &[&format!(":{number}: the line is larger than 65536 bytes\n")]);
            let errors = exited
                .stderr
                .lines()
                .filter(|line| !line.contains(&format!(":{number}; ")) && !line.contains("nothing was run"));
            assert_eq!(errors.count(), 1, "Apart from the script's summary: {}", exited.stderr);
        }
    });
}

#[test]
fn a_non_breaking_space_in_a_command_is_named() {
    for_each_reader(|reader, content, file, read| {
        if reader.kind == Kind::Script {
            fs::write(file, format!("# a\u{a0}comment\n{}", content.replacen(' ', "\u{a0}", 1))).unwrap();
            let exited = read();
            assert_refused(reader, &exited, &[":2: warning: a non-breaking space (U+00A0)"]);
            assert_eq!(exited.stderr.matches("U+00A0").count(), 1, "{}", exited.stderr);
        }
    });
}

#[test]
fn an_update_keeps_the_encoding() {
    let home = tempfile::tempdir().unwrap();
    let file = home.path().join("session.transcript");
    let forms = |comment: &str, output: &str| {
        let session = format!("aws-cloudhsm>server 0\n{output}\n");
        let mut forms = encodings(&format!("# {comment}\n{session}"));
        forms.retain(|(_, bytes)| !bytes.ends_with(output.as_bytes()));
        forms.push(("with a comment in Latin-1", [b"# f\xfcr alle\n", session.as_bytes()].concat()));
        forms
    };
    let updated = forms("für", "Server is in 'E2' mode...");
    for ((form, before), (_, after)) in forms("für", "outdated").into_iter().zip(updated) {
        fs::write(&file, before).unwrap();
        run(&mut console(&["check", "--dev", "1", "--update", utf8(&file)]), "").with_code(0);
        assert_eq!(fs::read(&file).unwrap(), after, "{form}");
    }
}
