//! No client says that a key, a user or a password does not exist, unless it knows that.

use testutils::needs;

use super::on_lasting_cluster;

#[test]
fn an_empty_search_fails_if_it_has_missed_two_hsms() {
    needs!("pkcs11-tool", "python");
    on_lasting_cluster(
        3,
        r#"find() {
            CLOUDHSM_CONFIG_FILENAME=prod/cloudhsm-pkcs11.cfg python3 "$PROJECT/tests/applications/safety/client.py" find "$@"
        }
        hsmd stop prod/hsm2
        kmu genSymKey -t 31 -s 32 -l key || :
        ends 0 '^found 0' find other
        hsmd stop prod; hsmd start prod/hsm2
        ends 1 DeviceError find key
        ends 0 '^found 0' find key session
        ends 0 '^found 0' find key anonymous
        hsmd start prod/hsm0
        ends 0 '^found 1' find key"#,
    );
}

#[test]
fn jarsigner_works_while_two_of_four_hsms_are_down() {
    needs!("engine", "java", "pkcs11-tool");
    on_lasting_cluster(
        4,
        r#"export CLOUDHSM_CONFIG_FILENAME=prod/cloudhsm-pkcs11.cfg PKCS11_MODULE_PATH=$LIBRARY
        p11 --keypairgen --key-type EC:secp256r1 --id 01 --label web --private --usage-sign
        openssl req -new -x509 -subj /CN=web -outform DER -out web.der -engine pkcs11 -keyform engine \
            -key 'pkcs11:object=web;type=private;pin-value=alice:crypto12'
        p11 --write-object web.der --type cert --id 01 --label web
        printf 'name = CloudHSM\nlibrary = %s\nslotListIndex = 0\n' "$LIBRARY" > java.cfg
        jar --create --file app.jar java.cfg

        hsmd stop prod/hsm2; hsmd stop prod/hsm3
        for _ in 1 2; do
            jarsigner -keystore NONE -storetype PKCS11 -addprovider SunPKCS11 -providerArg java.cfg \
                -storepass alice:crypto12 app.jar web
        done
        ends 0 'jar verified' jarsigner -verify app.jar
        ends 1 CKR_DEVICE_ERROR p11 --sign --mechanism ECDSA --id 02 --input-file java.cfg"#,
    );
}

#[test]
fn a_user_is_not_called_absent_while_a_server_could_not_be_asked() {
    on_lasting_cluster(
        2,
        "co 'server 1' 'createUser CU dave crypto12'
        ends 1 'There is no user erin' co 'findAllKeys erin 0'
        hsmd stop prod/hsm1
        cloudhsm_mgmt_util prod --allow-unreachable -c 'loginHSM CO admin officer123' -c 'findAllKeys dave 0' > stdout || :
        grep 'server 1 could not be asked' stdout
        fails grep \"There is no user\\|doesn't exist\" stdout
        hsmd start prod/hsm1; kmu genSymKey -t 31 -s 32 -l key; hsmd stop prod/hsm1
        configure-cli --config prod/cloudhsm-pkcs11.cfg --disable-key-availability-check
        ends 1 'Cannot tell whether' cli key share --filter attr.label=key --username dave --role crypto-user
        ends 1 'Cannot tell whether' cli key generate-symmetric aes --label new --key-length-bytes 32 \
            --share-crypto-users dave",
    );
}

#[test]
fn a_password_that_one_hsm_has_missed_locks_nobody_out() {
    needs!("python");
    on_lasting_cluster(
        3,
        r#"co 'server 1' 'changePswd CU alice earlier12'
        ends 1 'server 1([^)]*) has another password.*user change-password' cli key list
        fails grep 'Wrong password' output
        co 'server 1' 'changePswd CU carol earlier12'
        ends 1 'have missed a change.*changePswd' key_mgmt_util prod singlecmd loginHSM -u CU -s carol -p crypto12
        CLOUDHSM_ROLE=crypto-user CLOUDHSM_PIN=bob:wrong123 ends 1 'Wrong password' cloudhsm-cli --config prod key list

        # The application retries, and goes on without a restart once the advised command has run.
        repair='CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:officer123 cloudhsm-cli --config prod user change-password \
            --username alice --role crypto-user --password crypto12'
        CLOUDHSM_CONFIG_FILENAME=prod/cloudhsm-pkcs11.cfg python3 "$PROJECT/tests/applications/safety/client.py" retry \
            "cloudhsm_mgmt_util prod -c listUsers > users; $repair"
        # The command above and the application's first login have each counted once.
        [ "$(awk '$3 == "alice" { printf "%s ", $5 }' users)" = '0 2 0 ' ]"#,
    );
}
