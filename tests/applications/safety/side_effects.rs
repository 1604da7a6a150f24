//! No command ruins a key or a file that it was not meant to change.

use super::on_lasting_cluster;

/// `register NAME KEY` registers the key pair in the file KEY.pem for a CU. `approved SERVICE KEY COMMAND` runs a
/// command as alice, with the approvals of alice's key and of bob's key KEY.
pub(super) const QUORUM: &str = r#"register() {
    echo "registration of $1" > token
    openssl pkey -in $2.pem -pubout -out $2.pub; openssl dgst -sha256 -sign $2.pem -out signature token
    console CU $1 "registerQuorumPubKey CU $1 token signature $2.pub"
}
approved() {
    rm -f input t approval; mkfifo input
    cloudhsm_mgmt_util prod --yes --on-refusal abort < input & local session=$!
    exec 3> input
    printf 'loginHSM CU alice crypto12\ngetToken 6 alice t %s\n' $1 >&3
    until [ -s t ]; do sleep 0.05; done
    cloudhsm_mgmt_util sign --approver alice --type CU --key alice.pem --approval approval t
    cloudhsm_mgmt_util sign --approver bob --type CU --key $2.pem --approval approval t
    printf 'approveToken approval\n%s\n' "$3" >&3
    exec 3>&-
    wait $session
}
for name in alice bob heir; do openssl genrsa -out $name.pem 2048; done
register alice alice; register bob bob"#;

#[test]
fn a_quorum_keeps_the_users_that_it_needs() {
    let script = r#"kmu genECCKeyPair -i 2 -l root -u 4 -m_value 2
        ends 1 'key 7 of alice' co 'deleteUser CU bob'
        ends 1 'key 0x0000000000000007 of alice' admin user delete --username bob --role crypto-user
        ends 1 'Key 7 of alice would have fewer users' approved 7 bob 'shareKey 7 bob 0'

        # As the hint says. Just enough users remain then.
        approved 7 bob 'shareKey 7 carol 1'
        co 'deleteUser CU bob'
        ends 1 'deleteUser CU carol -abandonKeys' co 'deleteUser CU carol'
        co 'deleteUser CU carol -abandonKeys'"#;
    on_lasting_cluster(2, &format!("{QUORUM}\n{script}"));
}

#[test]
fn each_m_value_counts_until_it_is_out_of_reach() {
    let script = r#"co 'createUser CU dave crypto12'
        register() {
            echo $1 > token; openssl genrsa -out $1.pem 2048
            openssl pkey -in $1.pem -pubout -out $1.pub; openssl dgst -sha256 -sign $1.pem -out signature token
            console CU $1 "registerQuorumPubKey CU $1 token signature $1.pub"
        }
        for name in alice bob carol dave; do register $name; done
        cli key generate-symmetric aes --label key --key-length-bytes 32 --share-crypto-users bob carol dave \
            --manage-key-quorum-value 2 --use-key-quorum-value 4
        delete() { admin user delete --role crypto-user --username "$@"; }
        ends 1 abandon-keys delete dave
        delete dave --abandon-keys
        delete carol
        ends 1 abandon-keys delete bob"#;
    on_lasting_cluster(2, script);
}

#[test]
fn no_file_is_encrypted_with_a_key_that_will_never_decrypt_it() {
    on_lasting_cluster(
        2,
        "kmu genSymKey -t 31 -s 32 -l wrapping
        openssl rand -out data 32; openssl ecparam -name prime256v1 -genkey -noout -out ec.pem
        for trust in 1 0; do
            co \"setAttribute 6 134 $trust\"
            ends 1 'use imSymKey or importPrivateKey' kmu aesWrapUnwrap -m 1 -f data -w 6 -out never
            [ ! -s never ]
            kmu imSymKey -f data -t 31 -l imported -w 6
            kmu importPrivateKey -f ec.pem -l imported -w 6
        done",
    );
}

#[test]
fn a_key_in_hexadecimal_text_is_refused_with_the_way_to_its_bytes() {
    on_lasting_cluster(
        1,
        "kmu genSymKey -t 31 -s 32 -l wrapping
        openssl rand -hex 32 > text; openssl rand 33 > bytes
        ends 1 \"needs the key's bytes\" kmu imSymKey -f text -t 31 -l imported -w 6
        ends 1 'Invalid key size 33' kmu imSymKey -f bytes -t 31 -l imported -w 6
        fails grep hexadecimal output",
    );
}

#[test]
fn no_output_replaces_another_private_key() {
    on_lasting_cluster(
        2,
        r#"kmu genSymKey -t 31 -s 32 -l wrapping; kmu genECCKeyPair -i 2 -l pair; kmu genSymKey -t 31 -s 32 -l data
        openssl pkey -in "$PROJECT/tests/keys/rsa-2048.pem" -out rsa.pem; openssl ecparam -name prime256v1 -genkey -noout -out ec.pem
        openssl pkey -in ec.pem -outform DER -out der; openssl pkey -in ec.pem -aes128 -passout pass:secret -out encrypted
        openssl pkcs8 -topk8 -in ec.pem -outform DER -passout pass:secret -out encrypted.der
        openssl pkcs12 -export -nocerts -inkey ec.pem -passout pass:secret -out archive.p12
        openssl genpkey -algorithm ed448 -outform DER -out other.der
        for file in encrypted.der archive.p12 other.der; do ends 1 'would be lost' kmu exportPubKey -k 7 -out $file; done
        openssl ec -in ec.pem -no_public -out bare.pem; openssl ec -in ec.pem -conv_form compressed -out compressed.pem
        for file in rsa.pem ec.pem der encrypted; do
            cp $file before
            for command in 'cli key generate-file --encoding reference-pem --filter key-reference=8 --path' \
                'cli key generate-file --encoding pem --filter key-reference=7 --path' 'kmu exportPubKey -k 7 -out' \
                'kmu getCaviumPrivKey -k 8 -out' 'kmu exportPrivateKey -k 8 -w 6 -out' 'kmu exSymKey -k 9 -w 6 -out' \
                'kmu wrapKey -k 8 -w 6 -out' 'kmu sign -f before -k 8 -m 17 -out' 'kmu getAttribute -o 8 -a 3 -out'; do
                ends 1 'a private key that would be lost' $command $file
            done
            ends 1 'a private key that would be lost' cu "getKeyInfo 8 $file"
            cmp before $file
        done

        for key in rsa ec; do
            handle=$(kmu importPrivateKey -f $key.pem -l $key -w 6 | sed -n 's/.*Key Handle: //p')
            kmu exportPrivateKey -k $handle -w 6 -out $key.pem
            cli key generate-file --encoding reference-pem --filter attr.label=$key --path $key.pem
            ends 0 "has key handle: $handle" kmu IsValidKeyHandlefile -f $key.pem
            kmu getCaviumPrivKey -k 8 -out $key.pem
            kmu exportPubKey -k 7 -out $key.pem
        done
        for file in bare.pem compressed.pem; do
            ends 1 'would be lost' kmu getCaviumPrivKey -k 8 -out $file
            kmu getCaviumPrivKey -k $handle -out $file
        done
        [ "$(echo rsa* ec*)" = 'rsa.pem ec.pem' ]"#,
    );
}

#[test]
fn an_output_file_is_refused_before_an_approval_is_spent() {
    // `spend SERVICE KEY COMMAND GOOD BAD…` gets one approval, and runs the command with each bad file, and then with
    // the good one. The last command succeeds only if the approval is left.
    let script = r#"spend() {
            rm -f input t approval; mkfifo input
            key_mgmt_util prod < input > session 2> errors & local session=$!
            exec 3> input
            printf 'loginHSM -u CU -s alice -p crypto12\ngetToken -s %s -k %s -f t\n' $1 $2 >&3
            until [ -s t ]; do sleep 0.05; done
            for name in alice bob; do
                cloudhsm_mgmt_util sign --approver $name --key $name.pem --approval approval t
            done
            echo 'approveToken -f approval' >&3
            for file in "${@:5}" "$4"; do echo "$3 $file" >&3; done
            exec 3>&-
            wait $session || :
            cat session errors >&2
            [ "$(grep --count 'Failed to write to the file' session)" -eq $(($# - 4)) ]
            [ "$(grep --count '^stdin:' errors)" -eq $(($# - 4)) ] && [ -s "$4" ]
        }
        kmu genSymKey -t 31 -s 32 -l plain
        kmu genSymKey -t 31 -s 32 -l secret -u 4 -m_value 2
        kmu genECCKeyPair -i 2 -l ec -u 4 -m_value 2
        kmu importPrivateKey -f bob.pem -l rsa -w 6 -u 4 -m_value 2
        cp heir.pem before; bad='heir.pem new/ /dev/fd/9'

        spend 6 7 'exSymKey -k 7 -w 6 -out' value $bad
        spend 6 7 'wrapKey -k 7 -w 6 -m 10 -tag_size 16 -noheader -out gcm -iv_file' iv $bad
        for _ in 1 2; do spend 6 9 'exportPrivateKey -k 9 -w 6 -out' ec.pem $bad; done
        cp bob.pem rsa.pem; spend 6 10 'exportPrivateKey -k 10 -w 6 -out' rsa.pem ec.pem
        spend 5 9 'sign -f value -k 9 -m 17 -out' signature $bad
        spend 5 7 'aesWrapUnwrap -m 1 -f value -w 7 -out' wrapped $bad
        spend 5 7 'aesWrapUnwrap -m 0 -f wrapped -w 7 -out' unwrapped $bad
        cmp before heir.pem

        # Without a quorum, the result decides, so a private key can be unwrapped to its own file again.
        kmu aesWrapUnwrap -m 1 -f heir.pem -w 6 -out wrapped
        for _ in 1 2; do kmu aesWrapUnwrap -m 0 -f wrapped -w 6 -out heir.pem; done
        ends 1 'would be lost' kmu aesWrapUnwrap -m 0 -f wrapped -w 6 -out bob.pem"#;
    on_lasting_cluster(1, &format!("{QUORUM}\n{script}"));
}

#[test]
fn a_reference_to_a_key_that_will_end_does_not_destroy_the_keys_file() {
    on_lasting_cluster(
        1,
        r#"kmu genSymKey -t 31 -s 32 -l wrapping
        openssl pkey -in "$PROJECT/tests/keys/rsa-2048.pem" -out original.pem; cp original.pem key.pem
        printf '%s\n' 'loginHSM -u CU -s alice -p crypto12' 'importPrivateKey -f key.pem -l tls -w 6' \
            'getCaviumPrivKey -k tls -out key.pem' > migration
        sed 's/-w 6/& -sess/' migration > of_session
        ends 1 'use a token key' key_mgmt_util prod scriptfile of_session
        cmp original.pem key.pem

        ends 0 'It would write these files' key_mgmt_util prod --rehearse scriptfile migration
        cmp original.pem key.pem

        # A rehearsal still predicts the refusal for another key, and a test cluster keeps a key in DER, too.
        kmu genECCKeyPair -i 2 -l pair
        openssl pkey -in original.pem -outform DER -out original.der; cp original.der key.der
        openssl pkcs12 -export -nocerts -inkey original.pem -passout pass:secret -out archive.p12
        reference='singlecmd loginHSM -u CU -s alice -p crypto12 getCaviumPrivKey -k pair -out key.der'
        ends 1 'a private key that would be lost' key_mgmt_util prod --rehearse $reference
        ends 0 'renamed to key-old.der' hsmd exec -- sh -ec '
            cloudhsm-cli key generate-asymmetric-pair ec --curve secp256r1 --public-label public --private-label pair
            cloudhsm-cli key generate-file --encoding reference-pem --filter attr.label=pair --path key.der
            cloudhsm-cli key generate-file --encoding pem --filter attr.label=public --path archive.p12'
        cmp original.der key-old.der; [ -s archive-old.p12 ]"#,
    );
}
