//! A command that acts on one key acts on the key that was meant.

use super::on_lasting_cluster;

#[test]
fn an_empty_value_selects_no_key() {
    on_lasting_cluster(
        2,
        "cli key generate-symmetric aes --label key --key-length-bytes 32
        for filter in attr.id= attr.id=0x attr.label= 'attr.label=key attr.id='; do
            ends 1 'has no value' cli key delete --filter $filter
            ends 1 'has no value' cli key share --filter $filter --username bob --role crypto-user
            ends 1 'has no value' cli key set-attribute --filter $filter --name label --value other
        done
        for handle in '' 0x; do
            fails kmu deleteKey -k $handle
            fails cu \"setAttribute $handle 3 other\"
        done
        ends 0 '\"label\": \"key\"' cli key list --filter attr.id=
        cli key delete --filter attr.label=key",
    );
}

#[test]
fn a_handle_that_means_two_keys_changes_neither() {
    on_lasting_cluster(
        2,
        r#"hsmd stop prod; cp prod/hsm0/hsm.redb older; hsmd start prod
        kmu genSymKey -t 31 -s 32 -l first
        hsmd stop prod; cp older prod/hsm0/hsm.redb; hsmd start prod/hsm0
        kmu genSymKey -t 31 -s 32 -l second || :
        hsmd start prod/hsm1

        reason='different keys on different HSMs'
        ends 1 "$reason" cu 'shareKey 6 bob 1'
        ends 1 "$reason" cu 'setAttribute 6 3 third'
        ends 1 "$reason" cloudhsm_mgmt_util prod --yes --on-refusal ignore -c 'loginHSM CU alice crypto12' -c 'shareKey 6 4 1'
        ends 1 'To choose one key' kmu deleteKey -k 6
        ends 1 'matched 2 keys' cli key delete --filter key-reference=6
        cli key list --verbose > keys
        grep first keys; grep second keys; fails grep 'bob\|third' keys

        cu 'server 1' 'setAttribute 6 3 chosen'
        cli key delete --filter attr.label=chosen
        ends 0 second cli key list

        # The copies of one key may differ.
        handle=$(kmu genSymKey -t 31 -s 32 -l one | sed -n 's/.*Key Handle: //p')
        cu 'server 1' "setAttribute $handle 3 other" exit "shareKey $handle bob 1"
        kmu deleteKey -k $handle"#,
    );
}
