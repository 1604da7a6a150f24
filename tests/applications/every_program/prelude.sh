# shellcheck shell=bash
# Functions for the tables, which run under `hsmd exec` in an empty directory.

config=$CLOUDHSM_CONSOLE_CONFIG
rsa=$PWD/rsa.pem
openssl pkey -in "$PROJECT/tests/keys/rsa-2048.pem" -out "$rsa"

# cmu LINE...: runs the lines in the console, as the crypto user.
cmu() { printf '%s\n' 'loginHSM CU app password1' "$@" | cloudhsm_mgmt_util "$config"; }
kmu() { key_mgmt_util "$config" singlecmd loginHSM -u CU -s app -p password1 "$@"; }
p11() { pkcs11-tool --module "$LIBRARY" "$@"; }

# Prints 1, then 2, and so on. The count is in a file, because the callers are subshells.
next_number() { echo >>numbers && wc -l <numbers; }

# Creates the AES keys 6 and 9, and the EC key pair 7 and 8.
create_keys() {
    kmu genSymKey -t 31 -s 32 -l aes >/dev/null
    kmu genECCKeyPair -i 2 -l ec >/dev/null
    kmu genSymKey -t 31 -s 32 -l other >/dev/null
}

# expect CODE PATTERN LINE: runs a command line, and fails unless its exit code matches CODE, and a line of its output or
# errors matches PATTERN. With a leading !, none may.
expect() {
    local code=0 printed found='' wanted=''
    printed=$(eval "$3" 2>&1) || code=$?
    grep -Eq -- "${2#!}" <<<"$printed" && found=yes
    [[ $2 == '!'* ]] || wanted=yes
    [[ $code =~ ^($1)$ && $found == "$wanted" ]] && return
    printf '%s\nexpected %s and "%s", but got %s and:\n%s\n' "$3" "$1" "$2" "$code" "$printed" >&2
    exit 1
}
