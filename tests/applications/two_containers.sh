#!/usr/bin/env bash
# Runs in a network namespace of its own, and creates a second one for the client.
trap 'kill $(jobs -p)' EXIT
unshare --net sleep 120 &
peer=$!
until [ "$(readlink /proc/$peer/ns/net)" != "$(readlink /proc/$$/ns/net)" ]; do sleep 0.05; done
client() { nsenter --target "$peer" --net "$@"; }
ip link add server type veth peer name client netns "$peer"
ip address add 192.0.2.1/24 dev server
ip link set lo up
ip link set server up
client ip address add 192.0.2.2/24 dev client
client ip link set client up

hsmd cluster init --dir cluster --host 192.0.2.1
hsmd cluster bundle --dir cluster --out bundle
hsmd run cluster &
hsmd wait cluster

mv bundle mounted
test -z "$(grep -rl -e 'PRIVATE KEY' -e "$PWD" mounted)$(find mounted -type f ! -perm 644)"
export CLOUDHSM_CONFIG_FILENAME=mounted/cloudhsm-pkcs11.cfg CLOUDHSM_ROLE=crypto-user CLOUDHSM_PIN=app:password1
client cloudhsm-cli --config mounted/cloudhsm-cli.cfg cluster activate --password password1
client cloudhsm_mgmt_util mounted/cloudhsm_mgmt_util.cfg -y -c 'loginHSM CO admin password1' -c 'createUser CU app password1'
client key_mgmt_util mounted/cloudhsm_client.cfg singlecmd loginHSM -u CU -s app -p password1 genSymKey -t 31 -s 32 -l k
client cloudhsm-cli key list --verbose
hsmd fault --dir cluster server 0 is down
client pkcs11-tool --module "$LIBRARY" --login --pin "$CLOUDHSM_PIN" --list-objects | grep 'label: *k'
