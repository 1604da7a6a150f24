//! Generated clusters are listed, rebuilt and listed again.

use proptest::collection::vec;
use proptest::prelude::*;
use proptest::sample::{select, subsequence};
use proptest::test_runner::Config;
use testutils::needs;

use super::{Inventory, list, stand_in};

const CRYPTO_USERS: [&str; 3] = ["alice", "bob", "carol"];

const CLUSTERS: [&[&str]; 4] = [
    &["--dev", "1"],
    &["--dev", "2", "--hsm-type", "hsm1.medium"],
    &["--dev", "2", "--hsm-type", "hsm2m.medium", "--mode", "FIPS"],
    &["--dev", "3", "--hsm-type", "hsm2m.medium", "--mode", "NON_FIPS"],
];

/// The kinds of keys, each with the indexes of the clusters that can generate it.
const KINDS: [(&str, &[usize]); 8] = [
    ("symmetric aes --key-length-bytes 16", &[0, 1, 2, 3]),
    ("symmetric aes --key-length-bytes 32", &[0, 1, 2, 3]),
    ("symmetric generic-secret --key-length-bytes 47", &[0, 1, 2, 3]),
    ("asymmetric-pair ec --curve prime256v1", &[0, 1, 2, 3]),
    ("asymmetric-pair ec --curve secp384r1", &[0, 1, 2, 3]),
    ("asymmetric-pair rsa --modulus-size-bits 2048 --public-exponent 65537", &[0, 1, 2, 3]),
    ("asymmetric-pair ec --curve ed25519", &[0, 3]),
    ("asymmetric-pair ml-dsa --mldsa-algorithm ML-DSA-44", &[0, 2, 3]),
];

const COMMON_FLAGS: [&str; 4] = ["derive", "destroyable", "modifiable", "wrap-with-trusted"];
const PUBLIC_FLAGS: [&str; 3] = ["encrypt", "verify", "wrap"];
const PRIVATE_FLAGS: [&str; 4] = ["decrypt", "sign", "unwrap", "extractable"];

/// A secret key or a pair.
#[derive(Clone, Debug)]
struct Plan {
    kind: (&'static str, &'static [usize]),
    users: Vec<&'static str>,
    halves: [Half; 2],
    quorum_values: (usize, usize),
    /// The index of the half that is deleted, if it is below 2.
    deleted: usize,
    is_trusted: bool,
}

#[derive(Clone, Debug)]
struct Half {
    handle: u32,
    label: String,
    has_id: bool,
    flags: Vec<bool>,
}

fn plan() -> impl Strategy<Value = Plan> {
    let half = || {
        (6..u32::MAX, "[-a-z#!=\"'\\\\ \té$]{0,12}", any::<bool>(), vec(any::<bool>(), 11))
            .prop_map(|(handle, label, has_id, flags)| Half { handle, label, has_id, flags })
    };
    let users = subsequence(&CRYPTO_USERS, 1..=3).prop_shuffle();
    (select(&KINDS), users, [half(), half()], (1..=3_usize, 2..=3_usize), 0..5_usize, any::<bool>()).prop_map(
        |(kind, users, halves, quorum_values, deleted, is_trusted)| Plan {
            kind,
            users,
            halves,
            quorum_values,
            deleted,
            is_trusted,
        },
    )
}

impl Plan {
    fn lines(&self) -> String {
        let [first, second] = &self.halves;
        let is_pair = self.kind.0.starts_with("asymmetric");
        let (handles, options, private) = if is_pair {
            let options =
                first.options("public-", &PUBLIC_FLAGS) + &second.options("private-", &PRIVATE_FLAGS);
            (format!("{} {}", first.handle, second.handle), options, "private-")
        } else {
            (second.handle.to_string(), second.options("", &[&PUBLIC_FLAGS[..], &PRIVATE_FLAGS].concat()), "")
        };
        let mut lines = format!("loginHSM CU {} password1\n#! next key {handles}\n", self.users[0]);
        lines += &format!(
            "key generate-{}{options} --share-crypto-users {}",
            self.kind.0,
            self.users[1..].join(" ")
        );
        let (manage, usage) = self.quorum_values;
        if manage > 1 && manage.max(usage) <= self.users.len() {
            lines += &format!(
                " --manage-{private}key-quorum-value {manage} --use-{private}key-quorum-value {usage}"
            );
        }
        let filter = |half: &Half| format!("--filter key-reference={}", half.handle);
        match self.halves.get(self.deleted) {
            Some(half) if is_pair && half.is_destroyable() => {
                lines += &format!("\nkey delete {}", filter(half));
            }
            _ if self.is_trusted => {
                lines += "\nloginHSM CO carol password1";
                lines += &format!("\nkey set-attribute {} --name trusted --value true", filter(second));
            }
            _ => {}
        }
        lines + "\n"
    }
}

impl Half {
    fn options(&self, prefix: &str, own_flags: &[&str]) -> String {
        let label = shlex::try_quote(&self.label).unwrap();
        let flags = COMMON_FLAGS.iter().chain(own_flags).zip(&self.flags);
        let flags: String = flags.map(|(name, value)| format!(" {name}={value}")).collect();
        let id = if self.has_id { format!("{:08x}", self.handle) } else { String::new() };
        format!(" --{prefix}label={label} --{prefix}attributes id=0x{id}{flags}")
    }

    fn is_destroyable(&self) -> bool {
        self.flags[1]
    }
}

/// Returns the lines that create the users. Carol is both an admin and a crypto user.
fn users(approvers: &[&str], has_admin: bool) -> String {
    let mut lines = "createUser CO Carol password1\ncreateUser CO dave password1\n".to_owned();
    lines.extend(CRYPTO_USERS.map(|name| format!("createUser CU {name} password1\n")));
    for user in approvers {
        let name = &user[3..];
        lines += &format!("loginHSM {user} password1\n#! sign --officer {name} --public-key pub token\n");
        lines += &format!("registerQuorumPubKey {user} token token.sig pub\n");
    }
    if has_admin { lines } else { lines + "loginHSM CO dave password1\ndeleteUser CO admin\n" }
}

proptest! {
    #![proptest_config(Config { cases: 8, max_shrink_iters: 0, failure_persistence: None, ..Config::default() })]

    #[test]
    fn a_stand_in_lists_the_same_again(
        cluster in 0..CLUSTERS.len(),
        keeps_type: bool,
        approvers in subsequence(&["CO carol", "CO dave", "CU carol"], 0..=3),
        has_admin: bool,
        plans in vec(plan(), 1..12),
        services in subsequence(&["user", "cluster", "quorum"], 0..=3),
    ) {
        let mut source = users(&approvers, has_admin);
        source.extend(plans.iter().filter(|plan| plan.kind.1.contains(&cluster)).map(Plan::lines));
        source += "loginHSM CO carol password1\n";
        for service in services.iter().filter(|service| **service != "cluster" || cluster != 1) {
            source += &format!("quorum token-sign set-quorum-value --service {service} --value 2\n");
        }
        assert_same_again(&source, CLUSTERS[cluster], CLUSTERS[if keeps_type { cluster } else { 0 }]);
    }
}

fn assert_same_again(source: &str, real: &[&str], rebuilt: &[&str]) {
    needs!("python3");
    let listed = list(source, real, &CRYPTO_USERS);
    let setup = stand_in(&[&listed]).with_code(0);
    assert!(setup.stderr.lines().all(|note| note.contains("user IDs")), "{source}\n{}", setup.stderr);
    assert_eq!(stand_in(&[&listed]).stdout, setup.stdout);
    let mut expected = Inventory::of(&listed);
    let again = Inventory::of(&list(&setup.stdout, rebuilt, &CRYPTO_USERS));
    // hsm1.medium does not list this service.
    if expected.quorum_values["cluster"].is_null() && again.quorum_values["cluster"] == 1 {
        expected.quorum_values["cluster"] = 1.into();
    }
    assert!(expected.users.len() >= 6);
    assert_eq!(again, expected, "{source}\n{}", setup.stdout);
}
