//! A new password is the intended one, and a misplaced one stays secret.

use super::on_lasting_cluster;

#[test]
fn a_new_password_that_is_a_slip_is_refused() {
    on_lasting_cluster(
        1,
        r#"create() { admin user create --username dave --role crypto-user "$@"; }
        for slip in '$ADMIN_PASSWORD' '${admin_pw}' -env=ADMIN_PW; do
            ends 1 'looks like a variable' co "createUser CU dave $slip"
            ends 1 'looks like a variable' co "changePswd CO admin $slip"
            ends 1 'looks like a variable' create --password="$slip"
            ends 1 'looks like a variable' cloudhsm_mgmt_util --syntax-check --yes -c "createUser CU dave $slip"
        done
        NEW=$'secret12\r' ends 1 'line break' co 'createUser CU dave -env NEW'
        NEW=$'\xef\xbb\xbfsecret12' ends 1 'byte order mark' co 'createUser CU dave -env NEW'
        ends 1 'line break' create --password $'secret12\n'
        ends 1 'ends with blanks' co 'createUser CU dave -hpswd' 'secret12 ' 'secret12 '
        printf 'secret12 \nsecret12 \n' > lines; ends 1 'ends with blanks' create < lines
        for blank in ' ' '\t'; do
            printf "secret12$blank\r\n" > saved
            ends 1 'ends with blanks' co 'createUser CU dave -file saved'
            ends 1 'ends with blanks' co 'changePswd CO admin -fd 3' 3< saved
        done
        printf '# for dave\nsecret12\n' > saved
        ends 1 'has several lines' co 'createUser CU dave -file saved'
        ends 1 'looks like a comment' co 'changePswd CO admin -fd 3' 3< saved
        fails grep dave <(co listUsers)

        # These set the password that they show, with which the user can then log in.
        NEW='$ADMIN_PW' co 'createUser CU u1 -env NEW'
        co 'createUser CU u2 -hpswd' '$ADMIN_PW' '$ADMIN_PW' 'createUser CU u3 $ecret123  '
        printf '\xef\xbb\xbfsecret12\r\n' > file; co 'createUser CU u4 -file file'
        echo '#secret12' > hash; co 'createUser CU u5 -file hash' 'loginHSM CU u5 #secret12'
        NEW='# for dave' co 'createUser CU u6 -env NEW' 'loginHSM CU u6 -file saved'
        co 'loginHSM CU u1 $ADMIN_PW' 'loginHSM CU u2 $ADMIN_PW' 'loginHSM CU u3 $ecret123' 'loginHSM CU u4 secret12'"#,
    );
}

#[test]
fn each_run_of_a_shell_loop_gets_its_own_line_of_a_descriptor() {
    on_lasting_cluster(
        1,
        r#"printf 'first123\r\nsecond123\r\nthird123\r\nfourth123\r\nfifth123\r\nsixth123\r\nseventh1\r\neighth12\r\n' > passwords
        echo 'createUser CU u4 -fd 3' > file
        {
            co 'createUser CU u1 -fd 3'
            fails co xyzzy '# createUser CU old -fd 3' 'createUser CU u2 -fd 3' quit 'createUser CU never -fd 3'
            co 'createUser CU u3 -fd 3'
            hsmd stop prod; fails cloudhsm_mgmt_util prod -c listUsers -f file; hsmd start prod
            co 'createUser CU u5 -fd 3'
            fails cloudhsm_mgmt_util prod -c 'createUser CU u6 -fd 3' -f absent
            fails cloudhsm_mgmt_util absent -f file
            co 'createUser CU u8 -fd 3'
        } 3< passwords
        co 'loginHSM CU u1 first123' 'loginHSM CU u3 third123' 'loginHSM CU u5 fifth123' 'loginHSM CU u8 eighth12'"#,
    );
}

#[test]
fn a_password_in_the_wrong_place_is_printed_nowhere() {
    on_lasting_cluster(
        1,
        r#"hidden() { fails "$@" > output 2>&1; fails grep s3cret output; }
        hidden cloudhsm_mgmt_util prod -c 'loginHSM CO admin -env s3cretPw'
        hidden cloudhsm_mgmt_util prod --output json -c 'loginHSM CO admin -env s3cretPw'
        echo 'loginHSM -u CU -s alice -env s3cretPw' > script; hidden key_mgmt_util prod scriptfile script
        ends 1 'variable UNSET_NAME is' cloudhsm_mgmt_util prod -c 'loginHSM CO admin -env UNSET_NAME'
        lower=officer123 ends 0 'env lower' cloudhsm_mgmt_util prod -c 'loginHSM CO admin -env lower'

        for line in 'loginHSM CO admin -env s3cretPw' 'lognHSM CO admin s3cretPw' 'loginHSM s3cretPw' s3cretPw; do
            printf 'listUsers\n%s\n' "$line" > script
            hidden cloudhsm_mgmt_util record --config prod --accept-failures script
        done
        printf '# loginHSM CO admin s3cretPw\nlistUsers\n' > script
        ends 0 '^# loginHSM CO admin \*\*' cloudhsm_mgmt_util record --config prod script"#,
    );
}

#[test]
fn a_pin_in_the_place_of_a_name_is_neither_shown_nor_sent() {
    on_lasting_cluster(
        1,
        r#"export CLOUDHSM_COMMAND_LOG=$PWD/commands
        refused() { ends "$1" 'has no colon' "${@:2}"; fails grep s3cret output; }
        pin=alice:s3cretPw
        for line in "loginHSM CU $pin -hpswd" "loginHSM CU $pin" "createUser CU $pin crypto12" "deleteUser CU $pin" \
            "changePswd CU $pin -env PW" "closeSessions CU $pin" "shareKey 6 $pin 1" "findAllKeys $pin 0"; do
            refused 1 co "$line"
            refused 1 cloudhsm_mgmt_util prod <<< "$line"
            refused 1 cloudhsm_mgmt_util prod --output json <<< "$line"
        done
        for line in "loginHSM -u CU -s $pin -p crypto12" "getLoginFailureCount -u CU -s $pin"; do
            key_mgmt_util prod <<< "$line" > output 2>&1 || :
            grep 'has no colon' output; fails grep s3cret output
        done
        for line in "login --username $pin --role admin" "user delete --username=$pin --role admin"; do
            refused 2 admin $line
            refused 1 cloudhsm-cli --config prod interactive <<< "$line"
        done
        hsmd audit prod > log
        fails grep s3cret log commands

        # Elsewhere, a colon is an ordinary character.
        kmu genSymKey -t 31 -s 32 -l a:b
        ends 0 'setAttribute 6 3 c:d' cu 'setAttribute 6 3 c:d'"#,
    );
}
