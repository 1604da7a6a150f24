# shellcheck shell=bash
# Starts the cluster in ./prod, creates its users, and defines the clients. $AT names another directory for a client.

AT=prod

# console TYPE NAME COMMAND...
console() {
    local password=crypto12 commands=() command
    [ "$1" = CU ] || password=officer123
    for command in "${@:3}"; do commands+=(-c "$command"); done
    cloudhsm_mgmt_util "$AT" --yes -c "loginHSM $1 $2 $password" "${commands[@]}" </dev/null
}

co() { console CO admin "$@"; }
cu() { console CU alice "$@"; }
kmu() { key_mgmt_util "$AT" singlecmd loginHSM -u CU -s alice -p crypto12 "$@"; }

admin() {
    CLOUDHSM_ROLE=admin CLOUDHSM_PIN=admin:officer123 DESTINATION_CLOUDHSM_ROLE=admin \
        DESTINATION_CLOUDHSM_PIN=admin:officer123 cloudhsm-cli --config "$AT" "$@"
}

cli() {
    CLOUDHSM_ROLE=crypto-user CLOUDHSM_PIN=alice:crypto12 DESTINATION_CLOUDHSM_ROLE=crypto-user \
        DESTINATION_CLOUDHSM_PIN=alice:crypto12 cloudhsm-cli --config "$AT" "$@"
}

p11() {
    CLOUDHSM_CONFIG_FILENAME=$AT/cloudhsm-pkcs11.cfg pkcs11-tool --module "$LIBRARY" --login --pin alice:crypto12 "$@"
}

# ends CODE PATTERN COMMAND...: expects an exit code, and a pattern in the output, which stays in ./output.
ends() {
    local code=0
    "${@:3}" >output 2>&1 || code=$?
    if [ $code -ne "$1" ] || ! grep --quiet -- "$2" output; then
        echo "exit code $code, or no $2:" >&2
        cat output >&2
        return 1
    fi
}

stop_all() {
    for cluster in */; do hsmd stop "$cluster" >/dev/null 2>&1 || :; done
}

trap stop_all EXIT
hsmd start prod >/dev/null
co 'createUser CU alice crypto12' 'createUser CU bob crypto12' 'createUser CU carol crypto12' >/dev/null
