# shellcheck shell=bash disable=SC2016,SC2154
create_keys
kmu getCaviumPrivKey -k 8 -out reference.pem >/dev/null
jar=$("$PROJECT/tests/applications/jar.sh")
javac -cp "$jar" -d . "$PROJECT/tests/applications/every_program/Login.java"
mkdir modules
ln -s "${LIBRARY%/*}/libcloudhsm_openssl_engine.so" modules/cloudhsm.so
export OPENSSL_ENGINES=$PWD/modules OPENSSL_MODULES=$PWD/modules PASSWORD
officer() { printf '%s\n' 'loginHSM CO admin password1' "$@" | cloudhsm_mgmt_util "$config"; }
admin() { CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:password1 cloudhsm-cli "$@"; }

# Command lines that give the user app the password in $PASSWORD.
changes=(
    'officer "changePswd CU app -env PASSWORD" y'
    'admin user change-password --username app --role crypto-user --password "$PASSWORD"'
)
# Command lines that create a user with it.
creations=(
    'officer "createUser CU u$RANDOM -env PASSWORD" y'
    'admin user create --username u$RANDOM --role crypto-user --password "$PASSWORD"'
    'hsmd exec --setup <(echo createUser CU app -env PASSWORD) -- true'
    'cloudhsm_mgmt_util record --dev 1 <(echo "#! setup createUser CU app -env PASSWORD"; echo listUsers)'
)
# Command lines that log in with it.
logins=(
    'cloudhsm_mgmt_util "$config" -c "loginHSM CU app -env PASSWORD"'
    'key_mgmt_util "$config" <<<"loginHSM -u CU -s app -env PASSWORD"'
    'CLOUDHSM_PIN=app:$PASSWORD cloudhsm-cli key list'
    'p11 --login --pin "app:$PASSWORD" --list-objects'
    'CLOUDHSM_PIN=app:$PASSWORD openssl dgst -engine cloudhsm -sign reference.pem -hex reference.pem'
    'CLOUDHSM_PIN=app:$PASSWORD openssl dgst -provider cloudhsm -provider default -sign reference.pem -hex reference.pem'
    'HSM_USER=app HSM_PASSWORD=$PASSWORD java -XX:TieredStopAtLevel=1 -cp "$jar:." Login 2>&1 | grep Exception; exit ${PIPESTATUS[0]}'
)
for name in 'carriage return' 'line feed'; do
    [ "$name" = 'line feed' ] && PASSWORD=$'password1\n' || PASSWORD=$'password1\r'
    for line in "${creations[@]}" "${changes[@]}"; do expect 0 "ends with .*$name" "$line"; done
    for line in "${logins[@]}"; do expect 0 '!ends' "$line"; done
    for line in "${logins[@]}"; do
        # This also resets the count of failed logins.
        expect 0 '!ends' 'officer "changePswd CU app password1" y'
        expect 1 "ends with .*$name" "$line"
    done
    expect 2 "ends with .*$name" 'key_mgmt_util "$config" singlecmd loginHSM -u CU -s app -p "$PASSWORD" findKey'
done
PASSWORD=incorrect
expect 1 '!ends' "${logins[2]}"
