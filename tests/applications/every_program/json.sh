# shellcheck shell=bash disable=SC2016,SC2154
configure --template client >client.cfg
hsmd cluster init --dir cluster --nodes 1 >/dev/null
cp cluster/hsm0/hsmd.json settings.json
cloudhsm-cli quorum token-sign generate --service registration --token cli.token >/dev/null
printf '{\n  "Version": "1.0",\n  "PublicKey": "",\n  "Data": [{"HsmId": "hsm", "Digest": "", "Signature": ""}]\n}\n' >authdata

# A file, and a command line that reads it as `pasted`.
table=(
    "$config" 'cloudhsm_mgmt_util pasted -c listUsers'
    "$config" 'key_mgmt_util pasted singlecmd listUsers'
    client.cfg 'cloudhsm_client pasted'
    client.cfg 'configure --client-config pasted --cmu-config "$config" -a 127.0.0.9'
    "$CLOUDHSM_CONFIG_FILENAME" 'cloudhsm-cli --config pasted user list'
    "$CLOUDHSM_CONFIG_FILENAME" 'configure-pkcs11 --config pasted -a 127.0.0.9'
    "$CLOUDHSM_CONFIG_FILENAME" 'CLOUDHSM_CONFIG_FILENAME=pasted p11 --list-slots'
    settings.json 'cp pasted cluster/hsm0/hsmd.json; hsmd cluster bundle --dir cluster --out bundle'
    cli.token 'cloudhsm_mgmt_util sign --key "$rsa" pasted'
    authdata 'cloudhsm_mgmt_util sign --key "$rsa" pasted'
)
# What is named, and the edit.
edits=(
    'a non-breaking space \(U\+00A0\)' 's/^  /\xc2\xa0\xc2\xa0/'
    'an unusual space \(U\+2003\)' 's/: /:\xe2\x80\x83/'
    'an invisible character \(U\+200B\)' '2s/$/\xe2\x80\x8b/'
    'a curly quote \(U\+201C\)' 's/"\([^"]*\)"/\xe2\x80\x9c\1\xe2\x80\x9d/g'
    'a backtick' '1i ```json'
    'a curly quote \(U\+201D\)' 's/",$/\xe2\x80\x9d,/'
)
for ((row = 0; row < ${#table[@]}; row += 2)); do
    for ((edit = 0; edit < ${#edits[@]}; edit += 2)); do
        sed "${edits[edit + 1]}" "${table[row]}" >pasted
        expect '[12]' "line [0-9]+ column [0-9]+.*: found ${edits[edit]}" "${table[row + 1]}"
    done
done

# In a string or a comment they are harmless, and are not blamed for another error.
sed '1a "note": "\xe2\x80\x9cmine\xe2\x80\x9d\xc2\xa0only", // \xe2\x80\x9cyes\xe2\x80\x9d' "$config" >pasted
expect 0 '!: found' "${table[1]}"
sed -i 's/only",/only",,/' pasted
expect 2 '!: found' "${table[1]}"
