//! The metadata of a request: which user, key or password it names, and who may send it.
//!
//! An HSM derives permissions, quorum approvals and the audit record from this metadata and from the table in
//! `operation.rs`. The code of an individual operation therefore cannot forget them.

use super::Secret;
use super::key_handle::KeyHandle;
use super::service::Service;
use super::user_type::UserType;

/// The metadata of one operation. By default an operation names no user or key.
///
/// A parameter named `listed` is the value in the operation's row of the table of operations. The method returns that
/// value, unless the operation overrides it because the result depends on the request's arguments.
pub trait RequestMetadata {
    /// Returns the user that the operation applies to.
    fn subject(&self) -> Option<(UserType, &str)> {
        None
    }

    /// Returns the key that the operation uses or changes.
    fn key(&self) -> Option<KeyHandle> {
        None
    }

    /// Returns a second key that the operation uses, such as a wrapping key. Each key needs its own quorum approvals.
    fn other_key(&self) -> Option<KeyHandle> {
        None
    }

    /// Returns the password in the request: one to log in with, or a new one.
    fn password(&self) -> Option<&Secret> {
        None
    }

    /// Returns whether the request carries second-factor signatures.
    fn is_signed(&self) -> bool {
        false
    }

    /// Returns who may send the request.
    fn access(&self, listed: Access) -> Access {
        listed
    }

    /// Returns the opcode for the audit log, or `None` if the request is not audited.
    fn opcode(&self, listed: Option<u16>) -> Option<u16> {
        listed
    }

    /// Returns the quorum service whose approvals the request may need.
    fn service(&self, listed: Option<Service>) -> Option<Service> {
        listed
    }
}

/// The users who may request an operation. An HSM checks this before anything else.
///
/// A CO is a crypto officer, a CU is a crypto user, and the AU is the appliance user.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Access {
    /// Anyone, without a login. A client sends the request even to an HSM whose certificate it has not verified.
    Public,
    /// Anyone, without a login. A client sends the request only to an HSM that has proved that it belongs to the
    /// cluster, for example because the request holds a secret, or the response is used for a login.
    Anyone,
    /// Any logged-in user.
    LoggedIn,
    /// A CO.
    Officer,
    /// A CO, or the user whom the request names.
    OfficerOrSelf,
    /// The user whom the request names, who must be a CO or a CU.
    Oneself,
    /// A CU.
    CryptoUser,
    /// A CO or the AU, who keep HSMs synchronized.
    Overseer,
    /// A CU, a CO or the AU.
    User,
    /// A placeholder in the row of `SetAttribute`. That operation's [`RequestMetadata::access`] replaces it with
    /// `Officer` or `CryptoUser`, depending on the attribute.
    ByAttribute,
}
