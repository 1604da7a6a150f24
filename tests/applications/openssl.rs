//! The OpenSSL engine and provider, with the `openssl` in `PATH`, nginx, and a program that loads libcrypto itself.

use testutils::needs;

use crate::shell::exec;

/// Defines a test for the engine and one for the provider from each function.
macro_rules! for_both_interfaces {
    ($($test:ident),* $(,)?) => {
        mod engine {
            $(#[test] fn $test() { super::$test("engine"); })*
        }
        mod provider {
            $(#[test] fn $test() { super::$test("provider"); })*
        }
    };
}

for_both_interfaces!(
    signs_with_every_key_type_hash_and_padding,
    finds_a_key_by_its_public_key,
    puts_the_reason_for_a_failure_on_the_error_queue,
    names_the_limit_on_open_files,
    leaves_ordinary_keys_to_openssl,
    serves_tls_from_asynchronous_jobs,
    serves_tls_in_a_process_that_may_start_no_thread,
    serves_tls_from_several_workers_of_nginx,
    recovers_in_a_long_running_program,
);

#[track_caller]
fn run(interface: &str, options: &str, script: &str) -> String {
    let functions = r#"source "$PROJECT/tests/applications/openssl.sh""#;
    exec(options, &format!("export INTERFACE={interface}\n{functions}\n{script}")).stdout
}

fn signs_with_every_key_type_hash_and_padding(interface: &str) {
    let script = r#"for key in rsa P-224 P-256 P-384 P-521 secp256k1; do
            new_key $key
            for hash in sha1 sha256 sha512; do signs $key.pem $key -$hash; done
            # Without the library, OpenSSL must not make an invalid signature.
            fails openssl dgst -sign $key.pem -out signature data
            fails openssl req -new -key $key.pem -subj /CN=web -out csr
        done
        signs rsa.pem rsa -sha3-256
        signs rsa.pem rsa -sha384 -sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:20
        for key in rsa P-256; do
            hsm req -new -sha256 -key $key.pem -subj /CN=web -out csr
            hsm x509 -req -days 365 -in csr -signkey $key.pem -out crt
            openssl x509 -in crt -noout -pubkey | cmp - $key.pub
            openssl verify -check_ss_sig -CAfile crt crt
        done"#;
    assert_eq!(run(interface, "", script).matches("Verified OK").count(), 20);
}

/// The files of an earlier release have the handles 7 and 8, which belong to other keys here.
fn finds_a_key_by_its_public_key(interface: &str) {
    let script = r#"earlier=references
        # key_mgmt_util takes no path with a space, which that of the checkout may have.
        cp -r "$PROJECT/tests/earlier/680d9d7-references" "$earlier"
        cp "$PROJECT/tests/keys/rsa-3072.pem" "$earlier"
        new_key rsa
        new_key P-256
        keys IsValidKeyHandlefile -f rsa.pem | grep 'has key handle: 7'
        keys IsValidKeyHandlefile -f P-256.pem | grep 'has key handle: 8'
        for file in "$earlier"/{rsa,ec}.pem; do
            fails_with 'cloudhsm:.*key not found:.*app has no private key.*another cluster' hsm dgst -sign "$file" data
            fails_with 'has invalid key handle' keys IsValidKeyHandlefile -f "$file"
        done
        import_key "$earlier/rsa-3072.pem" old-rsa
        import_key "$earlier/ec-key.pem" old-ec
        signs "$earlier/rsa.pem" old-rsa
        signs "$earlier/ec.pem" old-ec

        openssl ec -in "$earlier/ec.pem" -conv_form compressed -out compressed.pem
        signs compressed.pem old-ec

        import_key rsa.key copy
        cloudhsm-cli key set-attribute --filter attr.label=rsa --name sign --value false
        signs rsa.pem rsa
        cloudhsm-cli key delete --filter attr.label=copy
        fails_with 'HSM operation failed' hsm dgst -sign rsa.pem data
        cloudhsm-cli key delete --filter attr.label=rsa
        fails_with 'key 7 was deleted' hsm dgst -sign rsa.pem data"#;
    run(interface, "", script);
}

fn puts_the_reason_for_a_failure_on_the_error_queue(interface: &str) {
    let script = r#"new_key rsa
        new_key P-256
        for key in rsa P-256; do
            request() { hsm req -new -key $key.pem -subj /CN=web; }
            CLOUDHSM_PIN=app:incorrect fails_with 'login failed:.*cannot log in as app.*come from CLOUDHSM_PIN' request
            CLOUDHSM_PIN=app fails_with 'not configured:.*CLOUDHSM_PIN must be set' request
            (unset CLOUDHSM_PIN && fails_with 'not configured:.*CLOUDHSM_PIN must be set' request)
            CLOUDHSM_CONFIG_FILENAME=absent.cfg fails_with 'not configured:.*absent.cfg' request
        done
        openssl pkeyutl -encrypt -pubin -inkey rsa.pub -in data -out secret
        fails_with 'RSA decryption is not supported' hsm pkeyutl -decrypt -inkey rsa.pem -in secret
        fails_with 'ECDH is not supported' hsm pkeyutl -derive -inkey P-256.pem -peerkey P-256.pub
        fails_with 'padding is not supported' hsm dgst -sign rsa.pem -sigopt rsa_padding_mode:x931 data
        hsmd fault server all is down
        fails_with 'cloudhsm:.*cannot log in as app' request"#;
    run(interface, "", script);
}

/// The first limit leaves no descriptors for a connection's runtime. Later limits leave none for its first link, and
/// none for the second link, without which the key seems to be on too few HSMs.
fn names_the_limit_on_open_files(interface: &str) {
    let script = r#"new_key rsa
        limit=6
        until (ulimit -Sn $limit && hsm dgst -sign rsa.pem -out signature data) 2>errors; do
            grep 'cloudhsm:.*limit on open files with `ulimit -n`' errors || { cat errors >&2; exit 1; }
            limit=$((limit + 1))
        done"#;
    let errors = run(interface, "--nodes 2", script);
    assert!(errors.contains("all servers: ") && errors.contains("server 1("), "{errors}");
}

fn leaves_ordinary_keys_to_openssl(interface: &str) {
    let script = r#"new_key rsa
        new_key P-256
        unset CLOUDHSM_PIN
        export CLOUDHSM_CONFIG_FILENAME=absent.cfg
        signs rsa.key rsa
        signs P-256.key P-256
        openssl pkeyutl -encrypt -pubin -inkey rsa.pub -in data | hsm pkeyutl -decrypt -inkey rsa.key | cmp - data
        openssl pkeyutl -derive -inkey P-256.key -peerkey P-256.pub -out secret
        hsm pkeyutl -derive -inkey P-256.key -peerkey P-256.pub | cmp - secret"#;
    run(interface, "", script);
}

/// Such a job has a stack of 32 KiB. The cluster's type allows the raw RSA that TLS 1.3 needs.
fn serves_tls_from_asynchronous_jobs(interface: &str) {
    run(interface, "--hsm-type hsm2m.medium --mode FIPS", "new_key rsa; serves rsa -async");
}

/// That is HAProxy's state after it has changed its user. The lookup of a host name must not need a thread either.
fn serves_tls_in_a_process_that_may_start_no_thread(interface: &str) {
    let script = r#"new_key rsa
        new_key P-256
        cc -shared -fPIC -o no_threads.so "$PROJECT/tests/applications/no_threads.c"
        sed 's/"127.0.0.1"/"localhost"/' "$CLOUDHSM_CONFIG_FILENAME" >named.cfg
        grep localhost named.cfg
        export LD_PRELOAD=$PWD/no_threads.so
        for CLOUDHSM_CONFIG_FILENAME in "$CLOUDHSM_CONFIG_FILENAME" named.cfg; do
            serves rsa -async
            serves P-256 -async
            serves rsa
        done"#;
    run(interface, "", script);
}

/// The workers have no environment, and the configuration is gone when they first sign.
fn serves_tls_from_several_workers_of_nginx(interface: &str) {
    needs!("curl", "nginx");
    let script = r#"new_key rsa
        new_key P-256
        for key in rsa P-256; do hsm req -new -x509 -key $key.pem -subj /CN=localhost -out $key.crt; done
        cat rsa.crt P-256.crt >trusted
        if [ $INTERFACE = engine ]; then echo 'ssl_engine cloudhsm;' >nginx.conf; else activate_provider; fi
        cat >>nginx.conf <<END
daemon off; worker_processes 3; pid $PWD/pid;
events {}
http {
    access_log off; client_body_temp_path $PWD/temp; proxy_temp_path $PWD/temp;
    fastcgi_temp_path $PWD/temp; uwsgi_temp_path $PWD/temp; scgi_temp_path $PWD/temp;
    ssl_protocols TLSv1.2 TLSv1.3;
    ssl_certificate rsa.crt; ssl_certificate_key rsa.pem;
    ssl_certificate P-256.crt; ssl_certificate_key P-256.pem;
    server { listen unix:$PWD/socket ssl; return 200 "worker \$pid\n"; }
}
END
        cp "$CLOUDHSM_CONFIG_FILENAME" copy.cfg
        CLOUDHSM_CONFIG_FILENAME=copy.cfg nginx -e stderr -c "$PWD/nginx.conf" &
        unset OPENSSL_CONF
        until [ -s pid ]; do sleep 0.1; kill -0 $!; done
        rm copy.cfg
        get() { curl --silent --show-error --cacert trusted --unix-socket socket "$@" https://localhost/; }
        # A stopped worker accepts nothing, so each request goes to a new one.
        for options in --tlsv1.3 '--tls-max 1.2 --ciphers aRSA+ECDHE' '--tls-max 1.2 --ciphers aECDSA'; do
            get $options | tee -a workers
            worker=$(tail -n 1 workers | cut -d ' ' -f 2)
            kill -STOP $worker
            until grep 'State:.*stopped' /proc/$worker/status; do sleep 0.1; done
        done
        kill -CONT $(cut -d ' ' -f 2 workers)
        kill -HUP $!
        while get >worker && grep --quiet --line-regexp --file workers worker; do sleep 0.1; done
        cat workers worker | sort --unique | wc --lines | grep --line-regexp 4
        kill $! && wait $!"#;
    run(interface, "", script);
}

fn recovers_in_a_long_running_program(interface: &str) {
    needs!("python3");
    let script = r#"new_key P-256
        export -f import_key reference keys
        python3 "$PROJECT/tests/applications/libcrypto.py""#;
    assert!(run(interface, "", script).ends_with("passed\n"));
}

#[test]
fn engine_has_its_name_and_generates_rsa_keys_in_the_hsms() {
    let script = r#"openssl engine -t cloudhsm | diff - <(printf '(cloudhsm) CloudHSM OpenSSL Engine\n     [ available ]\n')
        hsm genrsa -out new.pem 2048
        keys IsValidKeyHandlefile -f new.pem | grep 'has key handle'
        cloudhsm-cli key generate-file --encoding pem --path new.pub --filter attr.label=openssl.pub
        cloudhsm-cli key generate-file --encoding reference-pem --path same.pem --filter attr.label=openssl
        signs same.pem new
        signs new.pem new
        fails openssl req -new -key new.pem -subj /CN=web
        fails_with 'cloudhsm:.*HSM operation failed' hsm genrsa 1024
        pin=$CLOUDHSM_PIN && unset CLOUDHSM_PIN
        n3fips_password=$pin signs new.pem new"#;
    run("engine", "", script);
}

#[test]
fn provider_has_its_name_and_is_found_through_hsmd_exec() {
    let script = r#"OPENSSL_MODULES=$CLOUDHSM_OPENSSL_DIR openssl list -providers -provider cloudhsm
        new_key rsa
        openssl dgst -provider default -provider cloudhsm -sign rsa.pem data | cmp - <(openssl dgst -sign rsa.key data)
        fails grep -a 'libcrypto\.so' <(ldd modules/cloudhsm.so)"#;
    let listed =
        "  cloudhsm\n    name: AWS CloudHSM OpenSSL Provider\n    version: 5.18.0\n    status: active\n";
    let printed = run("provider", "", script);
    assert!(printed.contains(listed), "{printed}");
}

#[test]
fn an_rsa_reference_does_not_sign_without_the_library() {
    let script = r#"new_key rsa
        fails openssl req -new -key rsa.pem -subj /CN=web
        fails openssl dgst -sign rsa.pem data
        openssl rsa -in rsa.pem -pubout | cmp - rsa.pub"#;
    run("none", "", script);
}

#[test]
fn a_cloudhsm_reference_ends_with_the_public_key() {
    let script = r#"tail_of() { sed /^-/d "$1" | base64 -d | tail -c "$2"; }
        write() { cloudhsm-cli key generate-file --encoding "$1" --path "$2" --filter "attr.label=$3"; }
        for label in one other; do
            labels="--public-label ed-$label.pub --private-label ed-$label"
            cloudhsm-cli key generate-asymmetric-pair ec --curve ed25519 $labels
            cloudhsm-cli key generate-asymmetric-pair ml-dsa --mldsa-algorithm ML-DSA-44 ${labels//ed-/ml-}
        done
        for case in ed-one:32 ed-other:32 ml-one:1312 ml-other:1312; do
            key=${case%:*} length=${case#*:}
            write cloudhsm-reference-pem $key $key
            write pem $key.pub $key.pub
            cmp <(tail_of $key $length) <(tail_of $key.pub $length)
        done
        # The HSMs know the public key of a private ML-DSA key only by its check value.
        cloudhsm-cli key delete --filter attr.label=ml-one.pub
        write cloudhsm-reference-pem alone ml-one
        check=$(tail_of alone 3 | od -An -tx1 | tr -d ' ')
        cloudhsm-cli key list --verbose --filter attr.label=ml-one | grep "\"check-value\": \"0x$check\"""#;
    run("none", "", script);
}
