# shellcheck shell=bash disable=SC2016,SC2154
create_keys
printf '%s\n' 'createUser CU app password1' 'loginHSM CU app password1' 'genSymKey -t 31 -s 32 -l aes' 'genSymKey -t 31 -s 32 -l other' >setup
key_mgmt_util --dev 1 --dev-dir kept --setup setup </dev/null
dev() { printf '%s\n' "${@:2}" | "$1" --dev 2 --setup ../setup; }

# Whether the new content is secret, and a command line that writes key.pem.
table=(
    no 'dev cloudhsm_mgmt_util "loginHSM CO admin password1" "findAllKeys 3 0 key.pem"'
    yes 'dev key_mgmt_util "loginHSM -u CU -s app -p password1" "exSymKey -k 7 -w 6 -out key.pem"'
    yes 'key_mgmt_util --dev-dir ../kept singlecmd loginHSM -u CU -s app -p password1 exSymKey -k 7 -w 6 -out key.pem'
    no 'cmu "getAttribute 6 512 key.pem"'
    no 'kmu exportPubKey -k 7 -out key.pem'
    yes 'kmu exportPrivateKey -k 8 -w 6 -out key.pem'
    no 'cloudhsm-cli key generate-file --encoding pem --path key.pem --filter key-reference=0x7'
)
for ((row = 0; row < ${#table[@]}; row += 2)); do
    line=${table[row + 1]}
    mkdir "$row" && cd "$row" || exit
    : >key.pem
    expect 0 '!renamed' "$line"
    install -m 600 "$rsa" key.pem
    touch -d yesterday key.pem
    expect 0 '^key.pem: .* renamed to key-old.pem$' "$line"
    cmp "$rsa" key-old.pem
    [ "$(stat -c %a key-old.pem)" = 600 ]
    fails cmp -s "$rsa" key.pem
    echo notes >key.pem
    touch -d yesterday key.pem
    if [ "${table[row]}" = yes ]; then
        expect 0 'renamed to key-old2.pem$' "$line"
        [ "$(<key-old2.pem)" = notes ]
    else
        expect 0 '!renamed' "$line"
        [ "$(echo *)" = 'key-old.pem key.pem' ]
    fi
    fails grep -q notes key.pem
    cmp "$rsa" key-old.pem
    cd ..
done

# What was written after the cluster started is not kept: a test's exports leave no plaintext copies.
mkdir new && cd new || exit
line='kmu exSymKey -k 9 -w 6 -out data.key'
expect 0 '!renamed' "$line; $line"
cp "$rsa" data.key
expect 0 '!renamed' "$line"
expect 0 '!renamed' "dev key_mgmt_util 'loginHSM -u CU -s app -p password1' 'exSymKey -k '{7,7}' -w 6 -out dev.key'"
[ "$(echo *)" = 'data.key dev.key' ]
# A file as old as the cluster is kept, and so is one whose time cannot be true.
echo notes >data.key
touch -r "$CLOUDHSM_CLUSTER_DIR/.." data.key
expect 0 'renamed to data-old.key$' "$line"
echo notes >data.key
touch -d tomorrow data.key
expect 0 'renamed to data-old2.key$' "$line"
# Keeping a file does not make it new.
expect 0 'renamed to data-old-old.key$' 'kmu exSymKey -k 9 -w 6 -out data-old.key'

# Equal bytes need no copy, and do not make the file new either.
mkdir ../equal && cd ../equal || exit
export_keys() { { echo 'loginHSM -u CU -s app -p password1'; printf 'exSymKey -k %s -w 6 -out same.key\n' "$@"; } | key_mgmt_util --dev-dir ../kept; }
key_mgmt_util --dev-dir ../kept singlecmd loginHSM -u CU -s app -p password1 genSymKey -t 31 -s 32 -l third >../third
export_keys 7
cp same.key ../first.key
chmod 644 same.key
chmod 555 .
expect 0 '!renamed' 'export_keys 7'
chmod 755 .
[ "$(stat -c '%n %a' -- *)" = 'same.key 600' ]
expect 0 'renamed to same-old.key$' "export_keys 7 $(sed -n 's/.*Key Handle: //p' ../third)"
cmp same-old.key ../first.key

# On any other cluster, another private key is neither replaced nor copied.
cp "$rsa" key.pem
touch -d yesterday key.pem
expect 1 'a private key that would be lost' 'unset CLOUDHSM_CLUSTER_DIR; kmu exSymKey -k 9 -w 6 -out key.pem'
cmp "$rsa" key.pem
