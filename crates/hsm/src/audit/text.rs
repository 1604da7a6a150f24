//! The text of an audit record, both as AWS's log shows it and as it is hashed.

use std::fmt::{self, Write};

use data_encoding::HEXLOWER;
use time::OffsetDateTime;

use super::{AuditRecord, Opcode};
use protocol::Operation;
use protocol::key::ShareKey;

/// The bytes to reserve for a record's text. A record with a count or a long user name may need more.
const TEXT_CAPACITY: usize = 512;

/// The response code and its text in the record of a command that succeeded.
const SUCCESS: (u32, &str) = (0, "HSM Return: SUCCESS");

impl fmt::Display for AuditRecord {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.write_aws_lines(f)?;
        // AWS's log has no counts, because it has one record for each command. So show a count only if it exceeds 1.
        match &self.tally {
            Some(tally) if tally.count > 1 => tally.fmt(f),
            Some(_) | None => Ok(()),
        }
    }
}

impl AuditRecord {
    /// Returns the record's time, formatted as in AWS's log, like `11/14/23 22:13:20.000000`. Returns an empty string
    /// from the year 10000 on.
    #[must_use]
    pub fn clock(&self) -> String {
        let nanos = i128::from(self.time).saturating_mul(1000);
        let Ok(time) = OffsetDateTime::from_unix_timestamp_nanos(nanos) else { return String::new() };
        let year = time.year() % 100;
        let month = u8::from(time.month());
        let day = time.day();
        let (hour, minute, second, micro) = time.to_hms_micro();
        // `format!` is faster than the `time` crate's formatting, and a log has many records.
        format!("{month:02}/{day:02}/{year:02} {hour:02}:{minute:02}:{second:02}.{micro:06}")
    }

    /// Returns the text that is hashed: the lines of the record, which include its sequence number, and the previous hash.
    ///
    /// This wording can never change, or older logs would no longer verify.
    pub(super) fn hashed(&self) -> String {
        // Reserve the space at once. A string that grows is copied, and its old buffer then has to be wiped.
        let mut fields = String::with_capacity(TEXT_CAPACITY);
        // Writing to a string cannot fail.
        let _ = self.write_aws_lines(&mut fields);
        if let Some(tally) = &self.tally {
            let _ = write!(fields, "{tally}");
        }
        fields.push_str(&self.sharing_lines());
        HEXLOWER.encode_append(&self.previous, &mut fields);
        fields
    }

    /// Returns the lines that say which key a share or an unshare was about, and for whom. AWS's text has neither.
    #[must_use]
    pub fn sharing_lines(&self) -> String {
        let key = self.key.filter(|_| self.is_key_sharing()).map(|key| format!("Key Handle : {key}\n"));
        let users = self.shares.as_ref().map(|shares| {
            let direction = if shares.is_granted { "Shared With" } else { "Unshared From" };
            format!("{direction} : {}\n", shares.users.join(", ").escape_default())
        });
        key.into_iter().chain(users).collect()
    }

    fn is_key_sharing(&self) -> bool {
        self.user.is_none() && Some(self.opcode.0) == ShareKey::OPCODE
    }

    /// Writes the lines that AWS's log has for this record.
    fn write_aws_lines(&self, to: &mut impl Write) -> fmt::Result {
        let (code, meaning) = self.refusal.map_or(SUCCESS, |refusal| (refusal.code(), refusal.logged()));
        writeln!(to, "Time: {}, usecs:{}", self.clock(), self.time)?;
        writeln!(to, "Sequence No : {:#x}", self.sequence)?;
        writeln!(to, "Reboot counter : {:#x}", self.reboots)?;
        writeln!(to, "Command Type(hex) : CN_MGMT_CMD (0x0)")?;
        writeln!(to, "Opcode : {}", self.opcode)?;
        writeln!(to, "Session Handle : {}", self.session)?;
        writeln!(to, "Response : {code}:{meaning}")?;

        match (&self.user, self.key) {
            // AWS logs the sharing of a key like this, without naming the key.
            (None, Some(_)) if self.is_key_sharing() => writeln!(to, "Log type : UNKNOWN_LOG_TYPE (5)"),
            (None, Some(key)) => {
                writeln!(to, "Log type : MGMT_KEY_DETAILS_LOG (1)")?;
                // A record of an earlier release does not have the key's class.
                let Some((private, public)) = self.handles() else {
                    return writeln!(to, "Key Handle : {key}");
                };
                writeln!(to, "Priv/Secret Key Handle : {private}")?;
                writeln!(to, "Public Key Handle : {public}")
            }
            (None, None) => writeln!(to, "Log type : MINIMAL_LOG_ENTRY (0)"),
            (Some((user_type, name)), _) => {
                writeln!(to, "Log type : MGMT_USER_DETAILS_LOG (2)")?;
                writeln!(to, "User Name : {}", name.escape_default())?;
                writeln!(to, "User Type : {}", user_type.audit_name())
            }
        }
    }
}

impl Opcode {
    /// Returns the command's name.
    #[must_use]
    pub fn name(self) -> &'static str {
        match self.0 {
            0x01 => "CN_INIT_TOKEN",
            0x03 => "CN_CREATE_USER",
            0x04 => "CN_CREATE_CO",
            0x09 => "CN_CHANGE_PSWD",
            0x0d => "CN_LOGIN",
            0x0e => "CN_LOGOUT",
            0x11 => "CN_DESTROY_OBJECT",
            0x12 => "CN_SHARE_OBJECT",
            0x17 => "CN_GENERATE_KEY",
            0x19 => "CN_GENERATE_KEY_PAIR",
            0x1a => "CN_WRAP_KEY",
            0x1b => "CN_UNWRAP_KEY",
            0x1d => "CN_GEN_PSWD_ENC_KEY",
            0x1e => "CN_NIST_AES_WRAP",
            0x1f => "CN_MODIFY_OBJECT",
            0xa1 => "CN_DELETE_USER",
            0xf0 => "CN_EXTRACT_MASKED_OBJECT_USER",
            0xf1 => "CN_INSERT_MASKED_OBJECT_USER",
            0x1001 => "CN_REGISTER_MOFN_PUB_KEY",
            0x1002 => "CN_SET_M_VALUE",
            0x1003 => "CN_GET_TOKEN",
            0x1004 => "CN_APPROVE_TOKEN",
            0x1005 => "CN_DELETE_TOKEN",
            0x1006 => "CN_CREATE_OBJECT",
            0x1007 => "CN_END_SESSIONS",
            0x1008 => "CN_UNLOCK_USER",
            0x1009 => "CN_ZEROIZE_HSM",
            0x100a => "CN_STORE_CERTIFICATE",
            0x100b => "CN_REMOVE_CERTIFICATE",
            0x100c => "CN_SET_KEY_QUORUM",
            0x100d => "CN_REGISTER_TRUST_ANCHOR",
            0x100e => "CN_DEREGISTER_TRUST_ANCHOR",
            0x100f => "CN_SET_MUTUAL_TLS",
            0x1010 => "CN_DERIVE_KEY",
            0x1011 => "CN_SET_KEY_TEMPLATES",
            0x1020 => "CN_REJOIN_CLUSTER",
            _ => "UNKNOWN",
        }
    }
}

impl fmt::Display for Opcode {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({:#x})", self.name(), self.0)
    }
}

#[cfg(test)]
mod tests {
    use super::Opcode;
    use crate::audit::{AuditHead, AuditRecord, KeyField};
    use crate::{AuditedCommand, SessionId};
    use protocol::key::KeyHandle;
    use protocol::user::UserType;
    use protocol::{Refusal, Request};

    const PAIR: Option<(KeyHandle, KeyField)> = Some((KeyHandle(6), KeyField::PublicOf(KeyHandle(7))));

    #[test]
    fn every_recorded_operation_has_a_name() {
        // `Request::OPCODES` lacks the opcodes for creating a CO, generating a pair and unlocking a user.
        let not_in_table = [0x04, 0x19, 0x1008].map(Some);
        for code in Request::OPCODES.iter().chain(&not_in_table).copied().flatten() {
            assert_ne!(Opcode(code).name(), "UNKNOWN", "{code:#x}");
        }
    }

    /// A record of AWS's as text, and its time, sequence number and reboot counter.
    type Sample = (&'static str, AuditRecord, (u64, u64, u32));

    fn assert_formatted(samples: impl IntoIterator<Item = Sample>) {
        for (text, record, (time, sequence, reboots)) in samples {
            assert_eq!(AuditRecord { time, sequence, reboots, ..record }.to_string(), text);
        }
    }

    /// The samples from the audit log page of AWS's guide, with the response to an unknown name that logs
    /// have had since 2019.
    #[test]
    fn login_records_match_aws_samples() {
        let user = |name: &str| Some((UserType::Cu, name.to_owned()));
        assert_formatted([
            (
                "Time: 01/24/18 17:41:39.037255, usecs:1516815699037255\n\
                Sequence No : 0x4\n\
                Reboot counter : 0x107\n\
                Command Type(hex) : CN_MGMT_CMD (0x0)\n\
                Opcode : CN_LOGIN (0xd)\n\
                Session Handle : 0xc008002\n\
                Response : 206:HSM Error: This user doesn't exist\n\
                Log type : MGMT_USER_DETAILS_LOG (2)\n\
                User Name : ExampleUser\n\
                User Type : CN_CRYPTO_USER (1)\n",
                AuditRecord {
                    session: SessionId(0x0c00_8002),
                    refusal: Some(Refusal::NoSuchUser),
                    ..record(0x0d, user("ExampleUser"), None)
                },
                (1_516_815_699_037_255, 4, 0x107),
            ),
            (
                "Time: 01/24/18 17:44:25.013218, usecs:1516815865013218\n\
                Sequence No : 0x5\n\
                Reboot counter : 0x107\n\
                Command Type(hex) : CN_MGMT_CMD (0x0)\n\
                Opcode : CN_LOGIN (0xd)\n\
                Session Handle : 0xc008002\n\
                Response : 163:HSM Error: RET_USER_LOGIN_FAILURE\n\
                Log type : MGMT_USER_DETAILS_LOG (2)\n\
                User Name : testuser\n\
                User Type : CN_CRYPTO_USER (1)\n",
                AuditRecord {
                    session: SessionId(0x0c00_8002),
                    refusal: Some(Refusal::LoginFailure),
                    ..record(0x0d, user("testuser"), None)
                },
                (1_516_815_865_013_218, 5, 0x107),
            ),
        ]);
    }

    /// The first sample is from AWS's guide. The second is from a real log, with tabs replaced by spaces.
    #[test]
    fn other_records_match_aws_samples() {
        assert_formatted([
            (
                "Time: 12/19/17 21:01:17.140812, usecs:1513717277140812\n\
                Sequence No : 0x1\n\
                Reboot counter : 0xe8\n\
                Command Type(hex) : CN_MGMT_CMD (0x0)\n\
                Opcode : CN_GEN_PSWD_ENC_KEY (0x1d)\n\
                Session Handle : 0x1004001\n\
                Response : 0:HSM Return: SUCCESS\n\
                Log type : MINIMAL_LOG_ENTRY (0)\n",
                AuditRecord { session: SessionId(0x0100_4001), ..record(0x1d, None, None) },
                (1_513_717_277_140_812, 1, 0xe8),
            ),
            (
                "Time: 02/08/19 19:35:39.480168, usecs:1549654539480168\n\
                Sequence No : 0x3f\n\
                Reboot counter : 0x38\n\
                Command Type(hex) : CN_MGMT_CMD (0x0)\n\
                Opcode : CN_SHARE_OBJECT (0x12)\n\
                Session Handle : 0x3014007\n\
                Response : 0:HSM Return: SUCCESS\n\
                Log type : UNKNOWN_LOG_TYPE (5)\n",
                AuditRecord {
                    session: SessionId(0x0301_4007),
                    ..record(0x12, None, Some((KeyHandle(6), KeyField::Private)))
                },
                (1_549_654_539_480_168, 0x3f, 0x38),
            ),
        ]);
    }

    #[test]
    fn a_record_has_a_field_for_each_kind_of_key() {
        for (key, private, public) in [
            (PAIR, 7, 6),
            (Some((KeyHandle(6), KeyField::Private)), 6, 0),
            (Some((KeyHandle(6), KeyField::Public)), 0, 6),
        ] {
            let end = format!(
                "Log type : MGMT_KEY_DETAILS_LOG (1)\n\
                Priv/Secret Key Handle : {private}\n\
                Public Key Handle : {public}\n"
            );
            let record = record(0x19, None, key);
            assert!(record.to_string().ends_with(&end), "{record}");
            // An earlier release wrote and hashed the record in this form.
            let old = AuditRecord { field: None, ..record };
            assert!(
                old.to_string().ends_with("Log type : MGMT_KEY_DETAILS_LOG (1)\nKey Handle : 6\n"),
                "{old}"
            );
        }
    }

    #[test]
    fn a_record_is_chained_with_each_of_its_fields() {
        let user = || Some((UserType::Cu, "alice".to_owned()));
        let of = |number, field| Some((KeyHandle(number), field));
        let mut links: Vec<_> = [
            record(0x12, None, of(6, KeyField::Private)),
            record(0x12, None, of(7, KeyField::Private)),
            record(0x12, user(), of(6, KeyField::Private)),
            record(0x17, None, of(6, KeyField::Private)),
            record(0x17, None, of(7, KeyField::Private)),
            record(0x17, None, of(6, KeyField::Public)),
            record(0x17, None, PAIR),
            record(0x17, None, None),
        ]
        .iter()
        .map(AuditRecord::link)
        .collect();
        let all = links.len();
        links.sort_unstable();
        links.dedup();
        assert_eq!(links.len(), all);
    }

    fn record(
        opcode: u16,
        user: Option<(UserType, String)>,
        key: Option<(KeyHandle, KeyField)>,
    ) -> AuditRecord {
        let command = AuditedCommand {
            opcode: Opcode(opcode),
            refusal: None,
            session: SessionId(1),
            user,
            key,
            shares: None,
        };
        AuditHead::default().next(command, 0, 1)
    }
}
