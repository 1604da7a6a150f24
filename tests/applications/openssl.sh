# shellcheck shell=bash
# Functions for the tests in openssl.rs, which run under `hsmd exec`. INTERFACE is engine or provider.

mkdir modules
ln -s "${LIBRARY%/*}/libcloudhsm_openssl_engine.so" modules/cloudhsm.so
export OPENSSL_ENGINES=$PWD/modules OPENSSL_MODULES=$PWD/modules
echo "an order" >data

# hsm COMMAND ARGUMENT...: runs openssl with the engine or the provider.
hsm() {
    case $INTERFACE in
        engine) openssl "$1" -engine cloudhsm "${@:2}" ;;
        provider) openssl "$1" -provider cloudhsm -provider default "${@:2}" ;;
    esac
}

# Makes every program load the provider.
activate_provider() {
    printf '%s\n' 'openssl_conf = init' '[init]' 'providers = providers' '[providers]' 'default = active' \
        'cloudhsm = active' '[active]' 'activate = 1' >openssl.cnf
    export OPENSSL_CONF=$PWD/openssl.cnf
}

keys() { key_mgmt_util "$CLOUDHSM_CONSOLE_CONFIG" singlecmd loginHSM -u CU -s app -p password1 "$@"; }

# reference LABEL: writes LABEL.pem
reference() {
    cloudhsm-cli key generate-file --encoding reference-pem --path "$1.pem" --filter "attr.label=$1" attr.class=private-key
}

# import_key FILE LABEL: imports a private key, and writes its public key to LABEL.pub and a reference to LABEL.pem.
import_key() {
    [ -e wrapping-key ] || keys genSymKey -t 31 -s 32 -l wrapping | sed -n 's/.*Key Handle: //p' >wrapping-key
    keys importPrivateKey -f "$1" -l "$2" -w "$(cat wrapping-key)"
    openssl pkey -in "$1" -pubout -out "$2.pub"
    reference "$2"
}

# new_key rsa|CURVE: imports a key with that label. The key itself stays in LABEL.key.
new_key() {
    case $1 in
        rsa) openssl pkey -in "$PROJECT/tests/keys/rsa-2048.pem" -out "$1.key" ;;
        *) openssl genpkey -algorithm EC -pkeyopt "ec_paramgen_curve:$1" -out "$1.key" ;;
    esac
    import_key "$1.key" "$1"
}

# signs FILE LABEL OPTION...: signs with the key in FILE, and verifies with LABEL.pub in software.
signs() {
    rm -f signature
    hsm dgst -sign "$1" -out signature "${@:3}" data && openssl dgst -verify "$2.pub" -signature signature "${@:3}" data
}

# serves LABEL OPTION...: serves one TLS connection with the key in LABEL.pem, and connects to it.
serves() {
    rm -f log socket
    hsm req -new -x509 -key "$1.pem" -subj /CN=web -out crt
    hsm s_server -www -naccept 1 -unix socket -key "$1.pem" -cert crt "${@:2}" >log &
    until grep -s ACCEPT log; do sleep 0.1 && kill -0 $! || return; done
    echo 'GET /' | openssl s_client -quiet -unix socket -CAfile crt -verify_return_error >page || :
    grep '200 ok' page
    wait $!
}

# fails_with PATTERN COMMAND...
fails_with() {
    if "${@:2}" >output 2>&1 || ! grep -- "$1" output; then
        cat output >&2
        return 1
    fi
}
