#!/bin/bash
# Deletes all keys with a label: delete_by_label.sh LABEL. CLOUDHSM_ROLE and CLOUDHSM_PIN say whose.
set -euo pipefail
token=0 references=
while [ -n "$token" ]; do
    page=$(cloudhsm-cli key list --filter "attr.label=$1" --starting-token "$token")
    references+=" $(jq -r '.data.matched_keys[]."key-reference"' <<<"$page")"
    token=$(jq -r '.data.next_token // empty' <<<"$page")
done
if [ -z "${references// /}" ]; then
    echo "no key has the label $1" >&2
    exit 1
fi
for reference in $references; do
    cloudhsm-cli key delete --filter "key-reference=$reference" | jq -r --arg reference "$reference" '"\($reference): \(.data.message)"'
done
