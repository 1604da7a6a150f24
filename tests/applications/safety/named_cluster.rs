//! A client that is given a cluster's directory reaches that cluster, or none.

use testutils::needs;

use super::on_lasting_cluster;

const REFUSED: &str = r#"refused() {
    local reason='another cluster or a copy is at this address'
    AT=$1 ends 3 "$reason" co 'deleteUser CU bob'
    AT=$1 ends 255 "$reason" kmu deleteKey -k 6
    AT=$1 ends 1 "$reason" cli key delete --filter attr.label=key
    AT=$1 fails p11 --delete-object --type secrkey --label key
    # No password has reached the HSMs.
    fails cloudhsm_mgmt_util $1 -c 'loginHSM CU carol wrong123'
    ends 0 'carol[[:space:]]*NO[[:space:]]*0' cloudhsm_mgmt_util prod -c listUsers
    ends 0 bob co listUsers
    works prod
}
works() {
    AT=$1 ends 0 'Owned by user 3' kmu getKeyInfo -k 6
    AT=$1 ends 0 alice co listUsers
    AT=$1 ends 0 0x0000000000000006 cli key list
    AT=$1 ends 0 'label: *key' p11 --list-objects
}
kmu genSymKey -t 31 -s 32 -l key"#;

#[test]
fn a_stopped_copy_does_not_lead_to_its_original() {
    needs!("pkcs11-tool");
    let script = "cp -a prod/. copy
        refused copy
        fails cloudhsm_mgmt_util prod copy -c listUsers
        # A member's directory may lie elsewhere, as on another host.
        cp -a copy part; rm -r part/hsm1
        refused part
        ln -s copy link
        hsmd stop prod; hsmd start copy
        works copy; works link
        ends 3 'another cluster or a copy' co listUsers";
    on_lasting_cluster(2, &format!("{REFUSED}\n{script}"));
}

#[test]
fn a_restored_backup_does_not_lead_to_its_source() {
    needs!("pkcs11-tool");
    let script = "hsmd backup prod --out backup
        hsmd cluster init twin --nodes 2 --from-backup backup $OWN_NET
        refused twin
        # The remaining member still shows which cluster is meant.
        rm -r twin/hsm0
        refused twin

        ends 0 'chose --net 127.0.' hsmd cluster init beside --from-backup backup
        fails grep -F \"$(jq -r '.servers[0].hostname' prod/cloudhsm_mgmt_util.cfg)\" beside/cloudhsm_mgmt_util.cfg";
    needs!("jq");
    on_lasting_cluster(2, &format!("{REFUSED}\n{script}"));
}

#[test]
fn other_ways_to_name_a_cluster_still_work() {
    needs!("pkcs11-tool");
    let script = r#"hsmd cluster bundle prod bundle; works bundle
        mkdir elsewhere; cp prod/*.cfg elsewhere; works elsewhere

        hsmd cluster clone prod dr $FREE_NET; hsmd start dr
        jq -s '.[0].servers += .[1].servers | .[0]' {prod,dr}/cloudhsm_mgmt_util.cfg > prod/both.cfg
        AT=prod/both.cfg ends 0 'success on server 5' co listUsers

        hsmd stop prod/hsm2
        ends 0 0x0000000000000006 cli key list
        mv prod/hsm2 apart; hsmd start apart
        works prod

        directory=$(readlink prod); directory=${directory%/}
        mv "$directory" "$directory-moved"; ln -sfn "$directory-moved" prod
        works prod
        mv "$directory-moved" "$directory"; ln -sfn "$directory" prod"#;
    needs!("jq");
    on_lasting_cluster(3, &format!("{REFUSED}\n{script}"));
}

#[test]
fn under_exec_no_library_reaches_a_lasting_cluster() {
    needs!("pkcs11-tool");
    let script = r#"kmu genSymKey -t 31 -s 32 -l key
        lasting='env CLOUDHSM_CONFIG_FILENAME=prod/cloudhsm-pkcs11.cfg CLOUDHSM_PIN=alice:crypto12'
        delete="pkcs11-tool --module $LIBRARY --login --pin alice:crypto12 --delete-object --type secrkey --label key"
        generate='OPENSSL_ENGINES=$CLOUDHSM_OPENSSL_DIR openssl genrsa -engine cloudhsm -out reference.pem 2048'
        hsmd audit prod > before
        fails hsmd exec -- $lasting $delete
        fails hsmd exec -- env -i PATH="$PATH" $lasting $delete
        ends 1 'outside `hsmd exec`' hsmd exec -- $lasting sh -c "$generate"
        hsmd audit prod | cmp - before

        hsmd exec -- sh -c "$generate"
        $lasting $delete"#;
    on_lasting_cluster(2, script);
}

#[test]
fn under_exec_no_configuration_in_java_code_reaches_a_lasting_cluster() {
    needs!("java", "jq");
    let script = r#"cat > Login.java << 'END'
import com.amazonaws.cloudhsm.jce.provider.*;
class Login {
    public static void main(String[] address) throws Exception {
        var server = CloudHsmServer.builder().withHostIP(address[0]).withPort(Integer.parseInt(address[1])).build();
        var cluster = CloudHsmCluster.builder().withClusterUniqueIdentifier("prod").withServer(server)
            .withHsmCAFilePath("prod/customerCA.crt").build();
        new CloudHsmProvider(CloudHsmProviderConfig.builder().withCluster(cluster).build());
    }
}
END
        export HSM_USER=alice HSM_PASSWORD=crypto12 CLASSPATH=$("$PROJECT/tests/applications/jar.sh" | tail -n 1):.
        address=$(jq -r '.servers[0] | "\(.hostname) \(.port)"' prod/cloudhsm_mgmt_util.cfg)
        javac Login.java
        hsmd audit prod > before
        ends 1 'outside `hsmd exec`' hsmd exec -- java Login $address
        hsmd audit prod | cmp - before
        java Login $address"#;
    on_lasting_cluster(1, script);
}
