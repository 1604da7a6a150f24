#!/bin/sh
# A script as it is written for AWS's tools. It creates a user for reports, and shares a new key with that user.
set -eu

/opt/cloudhsm/bin/cloudhsm_mgmt_util /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg <<END
loginHSM CO admin co12345
createUser CU reports reports123
y
quit
END

/opt/cloudhsm/bin/key_mgmt_util singlecmd loginHSM -u CU -s billing -p billing123 genSymKey -t 31 -s 32 -l refunds -u 4
