//! Third-party programs, as Debian packages them. Their results are verified without an HSM.

use std::path::{Path, PathBuf};
use std::process::Command;
use std::{env, fs};

use tempfile::TempDir;
use testutils::cluster::{CO_PASSWORD, Cluster};
use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{Exited, Process, assert_installed, hsmd, kmu, run, utf8, wait_until};
use testutils::slot::unused_port;

use crate::{PIN, cluster, library, on};

/// The PKCS #11 URI of an RSA private key in the HSMs.
const KEY: &str = "pkcs11:token=hsm1;object=web;type=private;pin-value=alice:crypto12";

/// A working directory and a cluster for third-party programs.
pub(crate) struct Fixture {
    cluster: Cluster,
    _daemon: Process,
    dir: TempDir,
    pub(crate) module: PathBuf,
}

impl Fixture {
    fn new() -> Self {
        let (cluster, daemon) = cluster(2);
        let fixture = Self { cluster, _daemon: daemon, dir: tempfile::tempdir().unwrap(), module: library() };
        fs::write(fixture.path("data"), "an order").unwrap();
        fixture
    }

    /// Creates a fixture with an RSA key pair.
    pub(crate) fn with_key() -> Self {
        let fixture = Self::new();
        fixture.generate_pair("01", "rsa:2048");
        fixture
    }

    pub(crate) fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn command(&self, program: &str, arguments: &[&str]) -> Command {
        assert_installed(program);
        let mut command = clean_command(program);
        on(&self.cluster, &mut command).args(arguments).current_dir(self.dir.path());
        command.env("PKCS11_MODULE_PATH", &self.module);
        command
    }

    /// Runs a program, and asserts that it succeeds.
    pub(crate) fn call(&self, program: &str, arguments: &[&str]) -> Exited {
        run(&mut self.command(program, arguments), "").with_code(0)
    }

    pub(crate) fn pkcs11_tool(&self, arguments: &[&str]) -> Exited {
        self.call(
            "pkcs11-tool",
            &[&["--module", utf8(&self.module), "--login", "--pin", PIN], arguments].concat(),
        )
    }

    fn generate_pair(&self, id: &str, key_type: &str) {
        let attributes = ["--id", id, "--label", "web", "--private", "--usage-sign"];
        self.pkcs11_tool(&[&["--keypairgen", "--key-type", key_type], &attributes[..]].concat());
    }

    /// Creates a self-signed certificate for the key pair `web` with openssl.
    pub(crate) fn certify(&self) {
        let key = ["-engine", "pkcs11", "-keyform", "engine", "-key", KEY];
        let certificate = ["req", "-new", "-x509", "-subj", "/CN=localhost", "-out", "web.crt"];
        self.call("openssl", &[&certificate[..], &key].concat());
    }
}

#[test]
fn pkcs11_tool_generates_key_pairs_and_openssl_verifies_their_signatures() {
    needs!("engine", "pkcs11-tool");
    let fixture = Fixture::with_key();
    fixture.generate_pair("02", "EC:secp384r1");
    for (id, mechanism, format) in [("01", "SHA256-RSA-PKCS", "rs"), ("02", "ECDSA-SHA256", "openssl")] {
        let sign = ["--sign", "--mechanism", mechanism, "--id", id, "--signature-format", format];
        fixture.pkcs11_tool(&[&sign[..], &["--input-file", "data", "--output-file", "signature"]].concat());
        let public = format!("pkcs11:token=hsm1;id=%{id};type=public;pin-value={PIN}");
        fixture.call(
            "openssl",
            &["pkey", "-engine", "pkcs11", "-inform", "engine", "-pubin", "-in", &public, "-out", "key.pem"],
        );
        let verify = ["dgst", "-sha256", "-verify", "key.pem", "-signature", "signature", "data"];
        assert_eq!(fixture.call("openssl", &verify).stdout, "Verified OK\n", "{mechanism}");
    }
    let listed = fixture.pkcs11_tool(&["--list-objects"]).stdout;
    assert_eq!(listed.matches("label:      web").count(), 4, "{listed}");
}

/// The return value alone would not explain the mistake.
#[test]
fn the_log_explains_common_first_mistakes() {
    needs!("pkcs11-tool");
    let fixture = Fixture::new();
    let module = utf8(&fixture.module);
    let make = ["--keypairgen", "--key-type", "EC:secp256r1", "--usage-sign"];
    for (pin, expected) in [("crypto12", "`user:password`"), (PIN, "pkcs11-tool needs --private")] {
        let login = ["--module", module, "--login", "--pin", pin];
        let output = run(&mut fixture.command("pkcs11-tool", &[&login[..], &make].concat()), "").with_code(1);
        assert!(output.stderr.contains(expected), "{}", output.stderr);
    }
}

#[test]
fn gnutls_and_ssh_sign_with_a_key_of_the_hsms() {
    needs!("p11tool", "pkcs11-tool", "ssh");
    let fixture = Fixture::with_key();
    let provider = format!("--provider={}", utf8(&fixture.module));
    let mut p11tool = fixture.command("p11tool", &[&provider, "--login", "--list-all-privkeys"]);
    let listed = run(p11tool.env("GNUTLS_PIN", PIN), "").with_code(0).stdout;
    assert!(listed.contains("Private key (RSA-2048)") && listed.contains("Label: web"), "{listed}");

    fs::write(fixture.path("ask"), format!("#!/bin/sh\necho {PIN}\n")).unwrap();
    let signs = r#"chmod +x ask; eval "$(ssh-agent -P "$PKCS11_MODULE_PATH")" >/dev/null; trap 'ssh-agent -k >/dev/null' EXIT
        SSH_ASKPASS=./ask SSH_ASKPASS_REQUIRE=force ssh-add -q -s "$PKCS11_MODULE_PATH"
        ssh-add -L | head -n 1 >key.pub
        ssh-keygen -q -Y sign -f key.pub -n file data && ssh-keygen -Y check-novalidate -n file -s data.sig <data"#;
    let signed = fixture.call("bash", &["-c", signs]).stdout;
    assert!(signed.contains("Good \"file\" signature with RSA key"), "{signed}");
}

/// The master process reads the configuration. Its workers run as another user, who cannot read it, and have their own
/// environment.
#[test]
fn two_workers_of_nginx_serve_a_key_of_the_hsms() {
    needs!("curl", "engine", "nginx", "pkcs11-tool");
    let fixture = Fixture::with_key();
    fixture.certify();
    let port = unused_port();
    let dir = utf8(fixture.dir.path());
    let config = format!(
        "daemon off; worker_processes 2; pid {dir}/pid; error_log {dir}/log;
        ssl_engine pkcs11; env PKCS11_MODULE_PATH;
        events {{}}
        http {{ access_log off; client_body_temp_path {dir}/temp; proxy_temp_path {dir}/temp;
            fastcgi_temp_path {dir}/temp; uwsgi_temp_path {dir}/temp; scgi_temp_path {dir}/temp; server {{
            listen 127.0.0.1:{port} ssl;
            ssl_certificate {dir}/web.crt; ssl_certificate_key \"engine:pkcs11:{KEY}\";
            location / {{ return 200 \"served\"; }}
        }} }}"
    );
    fs::write(fixture.path("nginx.conf"), config).unwrap();
    let mut nginx = fixture.command("nginx", &["-c", utf8(&fixture.path("nginx.conf"))]);
    let server = Process::start(
        nginx.env("OPENSSL_CONF", concat!(env!("CARGO_MANIFEST_DIR"), "/examples/libp11.cnf")),
    );
    wait_until(|| Path::new(&fixture.path("pid")).exists());
    let url = format!("https://localhost:{port}/");
    for _ in 0..10 {
        let get =
            ["--silent", "--show-error", "--retry", "5", "--retry-connrefused", "--cacert", "web.crt", &url];
        assert_eq!(fixture.call("curl", &get).stdout, "served");
    }
    server.signal("-TERM");
    server.end().with_code(0);
}

#[test]
fn a_program_in_c_forks_loses_an_hsm_and_unloads_the_library() {
    let (cluster, daemon) = cluster(2);
    let dir = tempfile::tempdir().unwrap();
    let program = compile("host", dir.path(), &[]);
    let mut host = Process::start(on(&cluster, clean_command(&program).args([utf8(&library()), PIN])));
    host.wait_for("begin 0\n");
    host.send("find\n");
    host.wait_for("find\n0\n");
    host.send("fork\n");
    // The child is uninitialized at first, and then works like the parent.
    host.wait_for("child 0x190 0 0\n");
    host.wait_for("fork\n0\n");
    daemon.kill();
    let _daemon = cluster.run();
    host.send("find\n");
    host.wait_for("find\n0\n");
    host.send("unload\n");
    host.wait_for("unload\n0\n");
    host.end().with_code(0);
}

#[test]
fn a_test_suite_gets_a_cluster_of_its_own() {
    needs!("pkcs11-tool");
    let script = r#"pkcs11-tool --login --pin "$CLOUDHSM_PIN" --module "$1" --keypairgen --key-type EC:secp256r1 --private --usage-sign
        cloudhsm_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG" -c 'loginHSM CO admin password1' -c listUsers
        echo "$CLOUDHSM_CONFIG_FILENAME"; exit 3"#;
    let library = library();
    let mut program = hsmd(&["exec", "--nodes", "2", "--", "sh", "-c", script, "sh", utf8(&library)]);
    let programs = testutils::built::directory();
    program.env("PATH", format!("{}:{}", utf8(programs), env::var("PATH").unwrap()));
    let output = run(&mut program, "").with_code(3);
    assert!(
        output.stdout.contains("Key pair generated") && output.stdout.contains("\tapp "),
        "{}",
        output.stdout
    );
    let config = output.stdout.lines().last().unwrap();
    assert!(config.ends_with("/applications.cfg") && !Path::new(config).exists(), "{config}");
    let missing = run(&mut hsmd(&["exec", "no-such-program"]), "").with_code(1).stderr;
    assert!(missing.contains("no-such-program: "), "{missing}");
}

/// The library links AWS-LC, whose symbols resemble BoringSSL's.
#[test]
fn a_program_with_boringssl_keeps_its_own_cryptography() {
    needs!("boringssl");
    let (cluster, _daemon) = cluster(2);
    let dir = tempfile::tempdir().unwrap();
    let place = format!("/usr/lib/{}-linux-gnu/android", env::consts::ARCH);
    let search = format!("-L{place}");
    let find = format!("-Wl,-rpath,{place}");
    let boringssl = ["-DBORINGSSL", "-I/usr/include/android", &search, &find, "-lcrypto"];
    let program = compile("host", dir.path(), &boringssl);
    let mut host = Process::start(on(&cluster, clean_command(&program).args([utf8(&library()), PIN])));
    host.wait_for("begin 0\n");
    for step in ["sign", "find", "sign", "unload", "sign"] {
        host.send(&format!("{step}\n"));
        host.wait_for(&format!("{step}\n0\n"));
    }
    host.end().with_code(0);
}

#[test]
fn go_uses_the_keys_through_crypto11() {
    needs!("go");
    let fixture = Fixture::new();
    let source = format!("{}/tests/applications/crypto11.go", env!("CARGO_MANIFEST_DIR"));
    let mut build = fixture.command("go", &["build", "-o", "crypto11", "-ldflags=-s -w"]);
    // Since version 1.20, Go comes without a compiled standard library, so an empty cache makes it compile that library.
    // That is cheaper without optimisation and debug information. But these flags would keep Go from using a library
    // that is compiled already.
    if fixture.call("go", &["list", "-f", "{{.Stale}}", "crypto/tls"]).stdout == "true\n" {
        build.args(["-gcflags=all=-N -l -dwarf=false", "-tags=netgo"]).env("CGO_CFLAGS", "-O0");
    }
    // The compiler's processes are short-lived, and need little garbage collection.
    build.arg(source).env("GOGC", "800");
    // Debian installs Go packages in the GOPATH layout that predates modules.
    run(build.env("GO111MODULE", "off").env("GOPATH", "/usr/share/gocode"), "").with_code(0);
    let printed = fixture.call(utf8(&fixture.path("crypto11")), &[utf8(&fixture.module), PIN]).stdout;
    assert_eq!(printed, "ECDSA true\nPSS true\nOAEP a secret\nCBC a secret\n");
}

#[test]
fn python_agrees_on_a_key_with_an_hsm() {
    needs!("python");
    let fixture = Fixture::new();
    let script = format!("{}/tests/applications/agreement.py", env!("CARGO_MANIFEST_DIR"));
    assert_eq!(fixture.call("python3", &[&script, utf8(&fixture.module), PIN]).stdout, "True\n");
}

/// Follows AWS's samples `wrap_with_template` and `unwrap_with_template`.
#[test]
fn wrap_and_unwrap_templates_are_enforced() {
    let (cluster, daemon) = cluster(2);
    let dir = tempfile::tempdir().unwrap();
    let program = compile("key_templates", dir.path(), &[]);
    let output = run(on(&cluster, clean_command(&program).args([utf8(&library()), PIN])), "").with_code(0);
    let expected = "make 0\nmake 0\nmake 0\nwrap another 0x60\nwrap 0\nunwrap with another value 0xd1\n\
        unwrap 0, read 0: unwrapped, decrypts 1\ntemplate of 2, read 0: 0x104 1, 0x161 32\n";
    assert_eq!(output.stdout, expected, "{}", output.stderr);
    // Both HSMs have the keys, even after a kill.
    daemon.signal("-KILL");
    daemon.end();
    let _daemon = cluster.run();
    let compared = cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\ncompareHSM\n")).with_code(0);
    assert!(compared.stdout.contains("3 keys are the same on servers 0,1"), "{}", compared.stdout);
    let out = dir.path().join("wrapped");
    let wrap = format!("loginHSM -u CU -s alice -p crypto12\nwrapKey -k 8 -w 6 -m 6 -out {}\n", utf8(&out));
    let refused = run(&mut kmu(&[utf8(&cluster.config())]), &wrap).stdout;
    assert!(refused.contains("The wrapping key's template does not allow this key"), "{refused}");
}

/// Every invalid call gets an error code. `SEEDS=200` runs more sequences.
#[test]
fn wrong_calls_harm_neither_the_program_nor_the_hsms() {
    let (cluster, _daemon) = cluster(2);
    // The keys belong to bob, so that the program cannot delete them.
    let make = "loginHSM -u CU -s bob -p crypto12\ngenSymKey -t 31 -s 32 -l aes -u 3\n\
        genSymKey -t 16 -s 64 -l mac -u 3\ngenRSAKeyPair -m 2048 -e 65537 -l rsa -u 3\n\
        genECCKeyPair -i 2 -l ec -u 3\n";
    run(&mut kmu(&[utf8(&cluster.config())]), make).with_code(0);
    let dir = tempfile::tempdir().unwrap();
    let program = compile("random_calls", dir.path(), &[]);
    let call = |seed: u32, count: &str, threads: &str| {
        let arguments = [utf8(&library()), PIN, &seed.to_string(), count, threads].map(str::to_owned);
        let output = run(on(&cluster, clean_command(&program).args(arguments)), "");
        assert_eq!(
            output.code,
            Some(0),
            "seed {seed}, {threads} threads: {}{}",
            output.stdout,
            output.stderr
        );
        output.stdout
    };
    let seeds = env::var("SEEDS").map_or(5, |seeds| seeds.parse().unwrap());
    let mut worked = String::new();
    for seed in 1..=seeds {
        worked += &call(seed, "3000", "1");
        call(seed, "500", "4");
    }
    // Some calls were valid: reading attributes, encrypting, decrypting, signing and generating a key.
    for function in [24, 30, 34, 43, 58] {
        assert!(worked.contains(&format!("function {function} worked")), "{worked}");
    }
    cluster.play(&format!("loginHSM CO admin {CO_PASSWORD}\nlistUsers\n")).with_code(0);
}

#[test]
fn a_host_frees_and_reuses_its_buffers_under_valgrind() {
    needs!("valgrind");
    let fixture = Fixture::new();
    let program = compile("buffers", fixture.dir.path(), &["-Wno-unused-value"]);
    let output = fixture
        .call("valgrind", &["--quiet", "--error-exitcode=9", utf8(&program), utf8(&fixture.module), PIN]);
    assert!(output.stderr.contains("Iv invalid. Reason: Expect IV to be all 0"), "{}", output.stderr);
}

#[test]
fn openssl_certifies_the_right_one_of_two_ec_keys_without_ids() {
    needs!("engine");
    let fixture = Fixture::new();
    let make = "loginHSM -u CU -s alice -p crypto12\ngenECCKeyPair -i 2 -l a\ngenECCKeyPair -i 2 -l web\ngenECCKeyPair -i 2 -l z\n";
    run(&mut kmu(&[utf8(&fixture.cluster.config())]), make).with_code(0);
    fixture.certify();
    let verified = fixture.call("openssl", &["verify", "-check_ss_sig", "-CAfile", "web.crt", "web.crt"]);
    assert_eq!(verified.stdout, "web.crt: OK\n");
}

fn compile(name: &str, dir: &Path, more: &[&str]) -> PathBuf {
    let source = format!("{}/tests/applications/{name}.c", env!("CARGO_MANIFEST_DIR"));
    let program = dir.join(name);
    let arguments = ["-pthread", "-Wall", "-Werror", "-o", utf8(&program), &source];
    run(clean_command("cc").args(arguments).args(more), "").with_code(0);
    program
}
