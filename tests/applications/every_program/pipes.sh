# shellcheck shell=bash disable=SC2016,SC2034,SC2154
create_keys
head -c 32 /dev/urandom >secret
head -c 200000 /dev/urandom >data
echo registration >token
kmu sign -f data -k 8 -m 17 -out signature >/dev/null
kmu wrapKey -k 8 -w 6 -out wrapped >/dev/null
kmu exportPubKey -k 7 -out public.pem >/dev/null
cloudhsm-cli quorum token-sign generate --service registration --token cli.token >/dev/null
sign() { cloudhsm_mgmt_util sign --out "signed$(next_number)" "$@"; }
verify=(--key-filter key-reference=0x7 --hash-function sha256)
cloudhsm-cli crypto sign ecdsa --key-filter key-reference=0x8 --hash-function sha256 --data-path data |
    jq -r .data.signature | base64 -d >cli.signature

# A file, and a command line that reads it as $1.
table=(
    secret 'kmu imSymKey -f $1 -t 31 -l imported -w 6'
    secret 'kmu aesWrapUnwrap -w 6 -f $1 -m 1 -out out'
    "$rsa" 'kmu importPrivateKey -f $1 -l imported -w 6'
    public.pem 'kmu importPubKey -f $1 -l imported'
    wrapped 'kmu unWrapKey -f $1 -w 6'
    data 'kmu verify -f $1 -s signature -k 7 -m 17'
    signature 'kmu verify -f data -s $1 -k 7 -m 17'
    data 'cloudhsm-cli crypto verify ecdsa "${verify[@]}" --data-path $1 --signature-path cli.signature'
    cli.signature 'cloudhsm-cli crypto verify ecdsa "${verify[@]}" --data-path data --signature-path $1'
    public.pem 'cloudhsm-cli key import pem --path $1 --label imported --key-type-class ec-public'
    "$rsa" 'sign --key $1 token'
    token 'sign --key "$rsa" $1'
    cli.token 'sign --key "$rsa" $1'
)
mkfifo named
for ((row = 0; row < ${#table[@]}; row += 2)); do
    file=${table[row]}
    eval "reads() { ${table[row + 1]}; }"
    expect 0 '' "reads <(cat $file) # ${table[row + 1]}"
    expect 0 '' "cat $file | reads /dev/stdin # ${table[row + 1]}"
    cat "$file" >named &
    expect 0 '' "reads named # ${table[row + 1]}"
done

expect 1 'larger than [0-9]+ bytes' 'kmu importPrivateKey -f <(yes) -l endless -w 6'

# A command line that runs the script on its standard input, and a command that names that pipe.
login='loginHSM -u CU -s app -p password1'
table=(
    'key_mgmt_util "$config"' "$login"$'\nsign -f /dev/stdin -k 8 -m 17 -out out'
    'key_mgmt_util "$config"' "$login"$'\nimSymKey -f /dev/fd/0 -t 31 -l imported -w 6'
    'cloudhsm_mgmt_util "$config"' $'loginHSM CO admin password1\napproveToken /dev/stdin'
    'cloudhsm_mgmt_util "$config" -f /dev/stdin' $'loginHSM CO admin password1\napproveToken /dev/stdin'
    'cloudhsm_mgmt_util record --dev 1 -' $'#! setup createUser CU app password1\nloginHSM CO admin password1\napproveToken /dev/stdin'
    'cloudhsm-cli interactive' $'login --username app --role crypto-user --password password1\nkey import pem --path /dev/stdin --label x --key-type-class ec-public'
)
for ((row = 0; row < ${#table[@]}; row += 2)); do
    expect '[01]' 'this pipe carries the commands' "echo '${table[row + 1]}' | ${table[row]}"
done
