#!/usr/bin/env bash
# Ends a user's shares of one owner's keys, on a cluster and its clones. It is safe to run twice, and needs jq.
#
#     OWNER_PASSWORD=... examples/recovery/unshare.sh OWNER USER CLUSTER...
#
# Each CLUSTER is a directory or a configuration file. The names may be in any letter case. The script fails if there is
# no such CU, if a server is down, or if a share is left, as on a key that needs a quorum.
set -eo pipefail
[ $# -ge 3 ] || { echo "usage: $0 OWNER USER CLUSTER..." >&2; exit 2; }
owner=$1 user=$2 clusters=("${@:3}")
as_owner() { cloudhsm_mgmt_util "${clusters[@]}" -c "loginHSM CU $owner -env OWNER_PASSWORD" "$@"; }
shared_keys() {
    # listKeys gives all names in lower case.
    as_owner --output json -c listKeys | jq --arg owner "$owner" --arg user "$user" '
        [.keys[]? | select(.owner == ($owner | ascii_downcase) and any(.shared_with[]; . == ($user | ascii_downcase)))]
        | map(.handle) | unique[]'
}

# A misspelt name has no shares either, so an empty listing alone would prove nothing.
found=$(as_owner --output json -c listUsers | jq --arg user "$user" '
    .servers[].data.users[]? | select(.type == "CU" and (.name | ascii_downcase) == ($user | ascii_downcase)) | .id')
[ -n "$found" ] || { echo "there is no CU $user" >&2; exit 1; }

before=$(shared_keys)
for key in $before; do
    # Without (CU), a name such as 77 would be taken for an ID.
    as_owner -c "shareKey $key $user(CU) 0 -ifShared" > /dev/null || true
done
after=$(shared_keys)
before=${before//$'\n'/ } after=${after//$'\n'/ }
echo "$owner's keys that $user had: ${before:-none}, and still has: ${after:-none}"
[ -z "$after" ]
