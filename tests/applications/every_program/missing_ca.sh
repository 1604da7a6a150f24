# shellcheck shell=bash disable=SC1091,SC2034,SC2154
source "$PROJECT/tests/applications/every_program/password_uses.sh"
PASSWORD=password1
certificate=$CLOUDHSM_CLUSTER_DIR/customerCA.crt

# The first two logins are those of the old tools, which have their own wording.
for login in "${logins[@]:2}"; do
    mv "$certificate" elsewhere.crt
    expect 1 "partition owner certificate not exist at given path; copy the cluster's customerCA.crt to /.*/cluster/customerCA.crt" "$login"
    cp elsewhere.crt "$certificate"
    expect 0 '!partition owner' "$login"
done
