//! Each refusal of an HSM, with its way out. A new refusal does not compile without one.

use protocol::Refusal;

/// How people get on after a refusal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum WayOut {
    /// Its own text says it, or there is none.
    Said,
    /// The same whatever the HSMs hold.
    Line(&'static str),
    /// The command's help says what it takes.
    Help,
    /// Somebody has to log in.
    LogIn,
    /// Somebody else has to log in.
    LogInAsAnother,
    /// The password or the second factor was wrong: a few tries are left, or somebody has to unlock the user.
    Account,
    /// Another user is meant, or the HSM has no users yet but its first one.
    User,
    /// The user has to log out, or to be logged out.
    Sessions,
    /// Another key is meant, or it has to be copied.
    Key,
    /// The key's owner and sharers have to be copied first.
    UsersOfKey,
    /// The handle is another key's.
    OtherKey,
    /// The cluster needs an owner.
    Owner,
    /// Others have to approve it.
    Approvals,
}

/// The way out of a refusal.
#[expect(clippy::too_many_lines, reason = "a table with a line for each refusal")]
pub(super) fn way_out(refusal: Refusal) -> WayOut {
    use Refusal as R;
    use WayOut::{Account, Approvals, Help, Line, LogIn, LogInAsAnother, Owner, Said, Sessions, User};
    match refusal {
        R::LoginFailure | R::UserLockedOut | R::SignatureInvalid => Account,
        R::NoSuchUser => User,
        R::InvalidUserType => Line("The type must be CO, CU or PRECO"),
        R::InvalidInput => Help,
        R::NotLoggedIn => LogIn,
        R::NotAuthorized => LogInAsAnother,
        R::UserIsLoggedIn => Sessions,
        R::NotInitialized => Owner,
        R::MxnAuthFailed => Approvals,

        R::InvalidHandle => WayOut::Key,
        R::KeyAccessDenied => Line("Only the key's owner may do this, or let others use the key: shareKey"),
        R::UserOwnsKeys => Line("Delete the keys first, as that user in key_mgmt_util: findKey, deleteKey"),
        R::MaskedObjectForeign => {
            Line("What moves: users by createUser, keys by wrapKey and unWrapKey in key_mgmt_util")
        }
        R::MaskedOwnerMissing => WayOut::UsersOfKey,
        R::HandleTaken => WayOut::OtherKey,

        R::PublicKeyInvalid => Line("cloudhsm_mgmt_util sign --public-key writes the right file"),
        R::PublicKeyTaken => Line("Each user needs a key of their own: openssl genrsa -out <file> 2048"),
        R::NoMValue => Line("Services 3 and 4 have one; a key gets its own when it is made"),
        R::OfficerNeeded => Line("Another CO has to register a key first: registerQuorumPubKey"),
        R::TooManyTokens => Line("delToken -all deletes yours"),
        R::TokenForeign | R::TokenGone | R::TokenOfAnother | R::TokenOfAnotherSession | R::TokenExpired => {
            Line("Get a new token in this session, and have it signed: getToken")
        }
        R::AlreadyApproved => Line("Somebody else has to sign, too"),
        R::ApproverNotRegistered => Line("The approver registers a key first: registerQuorumPubKey"),
        R::NotAnApprover => Line("COs approve services 3 and 4; who may use a key approves its use"),
        R::DigestUnknown => Line("Repeat the command: it writes new digests to sign"),
        R::DigestUnsigned => Line("Sign the file as it is now: cloudhsm_mgmt_util sign"),
        R::OlderRelease => Line("Update the program of the HSM, and start it again"),
        R::KeySuperseded | R::ReservationExpired => Line("Repeat the command"),
        R::Reserved => Line("Repeat the command when the other client is done"),
        R::ShuttingDown => Line("Repeat the command when the HSM runs again"),

        R::UserExists
        | R::PasswordChanged
        | R::LoginEnded
        | R::PasswordLength
        | R::TooManyUsers
        | R::StoreFailure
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
        | R::CopyIsOlder
        | R::CreatedAlready
        | R::DeletedAlready
        | R::CreatedWithSecondFactor => Said,

        // No command of the console uses keys.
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
        | R::ClientCertificateNeeded => Said,
    }
}

#[cfg(test)]
mod tests {
    use super::{WayOut, way_out};
    use crate::{cmu, kmu};
    use protocol::Refusal;

    #[test]
    fn every_command_that_a_line_names_exists_and_the_line_says_where() {
        for refusal in Refusal::ALL {
            let WayOut::Line(line) = way_out(*refusal) else { continue };
            let (here, there) = line.split_once(" in key_mgmt_util").unwrap_or((line, ""));
            let is_command =
                |word: &&str| word.starts_with(char::is_lowercase) && word.contains(char::is_uppercase);
            let words = |text: &'static str| text.split(|at: char| !at.is_alphanumeric()).filter(is_command);
            for word in words(here).chain(words(there)) {
                let is_known = cmu::COMMANDS.find(word).is_ok_and(|command| command.name == word)
                    || (line.contains("key_mgmt_util") && kmu::COMMANDS.find(word).is_ok());
                assert!(is_known, "{refusal:?}: {word}");
            }
        }
    }
}
