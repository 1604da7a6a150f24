//! A CO's `syncHSM` copies stored certificates, and only forwards.
//!
//! Servers 0 and 1 are a cluster, and servers 2 and 3 its clone. They do not replicate.

use std::collections::{BTreeMap, BTreeSet};

use protocol::Operation;
use protocol::stored_certificate::{
    CertificateId, ListCertificates, MAX_CERTIFICATES, ReadCertificate, RemoveCertificate, StoreCertificate,
    StoredCertificate,
};
use testutils::bulk_keys::send_as;
use testutils::family::Family;
use testutils::random::{SeededRandom, seed};

use super::direction::steps;

const EAST: usize = 0;
const WEST: usize = 1;
const NIGHT: &str = "server 0\nsyncHSM all -delete\nexit\ncompareHSM";

/// Sends alice's request to both members of a cluster, and returns the reply of the second.
fn send<O: Operation + Clone>(family: &Family, cluster: usize, operation: O) -> Option<O::Reply> {
    let config = family.clusters[cluster].config();
    send_as(&config, 0, ("alice", "crypto123"), operation.clone());
    send_as(&config, 1, ("alice", "crypto123"), operation)
}

fn store(family: &Family, cluster: usize, id: u8, label: &str) -> bool {
    store_version(family, cluster, id, (label, ""), 1)
}

/// Stores a certificate with a label and a key's ID, whose DER is the one byte `value`.
fn store_version(family: &Family, cluster: usize, id: u8, (label, key_id): (&str, &str), value: u8) -> bool {
    let certificate = StoredCertificate {
        label: label.to_owned(),
        id: key_id.into(),
        value: vec![value],
        ..StoredCertificate::default()
    };
    send(
        family,
        cluster,
        StoreCertificate { id: CertificateId([id; 16]), certificate: Box::new(certificate) },
    )
    .is_some()
}

fn remove(family: &Family, cluster: usize, id: u8) -> bool {
    send(family, cluster, RemoveCertificate { id: CertificateId([id; 16]) }).is_some()
}

fn stored(family: &Family, cluster: usize) -> BTreeMap<u8, String> {
    let ids = send(family, cluster, ListCertificates).unwrap().into_iter();
    ids.map(|id| (id.0[0], send(family, cluster, ReadCertificate { id }).unwrap().label)).collect()
}

fn labels(family: &Family, cluster: usize) -> Vec<String> {
    stored(family, cluster).into_values().collect()
}

#[test]
fn the_nightly_job_repeats_a_new_certificate_its_change_and_its_removal() {
    let family = Family::start();
    for label in ["first", "renamed"] {
        store(&family, EAST, 1, label);
        let night = family.play(NIGHT).with_code(0);
        assert!(night.stdout.contains("1 certificate copied"), "{}", night.stdout);
        assert_eq!(night.stderr.contains("0 to add, 1 to replace"), label == "renamed", "{}", night.stderr);
        assert_eq!(labels(&family, WEST), [label]);
    }

    remove(&family, EAST, 1);
    let plain = family.play("server 0\nsyncHSM all").with_code(0).stdout;
    assert!(plain.contains("not copied: Certificate \"renamed\": deleted on the source"), "{plain}");
    assert_eq!(labels(&family, WEST), ["renamed"]);
    let hint = steps(&family.play("compareHSM 0").with_code(4).stderr, "To repeat the deletion");
    family.play(&hint).with_code(0);
    assert!(labels(&family, WEST).is_empty());
    assert_eq!(family.play(NIGHT).with_code(0).stderr, "");
}

#[test]
fn only_a_cos_copy_of_all_keys_has_the_certificates_and_so_has_the_plan_of_compare_hsm() {
    let family = Family::start();
    store(&family, EAST, 1, "signer");
    family.play("server 0\nsyncHSM all users\nsyncHSM all alice").with_code(0);
    family.play_with(&[], "loginHSM CU alice crypto123\nserver 0\nsyncHSM all\n").with_code(0);
    assert!(labels(&family, WEST).is_empty());

    let plan = family.clusters[0].scratch_file("plan.txt");
    family.play(&format!("compareHSM 0 {plan}")).with_code(4);

    family.play(&format!("{}compareHSM", std::fs::read_to_string(plan).unwrap())).with_code(0);
}

#[test]
fn equal_content_counts_as_present_and_is_spared() {
    let family = Family::start();
    store(&family, EAST, 1, "separately");
    store(&family, WEST, 2, "separately");
    store(&family, EAST, 3, "again");
    family.play(NIGHT).with_code(0);

    remove(&family, EAST, 3);
    store(&family, EAST, 4, "again");
    let night = family.play(NIGHT).with_code(0).stdout;

    assert!(!night.contains("ertificate"), "{night}");
    assert_eq!(Vec::from_iter(stored(&family, WEST).into_keys()), [2, 3]);
    remove(&family, EAST, 4);
    family.play(NIGHT).with_code(0);
    assert_eq!(labels(&family, WEST), ["separately"]);
}

#[test]
fn what_the_clone_has_removed_or_changed_is_named_with_its_repair() {
    let family = Family::start();
    store(&family, EAST, 1, "removed");
    store(&family, EAST, 2, "older");
    family.play(NIGHT).with_code(0);
    remove(&family, WEST, 1);
    store(&family, WEST, 2, "newer");

    let night = family.play(NIGHT).with_code(4).stderr;

    assert!(family.play(NIGHT).stdout.contains("in 2 of the users, keys and certificates"));
    for finding in
        ["\"removed\": removed on the destination", "\"older\": the destination has a newer version"]
    {
        assert_eq!(night.matches(finding).count(), 1, "{night}");
    }
    assert_eq!(labels(&family, WEST), ["newer"]);
    family.play("server 2\nsyncHSM 0,1").with_code(0);
    remove(&family, EAST, 1);
    store(&family, EAST, 3, "removed");
    family.play(NIGHT).with_code(0);
    assert_eq!(labels(&family, WEST), ["newer", "removed"]);
}

fn ids(family: &Family, cluster: usize) -> Vec<u8> {
    stored(family, cluster).into_keys().collect()
}

#[test]
fn a_renewed_certificate_waits_for_the_removal_of_the_old_one() {
    for renewed in [("web", "key"), ("web", "other key"), ("new label", "key")] {
        let family = Family::start();
        store_version(&family, EAST, 1, ("web", "key"), 1);
        family.play(NIGHT).with_code(0);
        remove(&family, EAST, 1);
        store_version(&family, EAST, 2, renewed, 2);

        for _ in 0..2 {
            let log = family.play("server 0\nsyncHSM all").with_code(4).stderr;
            assert!(log.contains("same label or ID; the source has removed that one"), "{log}");
            assert_eq!(ids(&family, WEST), [1]);
        }
        family.play(NIGHT).with_code(0);
        assert_eq!(ids(&family, WEST), [2]);
    }
}

#[test]
fn a_rival_that_the_clone_has_stored_is_named_and_keeps_the_old_certificate_too() {
    let family = Family::start();
    store_version(&family, EAST, 1, ("old", "key"), 1);
    family.play(NIGHT).with_code(0);
    store_version(&family, WEST, 9, ("web", ""), 9);
    remove(&family, EAST, 1);
    store_version(&family, EAST, 2, ("web", "key"), 2);

    let log = family.play(NIGHT).with_code(4).stderr;

    // This is the SHA-256 hash of the byte 9.
    assert!(
        log.contains("its label is \"web\", and its SHA-256 fingerprint begins with 2B:4C:34:2F"),
        "{log}"
    );
    assert!(log.contains("\"old\": the deletion waits until its replacement is copied"), "{log}");
    assert_eq!(ids(&family, WEST), [1, 9]);
    remove(&family, WEST, 9);
    family.play(NIGHT).with_code(0);
    assert_eq!(ids(&family, WEST), [2]);
}

#[test]
fn rivals_that_are_on_the_clone_already_are_named_unless_the_source_has_both() {
    let family = Family::start();
    store_version(&family, EAST, 1, ("web", "key"), 1);
    store_version(&family, EAST, 2, ("web", "key"), 2);
    store_version(&family, EAST, 3, ("", ""), 3);
    store_version(&family, WEST, 4, ("", ""), 4);
    family.play("server 0\nsyncHSM all\nsyncHSM all").with_code(0);

    remove(&family, EAST, 1);
    let log = family.play("server 0\nsyncHSM all").with_code(4).stderr;

    assert!(log.contains("not repaired: Certificate \"web\": another certificate"), "{log}");
    family.play("server 0\nsyncHSM all -delete").with_code(0);
    assert_eq!(ids(&family, WEST), [2, 3, 4]);
}

#[test]
fn the_clone_keeps_one_of_two_equal_certificates_if_the_source_does() {
    let family = Family::start();
    assert!((1..=2).all(|id| store(&family, EAST, id, "twice")));
    family.play(NIGHT).with_code(0);

    remove(&family, EAST, 1);
    family.play(NIGHT).with_code(0);

    assert_eq!(ids(&family, WEST), [2]);
}

#[test]
fn a_removal_makes_room_on_a_full_clone() {
    let family = Family::start();
    let last = u8::try_from(MAX_CERTIFICATES).unwrap();
    assert!((1..=last).all(|id| store(&family, EAST, id, &id.to_string())));
    family.play(NIGHT).with_code(0);

    remove(&family, EAST, last);
    store(&family, EAST, 0, "rotated");

    family.play(NIGHT).with_code(0);
}

/// Each label is used once, and is the number of the step that has stored it.
#[test]
fn in_any_history_a_mirror_takes_only_what_its_source_has_removed_and_revives_nothing() {
    let family = Family::start();
    let mut random = SeededRandom::new(seed(), "certificates");
    let mut removed = [BTreeSet::new(), BTreeSet::new()];
    let mut changed = 0;
    for step in 0..60 {
        let cluster = random.below(2);
        let id = u8::try_from(step / 10 + random.below(3)).unwrap();
        match random.below(8) {
            0..=3 => drop(store(&family, cluster, id, &step.to_string())),
            4 => removed[cluster].extend(remove(&family, cluster, id).then_some(id)),
            _ => {
                let other = 1 - cluster;
                let [source, before] = [cluster, other].map(|it| stored(&family, it));
                let mirror = family.play(&format!("server {}\nsyncHSM all -delete", 2 * cluster));
                let after = stored(&family, other);

                let taken = Vec::from_iter(before.keys().filter(|id| !after.contains_key(id)).copied());
                assert!(taken.iter().all(|id| removed[cluster].contains(id)), "step {step}");
                assert!(
                    after.keys().all(|id| !removed[0].contains(id) && !removed[1].contains(id)),
                    "step {step}"
                );
                removed[other].extend(taken);
                let has_all = source.iter().all(|(id, label)| after.get(id) == Some(label));
                assert_eq!(mirror.code, Some(if has_all { 0 } else { 4 }), "step {step}: {}", mirror.stdout);
                changed += usize::from(before != after);
            }
        }
    }
    assert!(changed > 3);
}

#[test]
fn a_source_that_has_missed_a_rotation_of_certificates_is_behind_its_cluster() {
    let family = Family::start();
    store(&family, EAST, 1, "old");
    family.play(NIGHT).with_code(0);
    let config = family.clusters[EAST].config();
    let certificate =
        Box::new(StoredCertificate { label: "new".to_owned(), value: vec![2], ..Default::default() });
    send_as(&config, 1, ("alice", "crypto123"), StoreCertificate { id: CertificateId([2; 16]), certificate });
    send_as(&config, 1, ("alice", "crypto123"), RemoveCertificate { id: CertificateId([1; 16]) });

    let all = family.play("server 0\nsyncHSM all -delete").with_code(4).stdout;
    let log = family.play("server 0\nsyncHSM 2,3 -delete").with_code(4).stderr;

    assert!(
        !all.contains("store it again") && log.contains("in Certificates \"new\", \"old\""),
        "{all}{log}"
    );
    family.play(&format!("server 0\n{}\nexit\n{NIGHT}", steps(&log, "up to date"))).with_code(0);
    assert_eq!(labels(&family, WEST), ["new"]);
}
