# shellcheck shell=bash disable=SC1091,SC2016,SC2034,SC2154
source "$PROJECT/tests/applications/every_program/password_uses.sh"

# The libraries' logins are the last four. Five refused logins would lock the user out.
PASSWORD=
for line in "${logins[@]: -4}"; do
    for _ in 1 2 3 4 5; do expect 1 'The password is empty' "$line"; done
done
PASSWORD=password1
for line in "${logins[@]: -4}"; do expect 0 '!empty' "$line"; done

# A wrong password still counts.
PASSWORD=incorrect
for _ in 1 2 3 4 5; do expect 1 CKR_PIN_INCORRECT 'p11 --login --pin "app:$PASSWORD" --list-objects'; done
expect 1 CKR_PIN_LOCKED 'p11 --login --pin app:password1 --list-objects'
