# shellcheck shell=bash disable=SC1091,SC2016,SC2034,SC2154
source "$PROJECT/tests/applications/every_program/password_uses.sh"

for name in 'carriage return' 'line feed'; do
    [ "$name" = 'line feed' ] && PASSWORD=$'password1\n' || PASSWORD=$'password1\r'
    for line in "${creations[@]}" "${changes[@]}"; do expect '1|2' 'contains a line break' "$line"; done
    for line in "${logins[@]}"; do
        # This also resets the count of failed logins.
        expect 0 '!ends' 'officer "changePswd CU app password1" y'
        expect 1 "ends with .*$name" "$line"
    done
    expect 2 "ends with .*$name" 'key_mgmt_util "$config" singlecmd loginHSM -u CU -s app -p "$PASSWORD" findKey'
done
PASSWORD=incorrect
expect 1 '!ends' "${logins[2]}"
