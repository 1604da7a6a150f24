#!/bin/sh
# A script as it is written for AWS's tools: it knows its cluster's address, handles and user IDs, and nothing of hsmd.
# It shares the key for invoices with the reporting service, and copies a new key to the standby cluster.
set -eu

sudo service cloudhsm-client stop
sudo /opt/cloudhsm/bin/configure --cmu 10.0.2.9
sudo service cloudhsm-client start

/opt/cloudhsm/bin/cloudhsm_mgmt_util /opt/cloudhsm/etc/cloudhsm_mgmt_util.cfg <<END
loginHSM CU billing billing123
shareKey 262177 9 1
y
quit
END

created=$(/opt/cloudhsm/bin/key_mgmt_util singlecmd loginHSM -u CU -s billing -p billing123 genSymKey -t 31 -s 32 -l refunds)
handle=$(echo "$created" | sed -n 's/.*Key Handle: //p')

# Server 0 belongs to this cluster, and server 1 to the standby.
/opt/cloudhsm/bin/cloudhsm_mgmt_util /opt/cloudhsm/etc/clustersync.cfg <<END
loginHSM CU billing billing123
server 0
syncKey $handle 1
exit
quit
END
