//! Maps each HSM error to a remedy. The match is exhaustive, so a new error does not compile without one.

use protocol::Refusal;

pub(super) const TRUST_LOSES_DATA: &str = "A trusted key never decrypts data again, so trust a new key instead.\n\
    The HSM has recorded an encryption, or the key is from before release 2.0.0, when none was recorded.\n\
    To give up the data, the owner turns off decrypt on this key, its copies and its pair: setAttribute <key-handle> 261 0";

pub(super) const COPY_LOSES_DATA: &str = "On the destination, this key, a copy of it or its pair would never decrypt data again.\n\
    To give up the data, the owner turns off decrypt on those keys, on both clusters: setAttribute <key-handle> 261 0\n\
    If that has been done on the source, copy those keys together with syncHSM, or copy a private key before its public key";

pub(super) const ADD_APPROVER: &str = "Another CO has to register a key first: registerQuorumPubKey";

/// The way to recover from an HSM error.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Remedy {
    /// No advice: the error message is enough, or nothing can be done.
    NoAdvice,
    /// Fixed advice, which does not depend on the HSMs' contents.
    Line(&'static str),
    /// The command's help describes the valid input.
    Help,
    /// A user has to log in.
    LogIn,
    /// A different user has to log in.
    LogInAsAnother,
    /// The password or the second factor was wrong. Either some attempts remain, or the user has to be unlocked.
    Credentials,
    /// The user is misspelled or has to be copied, or the HSM is not activated.
    MissingUser,
    /// The user whom the command would change is logged in, and has to log out or be logged out.
    CloseSessions,
    /// The handle is wrong, or the key has to be copied.
    MissingKey,
    /// On the destination of a copy, the key's handle belongs to another key.
    HandleTaken,
    /// The owner of a key has to share it with another user.
    ShareFirst,
    /// Trusting a key, or copying a trusted key, would make data unreadable. The key's owner has to agree to that.
    GiveUpData,
    /// The cluster has to be initialized.
    Initialize,
    /// The operation needs quorum approvals.
    Approvals,
    /// The HSM's disk or store needs a repair.
    Store,
}

/// Returns the remedy for an HSM error.
#[expect(clippy::too_many_lines, reason = "a table with a line for each refusal")]
pub(super) fn remedy_for(refusal: Refusal) -> Remedy {
    use Refusal as R;
    use Remedy::{Approvals, Help, Line, LogIn, LogInAsAnother, NoAdvice};
    match refusal {
        R::LoginFailure | R::UserLockedOut | R::SignatureInvalid => Remedy::Credentials,
        R::NoSuchUser => Remedy::MissingUser,
        R::InvalidUserType => Line("The type must be CO, CU or PRECO"),
        R::InvalidInput => Help,
        R::NotLoggedIn => LogIn,
        R::NotAuthorized => LogInAsAnother,
        R::UserIsLoggedIn => Remedy::CloseSessions,
        R::NotInitialized => Remedy::Initialize,
        R::MxnAuthFailed => Approvals,

        R::InvalidHandle => Remedy::MissingKey,
        R::KeyAccessDenied => Line("Another CU owns this key. Only the owner can change it, or share it with you: shareKey"),
        R::UserOwnsKeys => Line("listKeys shows the keys. Their owner deletes them with deleteKey in key_mgmt_util"),
        R::KeyQuorumNeedsUser => Remedy::ShareFirst,
        R::KeyHasEncrypted => Remedy::GiveUpData,
        R::HandleAmbiguous => Line("compareHSM shows which servers have which key; to choose one, use server mode"),
        R::MaskedObjectForeign => {
            Line("Recreate users with createUser, and move keys with wrapKey and unWrapKey in key_mgmt_util")
        }
        // The destination lacks a user of the key. `syncKey` itself prints the `syncUser` lines that copy the user.
        R::MaskedOwnerMissing => NoAdvice,
        R::CallerOnlyReads | R::LastTry => NoAdvice,
        R::HandleTaken => Remedy::HandleTaken,
        R::CopyIsOlder => Line("Copy in the other direction, or repeat the change there with the quorum's approvals"),
        R::DeletedSincePlan | R::DeletionIsOlder => Line("Compare the servers again: compareHSM"),
        R::DeletionNeedsQuorum => Line("Use deleteUser, with approvals"),

        R::PublicKeyInvalid => Line("cloudhsm_mgmt_util sign --public-key writes the right file"),
        R::PublicKeyTaken => Line("Each user needs a key of their own: openssl genrsa -out <file> 2048"),
        R::NoMValue => Line("Only services 3 and 4 have an M value; a key's is set when the key is created"),
        R::OfficerNeeded => Line(ADD_APPROVER),
        R::TooManyTokens => Line("delToken -all deletes all of your tokens"),
        R::TokenForeign | R::TokenGone | R::TokenOfAnother | R::TokenOfAnotherSession | R::TokenExpired => {
            Line("Get a new token in this session, and have it signed: getToken")
        }
        R::AlreadyApproved => Line("A different user has to sign as well"),
        R::ApproverNotRegistered => Line("The approver has to register a key first: registerQuorumPubKey"),
        R::NotAnApprover => Line("COs approve services 3 and 4; a key's users approve its use"),
        R::DigestUnknown => Line("Repeat the command: it writes new digests to sign"),
        R::DigestUnsigned => Line("Sign the current file: cloudhsm_mgmt_util sign"),
        R::OlderRelease => Line("Upgrade hsmd, and restart it"),
        R::KeySuperseded | R::ReservationExpired => Line("Repeat the command"),
        R::Reserved => Line("Repeat the command when the other client is done"),
        R::ShuttingDown => Line("Repeat the command when the HSM is running again"),
        R::StoreFailure => Remedy::Store,

        R::UserExists
        | R::PasswordChanged
        | R::LoginEnded
        | R::PasswordLength
        | R::TooManyUsers
        | R::OperationIdReused
        | R::OutOfResources
        | R::PolicyViolation
        | R::TooManyKeys
        | R::AttributeReadOnly
        | R::MaskedObjectInvalid
        | R::PublicKeyIsSecondFactor
        | R::MValueInvalid
        | R::MValueOrder
        | R::NoQuorum
        | R::TokenForAnother
        | R::SecondFactorMissing
        | R::SecondFactorForOfficers
        | R::ServiceNotOffered
        | R::CopyDiffers
        | R::CreatedAlready
        | R::DeletedAlready
        | R::CreatedWithSecondFactor => NoAdvice,

        // These errors come from creating, using or deleting keys and certificates, which no console command does.
        R::KeyNotDestroyable
        | R::KeyUnfit
        | R::Busy
        | R::NotInFipsMode
        | R::RsaPkcs1InFipsMode
        | R::WeakHash
        | R::NeedsHsm2m
        | R::DataTooLong
        | R::DuplicateKeyId
        | R::BadSignature
        | R::KeyNotExtractable
        | R::TrustedKeyNeeded
        | R::TrustedKeyDecrypts
        | R::TemplateExcludesKey
        | R::WrappedKeyInvalid
        | R::TooManyCertificates
        // Only `cloudhsm-cli` manages mutual TLS.
        | R::TrustAnchorInvalid
        | R::TooManyTrustAnchors
        | R::TrustAnchorNeeded
        | R::ClientCertificateNeeded => NoAdvice,
    }
}

#[cfg(test)]
mod tests {
    use super::{Remedy, remedy_for};
    use crate::tools::{cmu, kmu};
    use protocol::Refusal;

    #[test]
    fn advice_names_only_existing_commands() {
        for refusal in Refusal::ALL {
            let Remedy::Line(line) = remedy_for(*refusal) else { continue };
            let (before, after) = line.split_once(" in key_mgmt_util").unwrap_or((line, ""));
            // Commands are the words in camel case, such as `listKeys`.
            let is_command =
                |word: &&str| word.starts_with(char::is_lowercase) && word.contains(char::is_uppercase);
            let words = |text: &'static str| text.split(|at: char| !at.is_alphanumeric()).filter(is_command);
            for word in words(before).chain(words(after)) {
                let is_known = cmu::COMMANDS.find(word).is_ok_and(|command| command.name == word)
                    || (line.contains("key_mgmt_util") && kmu::COMMANDS.find(word).is_ok());
                assert!(is_known, "{refusal:?}: {word}");
            }
        }
    }
}
