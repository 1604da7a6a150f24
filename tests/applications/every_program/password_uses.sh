# shellcheck shell=bash disable=SC2016,SC2034,SC2154
# The command lines that set or use a password, for the tables about passwords.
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
    'officer "createUser CU u$(next_number) -env PASSWORD" y'
    'admin user create --username u$(next_number) --role crypto-user --password "$PASSWORD"'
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
