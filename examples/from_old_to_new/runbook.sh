#!/bin/sh
: "${CO_ADMIN_PASSWORD:?must be the password of CO admin}"
: "${CU_ALICE_PASSWORD:?must be the password of CU alice}"
cli_quote() { printf "'%s'" "$(printf '%s\n' "$1" | sed "s/'/'\\\\''/g")"; }
cloudhsm-cli interactive <<END
# Activate a new cluster, and create a crypto user.
# line 2: loginHSM: cluster activate logs in by itself
cluster activate --password=$(cli_quote "$CO_ADMIN_PASSWORD")
login --username admin --role admin --password=$(cli_quote "$CO_ADMIN_PASSWORD")
user create --username alice --role crypto-user --password=$(cli_quote "$CU_ALICE_PASSWORD")
user list
quit
END
