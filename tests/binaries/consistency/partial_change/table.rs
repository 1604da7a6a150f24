//! The changing commands of the console and of `cloudhsm-cli`, and the commands that need no row.

pub(super) struct Row {
    /// The lines that prepare the cluster. Without any, it is not activated.
    pub(super) preparation: &'static [&'static str],
    /// The lines that begin the session of the change.
    pub(super) login: &'static str,
    /// The service that has to approve the change.
    pub(super) quorum: Option<&'static str>,
    pub(super) change: &'static str,
    /// The server that misses the change.
    pub(super) missed: usize,
    /// Console lines for a CO in that server's mode.
    pub(super) probe: &'static str,
    /// A text that the probe prints only if the server has the change.
    pub(super) effect: &'static str,
}

const fn row(login: &'static str, change: &'static str, (probe, effect): Probe) -> Row {
    Row { preparation: &[USERS], login, quorum: None, change, missed: 1, probe, effect }
}

impl Row {
    const fn after(self, preparation: &'static [&'static str]) -> Self {
        Self { preparation, ..self }
    }

    const fn approved_by(self, service: &'static str) -> Self {
        Self { preparation: &[USERS, APPROVERS, QUORUMS], quorum: Some(service), ..self }
    }

    const fn missing(self, missed: usize) -> Self {
        Self { missed, ..self }
    }

    pub(super) fn is_copy(&self) -> bool {
        self.change.starts_with("sync")
    }
}

/// Each reason, with its commands. The name of a group stands for all of its commands.
pub(super) const EXEMPT: &[(&str, &str)] = &[
    (
        "changes no HSM",
        "compareHSM, findAllKeys, getAttribute, getCert, getClusterInfo, getHSMInfo, getKeyInfo, getMValue, help, info, \
         listAttributes, listKeys, listTokens, listUsers, cluster hsm-info, cluster mtls get-enforcement, \
         cluster mtls list-trust-anchors, crypto sign, crypto verify, key generate-file, key list, key wrap, \
         quorum token-sign list, quorum token-sign list-quorum-values, user list",
    ),
    ("changes only the session", "enable_e2e, exit, loginHSM, logoutHSM, quit, server, login, logout"),
    ("an outage itself closes the sessions, so mod.rs has a test without one", "closeSessions"),
    ("new keys replicate", "key generate-asymmetric-pair, key generate-symmetric, key import, key unwrap"),
    (
        "tokens end with the login",
        "approveToken, delToken, getToken, quorum token-sign delete, quorum token-sign generate",
    ),
    (
        "needs a client certificate, which --dev lacks; cli/mtls.rs follows its advice",
        "cluster mtls set-enforcement",
    ),
];

pub(super) const USERS: &str = "#! setup createUser CO carol password1
#! setup createUser CU alice password1
#! setup createUser CU bob password1
";
const KEY: &str = "#! setup loginHSM CU alice password1\n#! setup genSymKey -t 31 -s 32 -l key\n";
const SHARE: &str = "#! setup shareKey 6 bob 1\n";
const EVE: &str = "#! setup createUser CU eve password2\n";
const CLONE: &str = "#! clone 2\n";
const ANCHOR: &str = "#! setup cluster mtls register-trust-anchor --path ca.crt\n";
const ADMINS_KEY: &str = "#! sign --key admin.key --public-key admin.pub token\n";
pub(super) const MIA: &str = "loginHSM CO admin password1\ncreateUser CO mia password1 -2fa auth\n";
pub(super) const APPROVERS: &str = "#! sign --key admin.key --public-key admin.pub token
#! setup registerQuorumPubKey CO admin token token.sig admin.pub
#! sign --key carol.key --public-key carol.pub token
#! setup loginHSM CO carol password1
#! setup registerQuorumPubKey CO carol token token.sig carol.pub
";
const QUORUMS: &str = "#! setup setMValue 3 2\n#! setup setMValue 4 2\n";

const AS_CO: &str = "loginHSM CO admin password1\n";
const AS_CU: &str = "loginHSM CU alice password1\n";
pub(super) const AS_MIA: &str = "loginHSM CO mia password1 -2fa auth\n";
const AT_SOURCE: &str = "loginHSM CO admin password1\nserver 0\n";
pub(super) const ADMIN: &str = "login --username admin --role admin --password password1\n";
const ALICE: &str = "login --username alice --role crypto-user --password password1\n";
const WITH_MFA: &str = "login --username mia --role admin --password password1 mfa-token-sign --token mfa
#! sign --key mia.key mfa
mfa
";

type Probe = (&'static str, &'static str);

const LOGGED_IN: &str = "loginHSM success";
const HAS_EVE: Probe = ("loginHSM CU eve password2", LOGGED_IN);
const LACKS_BOB: Probe = ("loginHSM CU bob password1", "This user doesn't exist");
const NEW_ADMIN: Probe = ("loginHSM CO admin password2", LOGGED_IN);
const NEW_ALICE: Probe = ("loginHSM CU alice password2", LOGGED_IN);
const NEW_MIA: Probe = ("loginHSM CO mia password2", LOGGED_IN);
const HAS_PUBLIC_KEY: Probe = ("listUsers", "YES");
const HAS_KEY: Probe = ("findAllKeys 0 0", "Number of keys found 1");
const IS_SHARED: Probe = ("findAllKeys bob 0", "Number of keys found 1");
const IS_RENAMED: Probe = ("loginHSM CU alice password1\nlistKeys", "renamed");
const HAS_CLUSTER_QUORUM: Probe = (
    "#! server 0 is down\n#! tool cloudhsm-cli\nquorum token-sign list-quorum-values\n#! server 0 is back",
    "\"cluster\": 2",
);
const LIST_ANCHORS: &str = "#! tool cloudhsm-cli\ncluster mtls list-trust-anchors";

pub(super) const GROUPS: [&[Row]; 6] =
    [CONSOLE_USERS, CONSOLE_KEYS, CONSOLE_SIGNED, CLI_USERS, CLI_KEYS, CLI_SETTINGS];

pub(super) const CONSOLE_USERS: &[Row] = &[
    row("loginHSM PRECO admin password\n", "changePswd PRECO admin password2", NEW_ADMIN).after(&[]),
    row(AS_CO, "createUser CU eve password2", HAS_EVE),
    row(AS_CO, "createUser CU eve password2", HAS_EVE).missing(0),
    row(AS_CO, "deleteUser CU bob", LACKS_BOB),
    row(AS_CO, "changePswd CU alice password2", NEW_ALICE),
    row(AS_CO, "changePswd CO admin password2", NEW_ADMIN),
    row(AS_CU, "changePswd CU alice password2", NEW_ALICE),
];

pub(super) const CONSOLE_KEYS: &[Row] = &[
    row(AS_CU, "shareKey 6 5 1", IS_SHARED).after(&[USERS, KEY]),
    row(AS_CU, "setAttribute 6 3 renamed", IS_RENAMED).after(&[USERS, KEY]),
    row(AT_SOURCE, "syncKey 6 1", HAS_KEY).after(&[USERS, KEY, "#! server 1 lacks key 6\n"]),
    row(AT_SOURCE, "syncUser eve 1", HAS_EVE).after(&[USERS, EVE, "#! server 1 lacks CU eve\n"]),
    row(AT_SOURCE, "syncHSM all", HAS_EVE).after(&[USERS, CLONE, EVE]).missing(3),
];

pub(super) const CONSOLE_SIGNED: &[Row] = &[
    row(AS_CO, "createUser CO mia password2 -2fa auth", HAS_PUBLIC_KEY),
    row(AS_CO, "changePswd CO admin password2 -2fa auth", HAS_PUBLIC_KEY),
    row(AS_MIA, "createUser CU eve password2", HAS_EVE).after(&[USERS, MIA]),
    row(AS_MIA, "changePswd CO mia password2", NEW_MIA).after(&[USERS, MIA]),
    row(
        "loginHSM CO admin password1\nchangePswd CO admin password1 -2fa auth\n",
        "deleteUser CU bob",
        LACKS_BOB,
    ),
    row(AS_CO, "registerQuorumPubKey CO admin token token.sig admin.pub", HAS_PUBLIC_KEY)
        .after(&[USERS, ADMINS_KEY]),
    row(AS_CO, "setMValue 3 2", ("getMValue 3", "[2]")).after(&[USERS, APPROVERS]),
    row(AS_CO, "setMValue 4 2", ("getMValue 4", "[2]")).after(&[USERS, APPROVERS]),
    row(AS_CO, "createUser CU eve password2", HAS_EVE).approved_by("3"),
];

pub(super) const CLI_USERS: &[Row] = &[
    row("", "cluster activate --password password2", NEW_ADMIN).after(&[]),
    row(ADMIN, "user create --username eve --role crypto-user --password password2", HAS_EVE),
    row(ADMIN, "user delete --username bob --role crypto-user", LACKS_BOB),
    row(WITH_MFA, "user delete --username bob --role crypto-user", LACKS_BOB).after(&[USERS, MIA]),
    row(ADMIN, "user change-password --username alice --role crypto-user --password password2", NEW_ALICE),
    row(ALICE, "user change-password --username alice --role crypto-user --password password2", NEW_ALICE),
    row(ADMIN, "user change-password --username Admin --role admin --password password2", NEW_ADMIN),
    row(ADMIN, SET_MFA, HAS_PUBLIC_KEY).after(&[USERS, ADMINS_KEY]),
    row("login --username carol --role admin --password password1\n", SET_MFA, HAS_PUBLIC_KEY)
        .after(&[USERS, ADMINS_KEY]),
    row(
        WITH_MFA,
        "user change-mfa token-sign --username mia --role admin --change-password password2 --deregister",
        NEW_MIA,
    )
    .after(&[USERS, MIA]),
];

const SET_MFA: &str =
    "user change-mfa token-sign --username admin --role admin --change-password password2 --token mfa
#! sign --key admin.key mfa
mfa
admin.pub";

pub(super) const CLI_KEYS: &[Row] = &[
    row(ALICE, "key delete --filter attr.label=key", ("findAllKeys 0 0", "Number of keys found 0"))
        .after(&[USERS, KEY]),
    row(ALICE, "key set-attribute --filter key-reference=0x6 --name label --value renamed", IS_RENAMED)
        .after(&[USERS, KEY]),
    row(ALICE, "key set-attribute --filter attr.label=key --name label --value renamed", IS_RENAMED)
        .after(&[USERS, KEY]),
    row(ALICE, "key share --filter attr.label=key --username bob --role crypto-user", IS_SHARED)
        .after(&[USERS, KEY]),
    row(
        ALICE,
        "key unshare --filter attr.label=key --username bob --role crypto-user",
        ("findAllKeys bob 0", "Number of keys found 0"),
    )
    .after(&[USERS, KEY, SHARE]),
    row(
        "login --username alice --role crypto-user --password password1 --cluster-id original\n\
         login --username alice --role crypto-user --password password1 --cluster-id clone\n",
        "key replicate --filter attr.label=key --source-cluster-id original --destination-cluster-id clone",
        HAS_KEY,
    )
    .after(&[USERS, CLONE, KEY])
    .missing(3),
    row(
        "login --username admin --role admin --password password1 --cluster-id original\n\
         login --username admin --role admin --password password1 --cluster-id clone\n",
        "user replicate --username eve --role crypto-user \
         --source-cluster-id original --destination-cluster-id clone",
        HAS_EVE,
    )
    .after(&[USERS, CLONE, EVE])
    .missing(3),
];

pub(super) const CLI_SETTINGS: &[Row] = &[
    row(
        "login --username admin --role admin --password password1\n\
         quorum token-sign generate --service registration --token signed\n\
         #! sign --key admin.key --public-key admin.pub signed\n",
        "user change-quorum token-sign register --public-key admin.pub --signed-token signed",
        HAS_PUBLIC_KEY,
    ),
    row(ADMIN, "quorum token-sign set-quorum-value --service user --value 2", ("getMValue 3", "[2]"))
        .after(&[USERS, APPROVERS]),
    row(ADMIN, "quorum token-sign set-quorum-value --service quorum --value 2", ("getMValue 4", "[2]"))
        .after(&[USERS, APPROVERS]),
    row(ADMIN, "quorum token-sign set-quorum-value --service cluster --value 2", HAS_CLUSTER_QUORUM)
        .after(&[USERS, APPROVERS]),
    row(
        ADMIN,
        "quorum token-sign set-quorum-value --service cluster --value 2 --approval quorum",
        HAS_CLUSTER_QUORUM,
    )
    .approved_by("quorum"),
    row(ADMIN, "user delete --username bob --role crypto-user --approval quorum", LACKS_BOB)
        .approved_by("user"),
    row(ADMIN, "cluster mtls register-trust-anchor --path ca.crt", (LIST_ANCHORS, "\"full\"")),
    row(ADMIN, "cluster mtls deregister-trust-anchor --certificate-reference 1", (LIST_ANCHORS, "[]"))
        .after(&[USERS, ANCHOR]),
];
