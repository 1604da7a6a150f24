# shellcheck shell=bash disable=SC1091,SC2016,SC2034,SC2154
source "$PROJECT/tests/applications/every_program/password_uses.sh"

# The other sources of a password for a login: a file and a prompt.
logins+=(
    'printf "%s\n" "loginHSM CU app -hpswd" "$PASSWORD" | cloudhsm_mgmt_util "$config"'
    'cloudhsm_mgmt_util "$config" -c "loginHSM CU app -file password"'
    'printf "%s\n" "loginHSM -u CU -s app -hpswd" "$PASSWORD" | key_mgmt_util "$config"'
    'printf "%s\n" "login --username app --role crypto-user" "$PASSWORD" | env -u CLOUDHSM_PIN cloudhsm-cli interactive'
)

# expect_notes CODE LINE: runs a command line, which must name each end of the password once.
expect_notes() {
    expect "$1" '' "($2) 2>&1 | tee printed"
    local ends
    ends=$(grep -Eo '(begins|ends) with whitespace, which is part of the' printed | cut -d ' ' -f 1 | xargs) || true
    [ "$ends" = 'begins ends' ] && return
    printf '%s\nexpected one note for each end, but got:\n%s\n' "$2" "$(cat printed)" >&2
    exit 1
}

PASSWORD=$'\tpassword1 '
echo "$PASSWORD" >password
for line in "${creations[@]}" "${changes[@]}"; do expect_notes 0 "$line"; done
for line in "${logins[@]}"; do expect 0 '!whitespace' "$line"; done
for line in "${logins[@]}"; do
    # This also resets the count of failed logins.
    expect 0 '!whitespace' 'officer "changePswd CU app password1" y'
    expect_notes 1 "$line"
done

# A space within a password is no mistake.
PASSWORD='two words99'
expect 0 '!whitespace' "${changes[0]}"
