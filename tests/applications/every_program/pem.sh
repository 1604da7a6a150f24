# shellcheck shell=bash disable=SC2016,SC2154
create_keys
new_key=(-newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes)
openssl req -x509 "${new_key[@]}" -keyout root.key -subj /CN=root -out root.crt 2>/dev/null
openssl req -x509 "${new_key[@]}" -keyout issuing.key -subj /CN=issuing -CA root.crt -CAkey root.key -out issuing.crt 2>/dev/null
hsmd cluster init --dir new --nodes 1 --csr >/dev/null
openssl x509 -req -in new/*.csr -CA issuing.crt -CAkey issuing.key -out cluster.crt 2>/dev/null
initialize() {
    rm -rf copy && cp -a new copy
    hsmd cluster initialize --dir copy --signed-cert cluster.crt --trust-anchor "$1"
}

# The clients of the test cluster read its CA from ca.crt.
ca=$CLOUDHSM_CLUSTER_DIR/customerCA.crt
sed "s|$ca|$PWD/ca.crt|; /created_in/s|: \".*\"|: \"$PWD\"|" "$config" >console.cfg
sed "s|$ca|$PWD/ca.crt|; /created_in/s|: \".*\"|: \"$PWD\"|" "$CLOUDHSM_CONFIG_FILENAME" >applications.cfg
clients=(
    'cloudhsm_mgmt_util console.cfg -c listUsers'
    'key_mgmt_util console.cfg singlecmd loginHSM -u CU -s app -p password1 findKey'
    'cloudhsm-cli --config applications.cfg user list'
    'CLOUDHSM_CONFIG_FILENAME=applications.cfg p11 --login --pin app:password1 --list-objects --type pubkey'
)
openssl pkey -in "$rsa" -pubout >public.pem
echo registration >token
import_public() { cloudhsm-cli key import pem --path "$1" --label imported --key-type-class rsa-public; }

# Filters that leave the blocks of a file intact.
intact=(
    "tr -d '\n'"
    "tr '\n' ' '"
    "tr '\n' '\r'"
    "perl -0pe 's/-\n(-|\$)/-\$1/g'"
    "sed 's/^/    /; s/$/ \r/'"
    "sed G"
    "sed 's/-----/\xe2\x80\x94\xe2\x80\x93/g; s/ /\xc2\xa0/g'"
    "sed 's/^-----BEGIN/subject=CN = some name&/'"
    "sed '1i Paste the -----BEGIN CERTIFICATE----- block below.'"
    "iconv -t utf-16"
    "cat - <(sed 's/^/# /' root.crt)"
    "cat <(printf '%s\n' '-----BEGIN X509 CRL-----' 'not Base64') -"
)
for filter in "${intact[@]}"; do
    saved() { cat "$@" | eval "$filter"; }
    saved issuing.crt root.crt >chain.crt
    expect 0 '!warning' "initialize chain.crt # $filter"
    saved "$ca" >ca.crt
    # pkcs11-tool has warnings of its own, about attributes.
    for client in "${clients[@]}"; do expect 0 '!ca\.crt' "$client # $filter"; done
    saved root.crt "$rsa" >key.pem
    expect 0 '!warning' "kmu importPrivateKey -f key.pem -l imported -w 6 # $filter"
    expect 0 '!warning' "cloudhsm_mgmt_util sign --key key.pem token # $filter"
    saved root.crt public.pem >key.pem
    expect 0 '!warning' "import_public key.pem # $filter"
done

# What is reported, and a filter that damages the root.
damaged=(
    'line [0-9]+: the CERTIFICATE block has no END line' "sed '\$d'"
    'line [0-9]+: the CERTIFICATE block has no BEGIN line' 'sed 1d'
    'line [0-9]+: the CERTIFICATE block is damaged' "sed '2s/./!/'"
    'line [0-9]+: the CERTIFICATE block is damaged' "sed 's/^/> /'"
)
for ((row = 0; row < ${#damaged[@]}; row += 2)); do
    eval "${damaged[row + 1]}" <root.crt >damaged.crt
    cat issuing.crt damaged.crt >chain.crt
    expect 1 "chain.crt: .*${damaged[row]}" 'initialize chain.crt'
    cat "$ca" damaged.crt >ca.crt
    for client in "${clients[@]}"; do expect '[0-9]+' "ca.crt: .*${damaged[row]}" "$client"; done
done

openssl x509 -in root.crt -addtrust serverAuth | cat issuing.crt - >chain.crt
expect 0 '' 'initialize chain.crt'

cat "$rsa" root.key >two.pem
expect 0 'two.pem: warning: 2 keys' 'kmu importPrivateKey -f two.pem -l imported -w 6'
expect 0 'two.pem: warning: 2 keys' 'cloudhsm_mgmt_util sign --key two.pem token'
cat public.pem public.pem >two.pem
expect 0 'two.pem: warning: 2 keys' 'import_public two.pem'
