//! Golden bytes of the wire format, the store and the audit log. If a test here fails, another release could not read
//! the data.
//!
//! Add bytes here, but never edit them, because existing stores contain the old ones. A type that has to change gets a
//! new format, and the reader of the old one stays.

use aws_lc_rs::digest::{SHA256, digest};
use data_encoding::HEXLOWER;
use hsm::audit::{AuditRecord, KeyField, Opcode};
use hsm::{EVENTS, Event, History, Hsm, MutualTlsChange, SNAPSHOT, SessionId, StoredFormatError};
use protocol::attribute::{Attribute, Value};
use protocol::key::{
    Curve, DeleteKey, GenerateByTemplate, GenerateKey, KeyHandle, KeySpec, Lifetime, Template,
};
use protocol::key_templates::KeyTemplates;
use protocol::message::{Call, OperationId, Reservation, Response, Round, Terms};
use protocol::quorum::Service;
use protocol::session::{JoinLogin, Ticket};
use protocol::stored_certificate::CertificateId;
use protocol::user::{CreateUser, UserId, UserRow, UserType};
use protocol::{Refusal, Reply, Request, Secret, SecretBytes};
use serde::Serialize;
use wire::frame::{decode, encode};

use crate::key_users::{ALICE, Simulation};
use crate::keys::key_template;
use crate::model::World;
use protocol::search::KeyRef;

#[test]
fn the_wire_format_is_the_first_releases() {
    let call = Call { round: Round::Perform(OperationId(7)), request: create_user() };
    assert_eq!(hex(&call), "010705010462696c6c0870617373776f726400");
    let row = UserRow {
        id: UserId(3),
        user_type: UserType::Cu,
        name: "bill".to_owned(),
        quorum_key: false,
        login_failures: 1,
        second_factor: true,
    };
    let response: Response = Ok(Some(Reply::ListUsers(vec![row])));
    assert_eq!(hex(&response), "0001020103010462696c6c000101");
    assert_eq!(hex(&Response::Err(Refusal::CopyIsOlder)), "0135");
}

/// The encoding does not depend on how the fields are grouped.
#[test]
fn a_request_for_a_key_is_as_in_the_first_release() {
    let template = Template {
        label: "l".to_owned(),
        id: "i".to_owned(),
        extractable: true,
        lifetime: Lifetime::Session,
        shared_with: vec![UserId(4)],
        m_value: 2,
    };
    let request = Request::GenerateKey(GenerateKey { spec: KeySpec::Ec(Curve::P384), template });
    assert_eq!(hex(&Call { round: Round::Rehearse, request }), "00080401016c01690101010402");
}

/// These bytes are from protocol version 3.
#[test]
fn requests_with_templates_are_as_programs_send_them() {
    let template = || key_template("l", "i");
    let generate =
        GenerateByTemplate { spec: KeySpec::Ec(Curve::P384), templates: vec![template(), template()] };
    let request = Request::GenerateByTemplate(generate);
    assert_eq!(
        hex(&Call { round: Round::Rehearse, request }),
        "002e040102016c01690000000000000000000100016c01690000000000000000000100"
    );
    let ticket = Ticket { session: 7, proof: SecretBytes::new(vec![1, 2].into()) };
    let join = JoinLogin { user_type: UserType::Cu, name: "bill".to_owned(), ticket };
    assert_eq!(
        hex(&Call { round: Round::Rehearse, request: Request::JoinLogin(join) }),
        "002d010462696c6c07020102"
    );
}

/// An operation's number on the wire and in the store is its position in this list.
#[test]
fn operations_keep_their_order() {
    let expected = "DescribeHsm ListMembers ListUsers Login Logout CreateUser DeleteUser ChangePassword \
        GenerateKey DeleteKey FindKeys DescribeKey ReadAttributes SetAttribute ShareKey ListKeys ExtractKey \
        InsertKey ExtractUser InsertUser GetCertificate RegisterQuorumKey SetMValue GetMValue GetToken \
        ApproveToken ListTokens DeleteTokens GetDigest Sign WrapKey UnwrapKey WrapHost UnwrapHost CreatePublicKey \
        ReadPublicKey Verify Attest DescribePartition EndSessions PrintUsers PrintKeys ExtractKeys InsertKeys \
        GetTicket JoinLogin GenerateByTemplate FindHeldKeys UnwrapByTemplate Encrypt Decrypt Authenticate VerifyCode \
        CreatePublicByTemplate StoreCertificate RemoveCertificate ListCertificates ReadCertificate GenerateRandom \
        SetKeyQuorum DescribeMutualTls RegisterTrustAnchor DeregisterTrustAnchor SetMutualTls DeriveKey SetKeyTemplates \
        ReadKeyTemplates SearchKeys CreateKeys AmendKey InspectKey";
    assert!(Request::NAMES.join(" ").starts_with(expected));
}

/// An event's number in the store is its position among the variants.
#[test]
fn changes_keep_their_order() {
    for (change, bytes) in [
        (Event::Started, "01"),
        (Event::UserDeleted(UserId(5)), "0305"),
        (Event::LoggedOut(SessionId(1)), "0701"),
        (Event::KeyDeleted(KeyHandle(6)), "0b06"),
        (Event::MValueSet { service: Service::MiscCo, m: 2 }, "0f0402"),
        (Event::TokenRemoved(1), "1201"),
        (Event::ChallengeUsed(SessionId(1)), "1401"),
        (Event::DeletionsForgotten(vec![KeyHandle(6)]), "180106"),
        (Event::CertificateRemoved(CertificateId([7; 16])), "1d07070707070707070707070707070707"),
        (Event::MutualTlsChanged(MutualTlsChange::Enforced(true)), "1e0201"),
        (Event::KeyTemplatesSet { handle: KeyHandle(6), templates: templates() }, "1f060108000100"),
        (Event::KeyTemplatesCopied { handle: KeyHandle(6), templates: templates() }, "20060108000100"),
        (Event::TypeSet(protocol::ClusterType::Hsm2mNonFips), "2203"),
        (Event::KeyFrozen(KeyHandle(6)), "2306"),
        (Event::KeyCameFrozen(KeyHandle(6)), "2406"),
        (Event::ValueMarked([7; 32]), format!("2b{}", "07".repeat(32)).as_str()),
        (Event::UserLost(UserId(5)), "2c05"),
        (Event::KeyTimestamped { handle: KeyHandle(6), at: 9 }, "2d0609"),
    ] {
        assert_eq!(hex(&change), bytes);
    }
}

/// Earlier releases stored a key's history in these bytes.
#[test]
fn the_past_of_a_key_is_read_in_every_format() {
    let mut sim = Simulation::new();
    let handle = sim.generate_aes(ALICE);
    let key = sim.world.hsm.key_ref(handle).unwrap();
    sim.send(ALICE, DeleteKey { handle }).unwrap();
    let expected = "0101002ee86eb672d4795cc6bc82417de283f00107";
    let past: History = decode(&bytes(expected)).unwrap();
    let followed = Event::BareKeyFollowed { handle, key: None, past: past.clone() };
    assert_eq!(hex(&followed), format!("170600{expected}"));
    assert_eq!(hex(&Event::KeyReplicated { handle, key: None, past }), format!("260600{expected}"));
    let second = format!("{}0106{expected}", hex(&sim.world.hsm));
    let third = format!("{second}00");
    let fourth = format!("{third}000000");
    let fifth = format!("{fourth}00");
    let sixth = format!("{fifth}00");
    // Earlier formats have the deletion's version, but no tombstone.
    for earlier in [
        format!("02{second}"),
        format!("03{third}"),
        format!("04{fourth}"),
        format!("05{fifth}"),
        format!("06{sixth}"),
        // No certificates, trust anchors, templates, type or unmodifiable keys.
        format!("07{sixth}0000"),
        format!("08{fourth}00{}", "0200000100"),
        format!("08{fourth}0000"),
    ] {
        let read = Hsm::read_snapshot(&bytes(&earlier)).unwrap();
        assert_eq!((hex(&read), read.compared_keys().count()), (hex(&sim.world.hsm), 0));
    }
    let ninth = format!("{fourth}00030000010003010006b7e83caadf1aefca6fda45d1cd33557401");
    let read = Hsm::read_snapshot(&bytes(&format!("09{ninth}"))).unwrap();
    assert_eq!(Vec::from_iter(read.compared_keys()), [key], "the deletion is not settled");
    assert!(!read.record(key).unwrap().exists());
}

/// Snapshots and events hold these bytes, and members compare their hashes.
#[test]
fn records_and_their_events_keep_their_bytes() {
    // The step `clock 0` only lets time pass, and the stamps below depend on the time.
    let mut replay = crate::sequences::play("0 unshare bob; 0 label x; 0 clock 0; 0 deleteUser carol");
    // Stores of earlier releases can have this event, which gives templates to an existing key.
    let templates = Some(crate::restrictions::wrap_template(1).into());
    let properties = protocol::key_properties::KeyProperties { templates, ..Default::default() };
    replay.members[0].world.apply(vec![Event::KeyPropertiesSet { handle: KeyHandle(6), properties }]);
    let hsm = replay.members[0].hsm();
    let key = hsm.key_ref(KeyHandle(6)).unwrap();
    let record = Box::new(hsm.record(key).unwrap().into_owned());
    let (name, dots) = hsm.deleted_users().next().map(|(name, dots)| (name.clone(), dots.clone())).unwrap();
    let events = [
        Event::RecordJoined { key, record },
        Event::SharesEnded { name, dots },
        Event::TombstonesSettled(vec![key]),
        Event::KeyLost(key),
        Event::KeyHasEncrypted(key.handle),
        Event::CredentialsStamped {
            id: UserId(3),
            stamps: protocol::compare::Stamps { password: 9, key: 8 },
        },
        Event::AccountsChanged(7),
    ];

    assert_eq!(
        events.each_ref().map(hex),
        [
            "2e069ace5846f1505742bfbf56008b06521b010000000b000800000900000a00000b00000c00000d00000e0000140000170001000203626f62\
         01d00f0080aaf0d3f4afeebc37b8170178000000000000000101080001000000",
            "2f056361726f6c0188270080aaf0d3f4afeebc37",
            "3001069ace5846f1505742bfbf56008b06521b",
            "31069ace5846f1505742bfbf56008b06521b",
            "3206",
            "33030908",
            "3407",
        ]
    );
}

/// Checks what createUser stores: the user, the response for retries with the credentials given, and the audit record.
#[test]
fn the_stores_format_is_the_first_releases() {
    let mut world = World::new();
    world.create_users(1);
    // The first release had no stamps.
    world.history.last_mut().unwrap().retain(|event| {
        !matches!(event, Event::CredentialsStamped { .. } | Event::LifeSet { .. } | Event::AccountsChanged(_))
    });
    let user = "0302040106757365725f300870617373776f72640000";
    let response = "080304ace486ca393f3f9a70de9d05377bdc60cb4862b88d407aef11a64c944389ed0504\
        01030870617373776f726400";
    let record = "090203010301000101\
        06757365725f3000cf4736ea86dff42e0e7153d66365d0772b63492a746fe5ba68322d79c9c89424";
    assert_eq!(hex(world.history.last().unwrap()), format!("{user}{response}{record}"));
    let identity = "0f68736d2d616161616161616161616101310001";
    let users = "04\
        010405 61646d696e 08 70617373776f7264 00 00\
        020308 6170705f75736572 08 70617373776f7264 00 00\
        030207 6f666669636572 08 70617373776f7264 00 00\
        040106 757365725f30 08 70617373776f7264 00 00\
        05"
    .replace(' ', "");
    let audit = "0299c82e87701946ab6efb4b3f598aeed0b4eacbc268af50fb370c707c9be989080000";
    assert_eq!(hex(&world.hsm), format!("{identity}{users}000000010304{}{audit}", &response[6..]));

    // The store of November 2026 lacks the credentials given, although its format has the same number as the next one.
    let (earlier, gave) = response.split_at(response.len() - 24);
    assert_eq!(gave, "01030870617373776f726400");
    let row = |format: u8, response: &str| {
        Event::read_stored(&bytes(&format!("{format:02x}{user}{response}{record}")))
    };
    let today = hex(world.history.last().unwrap());
    for format in [1, EVENTS] {
        assert!(row(format, response).is_ok_and(|events| hex(&events) == today), "format {format}");
    }
    let without = today.replace(gave, "00");
    assert!(row(1, earlier).is_ok_and(|events| hex(&events) == without));
    assert!(row(EVENTS, earlier).is_err_and(|reason| reason == StoredFormatError::Damaged));
    assert!(row(EVENTS + 1, response).is_err_and(|reason| reason == StoredFormatError::Newer));
    let snapshot = |format: u8, response: &str| {
        let hsm = format!("{format:02x}{identity}{users}000000010304{}{audit}", &response[6..]);
        Hsm::read_snapshot(&bytes(&hsm)).map(|hsm| hex(&hsm))
    };
    assert_eq!(snapshot(1, response), Ok(hex(&world.hsm)));
    assert_eq!(snapshot(1, earlier), Ok(hex(&world.hsm).replace(gave, "00")));
    assert_eq!(snapshot(SNAPSHOT + 1, response), Err(StoredFormatError::Newer));
    assert_eq!(
        Hsm::read_snapshot(&store_row(SNAPSHOT, &world.hsm.snapshot())).map(|hsm| hex(&hsm)),
        Ok(hex(&world.hsm))
    );
}

fn store_row(format: u8, value: &impl Serialize) -> Vec<u8> {
    [&[format], encode(value).unwrap().as_ref()].concat()
}

fn bytes(text: &str) -> Vec<u8> {
    HEXLOWER.decode(text.as_bytes()).unwrap()
}

/// The history creates, shares and deletes keys, including a trusted one and one with an approved change.
#[test]
fn a_history_and_a_snapshot_of_the_first_release_are_read() {
    let history = "06000568736d2d610131000a06020201036f6c6400010100000000000000010100010100050000000003010203070707\
        07070707070707070707070707070707070707070707070707070707070301040201000a07020201036f6c6400010100\
        000000000000010100010100050000000003010203070707070707070707070707070707070707070707070707070707\
        07070707070301040201000d070800010c070105000b07";
    let snapshot = "0568736d2d610131000000000106020201036f6c64000101000000000000000101000101000500000000030102030707\
        070707070707070707070707070707070707070707070707070707070707030104020108010707070707070707070707\
        070707070707070707070707070707070707070707030000000000000000000000000000000000000000000000000000\
        00000000000000000000";
    let events: Vec<Event> = decode(&bytes(history)).unwrap();
    assert_eq!(hex(&events), history);
    let read: Hsm = decode(&bytes(snapshot)).unwrap();
    assert_eq!(hex(&read), snapshot);
    let mut replay = hsm::Replay::default();
    replay.apply(&bytes(&format!("01{history}"))).unwrap();
    let replayed = replay.finish();
    // Replay also records that the deleted key's value was trusted, which the first release did not.
    assert_eq!(hex(&replayed), snapshot.replace("0703000000", "078380808008000000"));
}

/// A record's hash covers its text, so changing a word would make older logs look forged.
#[test]
fn an_audit_record_has_the_first_releases_words_and_hash() {
    let record = AuditRecord {
        sequence: 18,
        time: 1_700_000_000_000_000,
        reboots: 2,
        opcode: Opcode(0x1004),
        session: SessionId(3),
        refusal: Some(Refusal::NotAnApprover),
        user: Some((UserType::Co, "officer1".to_owned())),
        key: None,
        previous: [7; 32],
        field: None,
        tally: None,
        shares: None,
    };
    let text = "Time: 11/14/23 22:13:20.000000, usecs:1700000000000000\n\
        Sequence No : 0x12\n\
        Reboot counter : 0x2\n\
        Command Type(hex) : CN_MGMT_CMD (0x0)\n\
        Opcode : CN_APPROVE_TOKEN (0x1004)\n\
        Session Handle : 0x3\n\
        Response : 65576:HSM Error: This user is none of those who may approve this\n\
        Log type : MGMT_USER_DETAILS_LOG (2)\n\
        User Name : officer1\n\
        User Type : CN_CRYPTO_OFFICER (2)\n";
    assert_eq!(record.to_string(), text);
    assert_eq!(
        HEXLOWER.encode(&record.link()),
        "80c4d9c7d977209813f5078de6d688282184d6ccb951e67e0d2dd7583c11029c"
    );
}

/// AWS does not print the key either, but the hash still covers it.
#[test]
fn the_record_of_a_share_does_not_name_the_key_and_has_the_first_releases_hash() {
    let record = AuditRecord {
        sequence: 19,
        time: 1_700_000_000_000_000,
        reboots: 2,
        opcode: Opcode(0x12),
        session: SessionId(3),
        refusal: None,
        user: None,
        key: Some(KeyHandle(6)),
        previous: [7; 32],
        field: None,
        tally: None,
        shares: None,
    };
    assert!(record.to_string().ends_with("Log type : UNKNOWN_LOG_TYPE (5)\n"), "{record}");
    assert_eq!(
        HEXLOWER.encode(&record.link()),
        "c96c424204ef5abf92b9e0a7f3d06a7e79f2d9ccc33b4b1809dd3dc00deda257"
    );
}

/// The hash covers the users and the direction, although the text of one HSM's log shows neither.
#[test]
fn a_record_of_a_share_keeps_its_bytes_and_its_hash() {
    let record = AuditRecord {
        sequence: 19,
        time: 1_700_000_000_000_000,
        reboots: 2,
        opcode: Opcode(0x12),
        session: SessionId(3),
        refusal: None,
        user: None,
        key: Some(KeyHandle(6)),
        previous: [7; 32],
        field: None,
        tally: None,
        shares: Some(hsm::audit::Shares { is_granted: true, users: vec!["bob".to_owned()] }),
    };
    let event = Event::from(record.clone());
    assert_eq!(
        HEXLOWER.encode(&record.link()),
        "f156c2c53f557b94994214be2ecf3bfe05d6bd301f1d530ceaa7ec44b2091412"
    );
    assert_eq!(
        hex(&event),
        "35138080f9c0c1c4820302120300000106070707070707070707070707070707070707070707070707070707070707070700010103626f62"
    );
    assert_eq!(event.record(), Some(record));
}

/// A log may start with records like those above, and continue with these.
#[test]
fn a_record_of_a_pair_keeps_its_bytes_its_words_and_its_hash() {
    let record = AuditRecord {
        sequence: 20,
        time: 1_700_000_000_000_000,
        reboots: 2,
        opcode: Opcode(0x19),
        session: SessionId(3),
        refusal: None,
        user: None,
        key: Some(KeyHandle(6)),
        previous: [7; 32],
        field: Some(KeyField::PublicOf(KeyHandle(7))),
        tally: None,
        shares: None,
    };
    let words = "Log type : MGMT_KEY_DETAILS_LOG (1)\nPriv/Secret Key Handle : 7\nPublic Key Handle : 6\n";
    assert!(record.to_string().ends_with(words), "{record}");
    assert_eq!(
        HEXLOWER.encode(&record.link()),
        "1ba42f4699ea6e93642c978aaaa8668414cd7d17d4d2a7a85914fe340031ea64"
    );
    let event = Event::from(record.clone());
    assert_eq!(event.record(), Some(record));
    assert_eq!(
        hex(&event),
        "19148080f9c0c1c48203021903000001060707070707070707070707070707070707070707070707070707070707070707020700"
    );
}

#[test]
fn refusals_have_the_first_releases_words_in_the_audit_log() {
    let printed = |refusal: &Refusal| format!("{}:{}\n", refusal.code(), refusal.logged());
    let text: String = Refusal::ALL.iter().take(54).map(printed).collect();
    assert!(text.ends_with("65584:HSM Error: The copy is older than what was approved for this key since\n"));
    assert_eq!(
        HEXLOWER.encode(digest(&SHA256, text.as_bytes()).as_ref()),
        "59b5a522d51bad1bee269256199b29774f41476be2b4505c8ea70e962b14b73c"
    );
}

fn templates() -> KeyTemplates {
    KeyTemplates { wrap: vec![(Attribute::Encrypt, Value::Byte(1))], unwrap: Vec::new() }
}

fn create_user() -> Request {
    let user_type = UserType::Cu;
    let name = "bill".to_owned();
    let password = Secret::new("password".to_owned());
    Request::CreateUser(CreateUser { user_type, name, password, second_factor: None })
}

fn hex(message: &impl Serialize) -> String {
    HEXLOWER.encode(&encode(message).unwrap())
}

#[test]
fn terms_follow_their_call() {
    let keys = vec![KeyRef { handle: KeyHandle(6), identity: [7; 16] }];
    let terms = Terms { keys, reservation: Some(Reservation::Release), context: None, only_reads: true };
    let frame = bytes(&format!("004302{}", hex(&terms)));
    // Terms are never stored. Protocol version 16 has appended the last byte.
    assert_eq!(hex(&terms), format!("0106{}010200", "07".repeat(16)) + "01");
    let (call, read) = wire::frame::decode_call(&frame).unwrap();
    assert_eq!((call.request.name(), read), ("SearchKeys", terms));
}
