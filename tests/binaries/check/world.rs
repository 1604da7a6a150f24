//! A wildcard hides only what is random: a recorded transcript passes, until something in its world changes.

use std::fs;
use std::process::Command;

use proptest::collection::vec;
use proptest::prelude::any;
use proptest::sample::select;
use proptest::test_runner::Config;
use tempfile::TempDir;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::environment::clean_command;
use testutils::process::{Exited, console, hsmd, kmu, run, utf8};

/// Each file of the world, with its content and another one.
fn files() -> [(&'static str, &'static str, &'static str); 5] {
    let mut rsa = include_str!("../../keys/rsa-2048.pem").split_inclusive("-----END PRIVATE KEY-----\n");
    [
        ("aes.key", "ZZZZZZZZZZZZZZZZZZZZZZZZZZZZZZZZ", "ZZZZZZZZZZZZZZZZZZZZZZZZZZZZZZZY"),
        ("rsa.pem", rsa.next().unwrap(), rsa.next().unwrap()),
        ("plain", "ZZZZZZZZ, a secret", "ZZZZZZZZ, a secreT"),
        ("tiny", "Z", "Y"),
        ("notes", "key: ZZZZZZZZZZZZZZZZZZZZZZZZZZZZ", "key: ZZZZZZZZZZZZZZZZZZZZZZZZZZZY"),
    ]
}

fn content_of(file: &str) -> &'static str {
    files().into_iter().find_map(|(name, content, _)| (name == file).then_some(content)).unwrap()
}

fn other_content_of(file: &str) -> &'static str {
    files().into_iter().find_map(|(name, _, other)| (name == file).then_some(other)).unwrap()
}

/// The secrets of those files, as text, bytes and Base64.
const SECRETS: [&str; 3] = ["ZZZZZZZZ", "\n5A ", "WlpaWlpa"];

const CONSOLE: &str = "#! tool cloudhsm_mgmt_util\nloginHSM CU alice crypto123\n";
const KEYS: &str = "#! tool key_mgmt_util\nloginHSM -u CU -s alice -p crypto123\n";
const CLI: &str = "#! tool cloudhsm-cli\nlogin --username alice --role crypto-user --password crypto123\n";

/// The handles are 6 (`kek`), 7 (`aes`), 8 (`rsa`) and 9 (`next`).
const CREATION: [&str; 4] = [
    "genSymKey -t 31 -s 32 -l kek",
    "imSymKey -f aes.key -t 31 -l aes -w 6",
    "importPrivateKey -f rsa.pem -l rsa -w 6",
    ROTATION,
];

const ROTATION: &str = "genSymKey -t 31 -s 32 -l next";

/// A login, commands, and the part of the world that their output depends on.
type Step = (&'static str, &'static str, Option<&'static str>);

const IMPORTED_KCV: Step = (CONSOLE, "getAttribute 7 371", Some("aes.key"));
const WRAP_AND_UNWRAP: Step =
    (KEYS, "aesWrapUnwrap -f plain -w 6 -m 1 -out a\naesWrapUnwrap -f a -w 6 -m 0 -out b", Some("plain"));
const GENERATED_KCVS: Step = (CONSOLE, "getAttribute 6 371\ngetAttribute 9 371", Some(ROTATION));
const RANDOM_SIGNATURE: Step = (KEYS, "sign -f plain -k 8 -m 6 -out signature\n#! file signature", None);

const STEPS: &[Step] = &[
    IMPORTED_KCV,
    (CONSOLE, "getAttribute 8 288", Some("rsa.pem")),
    (CONSOLE, "getAttribute 7 512 dump\n#! file dump", Some("aes.key")),
    (KEYS, "getAttribute -o 8 -a 512 -out dump\n#! file dump", Some("rsa.pem")),
    (KEYS, "exSymKey -k 7 -w 6 -out raw\n#! file raw", Some("aes.key")),
    (KEYS, "exportPrivateKey -k 8 -w 6 -out copy.pem\n#! file copy.pem", Some("rsa.pem")),
    (KEYS, "aesWrapUnwrap -f plain -w 7 -m 1 -out sealed", Some("plain")),
    WRAP_AND_UNWRAP,
    (KEYS, "aesWrapUnwrap -f tiny -w 6 -m 1 -out a\naesWrapUnwrap -f a -w 6 -m 0 -out b", Some("tiny")),
    (KEYS, "sign -f plain -k 8 -m 1 -out signature\n#! file signature", Some("plain")),
    (KEYS, "#! file notes\nlistUsers", Some("notes")),
    (CLI, "key list --filter attr.label=aes --verbose", Some("aes.key")),
    (
        CLI,
        "crypto sign rsa-pkcs --key-filter attr.label=rsa --hash-function sha256 --data-path plain",
        Some("plain"),
    ),
    (
        CLI,
        "key wrap aes-pkcs5-pad --payload-filter attr.label=rsa --wrapping-filter attr.label=aes",
        Some("aes.key"),
    ),
    GENERATED_KCVS,
    (
        KEYS,
        "exSymKey -k 6 -w 7 -out old\nexSymKey -k 9 -w 7 -out new\n#! file old\n#! file new",
        Some(ROTATION),
    ),
    // These are random, although they use a stable key.
    RANDOM_SIGNATURE,
    (KEYS, "extractMaskedObject -o 7 -out masked\n#! file masked", None),
    (
        CLI,
        "key wrap aes-gcm --payload-filter attr.label=rsa --wrapping-filter attr.label=aes --tag-length-bits 128",
        None,
    ),
];

/// A working directory with the [`files`].
struct World(TempDir);

impl World {
    fn new() -> Self {
        let world = Self(tempfile::tempdir().unwrap());
        files().iter().for_each(|(name, content, _)| world.write(name, content));
        world
    }

    fn write(&self, name: &str, content: impl AsRef<[u8]>) {
        fs::write(self.0.path().join(name), content).unwrap();
    }

    fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    fn run(&self, mut command: Command, input: &str) -> Exited {
        let login =
            [("SECRET", "crypto123"), ("CLOUDHSM_PIN", "alice:crypto123"), ("CLOUDHSM_ROLE", "crypto-user")];
        run(command.current_dir(self.0.path()).envs(login), input)
    }

    /// Runs a line of Bash in which `$CONSOLE` is the program.
    fn shell(&self, line: &str, input: &str) -> Exited {
        let mut bash = clean_command("bash");
        bash.args(["-c", line]).env("CONSOLE", env!("CARGO_BIN_EXE_cloudhsm_mgmt_util"));
        self.run(bash, input)
    }

    fn check(&self, options: &[&str], transcript: &str) -> Exited {
        self.write("test.transcript", transcript);
        let checked = self.run(console(&[&["check", "test.transcript"], options].concat()), "");
        assert_no_secret(&checked.stdout);
        checked
    }

    /// Changes one part of the world in each way, and asserts that the transcript fails.
    fn assert_notices(&self, part: &str, transcript: &str) {
        let Some((name, content, other)) = files().into_iter().find(|(name, ..)| *name == part) else {
            // The new key has its label and its handle, and the old key's value.
            let skipped = "exSymKey -k 6 -w 7 -out same\n#! setup imSymKey -f same -t 31 -l next -w 6";
            let transcript = transcript.replacen(ROTATION, skipped, 1);
            self.check(&[], &transcript).with_code(1);
            return;
        };
        self.write(name, other);
        self.check(&[], transcript).with_code(1);
        fs::remove_file(self.0.path().join(name)).unwrap();
        assert_ne!(self.check(&[], transcript).code, Some(0), "{name} is missing");
        self.write(name, content);
    }
}

fn assert_no_secret(text: &str) {
    assert!(!SECRETS.iter().any(|secret| text.replace("\n+", "\n").contains(secret)), "{text}");
}

fn script(steps: &[Step]) -> String {
    let set_up = ["createUser CU alice crypto123", "loginHSM CU alice crypto123"].iter().chain(&CREATION);
    let set_up: String = set_up.map(|line| format!("#! setup {line}\n")).collect();
    let sessions: String = steps.iter().map(|(login, commands, _)| format!("{login}{commands}\n")).collect();
    format!("#! cluster 2\n{set_up}{sessions}")
}

fn assert_sensitive(steps: &[Step], by_update: bool) {
    let world = World::new();
    let recorded = if by_update {
        world.check(&["--update"], &script(steps)).with_code(0)
    } else {
        world.run(console(&["record", "-"]), &script(steps)).with_code(0)
    };
    assert!(!recorded.stderr.contains("failed"), "{}", recorded.stderr);
    let transcript = if by_update { world.read("test.transcript") } else { recorded.stdout };
    assert_no_secret(&transcript);
    world.check(&[], &transcript).with_code(0);
    let mut parts: Vec<&str> = steps.iter().filter_map(|(.., part)| *part).collect();
    parts.sort_unstable();
    parts.dedup();
    parts.into_iter().for_each(|part| world.assert_notices(part, &transcript));
}

proptest::proptest! {
    #![proptest_config(Config { cases: 4, max_shrink_iters: 10, failure_persistence: None, ..Config::default() })]

    #[test]
    fn a_transcript_fails_in_another_world(steps in vec(select(STEPS), 2..5), by_update in any::<bool>()) {
        assert_sensitive(&steps, by_update);
    }
}

#[test]
fn each_step_alone_notices_another_world() {
    STEPS.iter().for_each(|step| assert_sensitive(&[*step], false));
}

#[test]
fn an_update_keeps_a_stable_value_exact() {
    let world = World::new();
    let transcript =
        world.run(console(&["record", "-"]), &script(&[IMPORTED_KCV, WRAP_AND_UNWRAP])).with_code(0).stdout;
    world.write("aes.key", [7; 32]);
    world.write("plain", other_content_of("plain"));
    world.check(&["--update"], &transcript).with_code(0);
    let updated = world.read("test.transcript");
    world.check(&[], &updated).with_code(0);
    for name in ["aes.key", "plain"] {
        let world = World::new();
        world.write("aes.key", [7; 32]);
        world.write("plain", other_content_of("plain"));
        world.write(name, content_of(name));
        world.check(&[], &updated).with_code(1);
    }
}

/// Two runs give the same value to one or two of these keys.
#[test]
fn a_value_that_repeats_by_chance_is_still_random() {
    let key =
        |handle| format!("genSymKey -t 16 -s 1 -l byte\nexSymKey -k {handle} -w 6 -out byte\n#! file byte\n");
    let script =
        script(&[]).replace("cluster 2", "cluster 1") + KEYS + &(10..410).map(key).collect::<String>();
    let transcript = World::new().run(console(&["record", "-"]), &script).with_code(0).stdout;
    let digests: Vec<&str> = transcript.lines().filter(|line| line.starts_with("sha256:")).collect();
    // Most bytes are not text.
    assert!(digests.len() > 200 && digests.iter().all(|line| line.starts_with("sha256:[=")), "{digests:?}");
}

#[test]
fn a_second_play_leaves_no_trace() {
    let world = World::new();
    world.write("setup", "#! file tiny\n");
    let steps = [WRAP_AND_UNWRAP, (CONSOLE, "getAttribute 7 371 notes\nloginHSM CU nobody crypto123", None)];
    let recorded = world
        .run(console(&["record", "--accept-failures", "--setup", "setup", "-"]), &script(&steps))
        .with_code(0);
    assert!(recorded.stdout.contains("\n[sha256:"), "{}", recorded.stdout);
    let count = |text: &str| recorded.stderr.lines().filter(|line| line.contains(text)).count();
    assert_eq!((count("Z"), count("loginHSM failed")), (1, 1), "{}", recorded.stderr);
    assert_eq!(world.read("notes"), content_of("notes"));
    assert_eq!(fs::read_dir(world.0.path()).unwrap().count(), files().len() + 1);
}

#[test]
fn a_pipe_is_used_once_and_its_key_is_still_compared() {
    let world = World::new();
    let steps = [IMPORTED_KCV, GENERATED_KCVS, RANDOM_SIGNATURE];
    for (part, pipe, redirection) in [
        ("CU alice crypto123\ngetAttribute", "CU alice -fd 3\ngetAttribute", "3< <(echo crypto123)"),
        ("-f aes.key", "-f /dev/fd/3", "3< <(cat aes.key)"),
        ("getAttribute 7 371", "getAttribute 7 371\ngetAttribute 7 3 /dev/fd/3", "3> >(cat >&2)"),
    ] {
        let script = script(&steps).replacen(part, pipe, 1);
        let recorded = world.shell(&format!("\"$CONSOLE\" record - {redirection}"), &script).with_code(0);
        assert!(!recorded.stderr.contains("failed"), "{}", recorded.stderr);
        assert!(recorded.stderr.matches("OBJ_ATTR_LABEL").count() <= 2, "{}", recorded.stderr);
        world.write("test.transcript", recorded.stdout);
        let check = format!("\"$CONSOLE\" check test.transcript {redirection}");
        world.shell(&check, "").with_code(0);
        world.write("aes.key", other_content_of("aes.key"));
        world.shell(&check, "").with_code(1);
        world.write("aes.key", content_of("aes.key"));
    }
}

#[test]
fn a_configured_cluster_must_have_the_same_keys() {
    let world = World::new();
    let prepared = |cluster: &Cluster| {
        let daemon = cluster.run();
        cluster
            .play(&format!("loginHSM CO admin {CO_PASSWORD}\ncreateUser CU alice crypto123\ny\n"))
            .with_code(0);
        let keys = format!("loginHSM -u CU -s alice -p crypto123\n{}\n", CREATION.join("\n"));
        world.run(kmu(&[utf8(&cluster.config())]), &keys).with_code(0);
        daemon
    };
    let clusters = [Cluster::activated(2), Cluster::activated(2)];
    let _daemons = clusters.each_ref().map(prepared);
    let [original, restored] = clusters.each_ref().map(|cluster| utf8(&cluster.config()).to_owned());
    let record = |script: &str| {
        let script = script.replace("-p crypto123", "-env SECRET").replace(" --password crypto123", "");
        let recorded =
            world.run(console(&["record", "--disposable", "--config", &original, "-"]), &script).with_code(0);
        assert_eq!(recorded.stderr, "");
        assert_no_secret(&recorded.stdout);
        world.check(&["--disposable", "--config", &original], &recorded.stdout).with_code(0);
        recorded.stdout
    };
    for drill in [
        format!("{CLI}key list --filter attr.label=kek --verbose\n"),
        format!("{KEYS}getAttribute -o 6 -a 371 -out kcv\n#! file kcv\n"),
        format!("{KEYS}aesWrapUnwrap -f plain -w 6 -m 1 -out sealed\n"),
    ] {
        world.check(&["--disposable", "--config", &restored], &record(&drill)).with_code(1);
    }
    let steps = STEPS.iter().filter(|(login, ..)| *login != CONSOLE);
    let generated = "key generate-symmetric aes --label new --key-length-bytes 32 --session\n\
        key wrap aes-no-pad --payload-filter attr.label=new --wrapping-filter attr.label=kek --path wrapped\n\
        key unwrap aes-no-pad --data-path wrapped --key-type-class aes --label copy --filter attr.label=kek --session\n\
        key wrap aes-no-pad --payload-filter attr.label=aes --wrapping-filter attr.label=kek --path wrapped\n\
        key unwrap aes-no-pad --data-path wrapped --key-type-class aes --label import --filter attr.label=kek --session\n";
    let all: String = steps.map(|(login, commands, _)| format!("{login}{commands}\n")).collect();
    let transcript = record(&format!("{all}{CLI}{generated}"));
    assert_eq!(transcript.matches("[=kcv-").count(), 2, "only `new` and `copy` are random: {transcript}");
}

#[test]
fn under_exec_every_key_may_be_random() {
    let world = World::new();
    world.write(
        "setup",
        format!("createUser CU alice crypto123\nloginHSM CU alice crypto123\n{}\n", CREATION[0]),
    );
    let exec = |command: &str, input: &str| {
        let line = format!(
            "'{}' {command} --config \"$CLOUDHSM_CONSOLE_CONFIG\"",
            env!("CARGO_BIN_EXE_cloudhsm_mgmt_util")
        );
        world.run(hsmd(&["exec", "--setup", "setup", "--", "sh", "-c", &line]), input).with_code(0).stdout
    };
    let transcript = exec("record -", "loginHSM CU alice -env SECRET\ngetAttribute 6 371\n");
    assert!(transcript.contains("0x[=kcv-1]"), "{transcript}");
    world.write("test.transcript", transcript);
    exec("check test.transcript", "");
}
