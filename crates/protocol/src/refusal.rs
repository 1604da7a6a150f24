//! The table of all errors that an HSM can return. Such an error is called a *refusal*.
//!
//! Several refusals concern quorum authentication, in which M users approve an operation by signing a *token*. M is the
//! *M value* of a key, or of a *service*, which is a class of operations. A CO is a crypto officer, a CU is a crypto
//! user, and the AU is the appliance user.

use serde::{Deserialize, Serialize};

/// Defines [`Refusal`] from rows of this form, in which `logged as` is optional:
///
/// ```text
/// Name = CODE, "text", logged as "text in the audit log";
/// ```
///
/// A row has `logged as` if the tools print a different text than the audit log, whose texts must never change.
macro_rules! refusals {
    ($(
        $(#[$doc:meta])*
        $name:ident = $code:literal, $text:literal $(, logged as $logged:literal)?;
    )*) => {
        /// The reason why an HSM rejected a request. Nothing has changed on the HSM, except for the counts of
        /// failed logins.
        ///
        /// New variants must be appended, and none may be removed: stores hold refusals by their position.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
        pub enum Refusal { $($(#[$doc])* $name,)* }

        impl Refusal {
            /// All variants.
            pub const ALL: &[Self] = &[$(Self::$name,)*];

            /// Returns the code in the audit log. Where AWS's code is unknown, this project has chosen one above
            /// 0x10000.
            #[must_use]
            pub fn code(self) -> u32 {
                match self { $(Self::$name => $code,)* }
            }

            /// Returns the text that the tools print after `failed:`.
            #[must_use]
            pub fn text(self) -> &'static str {
                match self { $(Self::$name => $text,)* }
            }

            /// Returns the text in the audit log. This text can never change: it is part of each record's hash, so
            /// older logs would no longer verify.
            #[must_use]
            pub fn logged(self) -> &'static str {
                match self { $(Self::$name => refusals!(@logged $text $(, $logged)?),)* }
            }
        }
    };
    (@logged $text:literal) => { $text };
    (@logged $text:literal, $logged:literal) => { $logged };
}

refusals! {
    /// The password is wrong.
    LoginFailure = 0xa3, "HSM Error: RET_USER_LOGIN_FAILURE";
    /// No user has this type and name.
    NoSuchUser = 0xce, "HSM Error: This user doesn't exist";
    /// The operation does not apply to users of this type.
    InvalidUserType = 0xdb, "invalid user type";
    /// Another user has this type and name.
    UserExists = 0x10001, "HSM Error: This user is already created";
    /// A name or another argument is invalid.
    InvalidInput = 0x10002, "HSM Error: Invalid input data/params";
    /// The password is too short or too long.
    PasswordLength = 0x10003, "min pswd len 7 and max pswd len 32";
    /// The operation needs a login.
    NotLoggedIn = 0x10004, "HSM Error: No user is logged in to do this operation";
    /// The logged-in user may not request this operation.
    NotAuthorized = 0x10005, "HSM Error: The current logged in user is not authorized to do this operation";
    /// The user has a session open.
    UserIsLoggedIn = 0x10006, "HSM Error: Deletion or Changing password of a logged in User is denied";
    /// Too many wrong passwords were given. The user is unlocked by a CO's `changePswd`, by `hsmd unlock`, or by a copy
    /// from another HSM that replaces the user.
    UserLockedOut = 0x10007, "HSM Error: This user is locked out after too many login failures";
    /// The HSM holds 1,024 users, or has reached a lower quota of its cluster type.
    TooManyUsers = 0x10008, "HSM Error: The maximum number of users is reached";
    /// Writing to disk failed, so the change may not be durable. The HSM tries its disk again before the next change.
    StoreFailure = 0x10009, "HSM Error: The change could not be stored, try again when the HSM's disk has space",
        logged as "HSM Error: The change could not be stored, no more changes until the HSM is restarted";
    /// The HSM has executed a different request with the same `OperationId`.
    OperationIdReused = 0x1000a, "HSM Error: Operation id is already used for another operation";
    /// The HSM is stopping.
    ShuttingDown = 0x1000b, "HSM Error: The HSM is shutting down";
    /// Memory or random numbers were unavailable. The HSM's log may have details.
    OutOfResources = 0x1000c, "HSM Error: The HSM is out of resources";
    /// No key has this handle.
    InvalidHandle = 0xa8, "HSM Error: Invalid object handle is passed to this operation";
    /// FIPS mode, or this HSM, does not allow such a key.
    PolicyViolation = 0xb3, "HSM Error: This operation violates the current configured/FIPS policies";
    /// The key belongs to another user.
    KeyAccessDenied = 0xc6, "HSM Error: Key Access is denied";
    /// The HSM holds 16,666 keys, or has reached a lower quota of its cluster type.
    TooManyKeys = 0x1000d, "HSM Error: The maximum number of keys is reached";
    /// The user still owns keys, which cannot outlive their owner.
    UserOwnsKeys = 0x1000e, "HSM Error: This user owns keys and cannot be deleted";
    /// OBJ_ATTR_DESTROYABLE is 0.
    KeyNotDestroyable = 0x1000f, "HSM Error: This key is not destroyable";
    /// The attribute is read-only.
    AttributeReadOnly = 0x10010, "HSM Error: This attribute is not modifiable";
    /// The masked object (an encrypted copy of a key or user) was altered, or holds a key where a user is expected, or
    /// the reverse.
    MaskedObjectInvalid = 0x10011, "HSM Error: The masked object is damaged or of another kind";
    /// The masked object was encrypted under another key: it comes from neither this cluster nor a related clone.
    MaskedObjectForeign = 0x10012, "HSM Error: The masked object belongs to another clone family",
        logged as "HSM Error: The masked object is of another clone family";
    /// A copied key names its owner, and the users that it is shared with. This HSM lacks one of those users.
    MaskedOwnerMissing = 0x10013, "HSM Error: The owner of the key, or a user it is shared with, doesn't exist on this HSM";
    /// A copied key cannot be inserted, because a different key has its handle. A copy can replace only the same key.
    HandleTaken = 0x10014, "HSM Error: Another key has this handle on this HSM";
    /// The owner's CA has not yet certified the cluster, so the HSM serves only requests with `Access::Public`.
    NotInitialized = 0x10015, "HSM Error: The cluster is not initialized";
    /// The operation needs a quorum, and no token has enough approvals.
    MxnAuthFailed = 0x10016, "RET_MXN_AUTH_FAILED";
    /// The bytes are another type of key, or not a key.
    PublicKeyInvalid = 0x10017, "HSM Error: The public key is not an RSA key of 2048 bits";
    /// Another user has registered the key, so one person could approve twice.
    PublicKeyTaken = 0x10018, "HSM Error: The public key is registered for another user";
    /// `registerQuorumPubKey` would replace the user's second factor.
    PublicKeyIsSecondFactor = 0x10019, "HSM Error: The key is the second factor of this user, changePswd -2fa changes it";
    /// The signature is over other data, by another key, or damaged.
    SignatureInvalid = 0x1001a, "HSM Error: The signature does not verify";
    /// M is out of range. If it exceeded the number of COs, nothing could be approved.
    MValueInvalid = 0x1001b, "HSM Error: M must be 2 to 8 and no more than the number of COs",
        logged as "HSM Error: M is to be 2 to 8, and at most the number of COs with a registered key";
    /// Service 4 (`MiscCo`) approves all changes of M values. If its M were lower than that of service 3
    /// (`UserManagement`) or 7 (`Cluster`), fewer COs could bypass that service's quorum by lowering its M.
    MValueOrder = 0x1001c, "HSM Error: M of service 4 must be set first and must not be less than that of service 3",
        logged as "HSM Error: M of service 4 is to be set first, and never below that of service 3";
    /// The service's operations need no approval, or each key has its own M value.
    NoMValue = 0x1001d, "HSM Error: This service has no M value that could be set";
    /// No approvals are required, so a token would be useless.
    NoQuorum = 0x1001e, "HSM Error: No approvals are needed for this, M is not set";
    /// The HSM holds 1,024 tokens, and none of them has expired.
    TooManyTokens = 0x1001f, "HSM Error: The maximum number of tokens is reached";
    /// The request for a token names a user other than the one who is logged in.
    TokenForAnother = 0x10020, "HSM Error: A token is given only to the user who is logged in",
        logged as "HSM Error: A token is given to the user who is logged in only";
    /// No token in the file was issued by this HSM.
    TokenForeign = 0x10021, "HSM Error: The token belongs to another HSM",
        logged as "HSM Error: The token is of another HSM";
    /// The HSM no longer has the token.
    TokenGone = 0x10022, "HSM Error: The token was used or deleted, or its login has ended";
    /// The token was issued to another user.
    TokenOfAnother = 0x10023, "HSM Error: The token belongs to another user",
        logged as "HSM Error: The token is of another user";
    /// The token was issued to the same user on another connection.
    TokenOfAnotherSession = 0x10024, "HSM Error: The token belongs to another session",
        logged as "HSM Error: The token is of another session";
    /// The token is older than ten minutes.
    TokenExpired = 0x10025, "HSM Error: The token has expired";
    /// Each approver counts only once.
    AlreadyApproved = 0x10026, "HSM Error: This approver has already approved the token",
        logged as "HSM Error: This approver has approved the token already";
    /// The approver has no key to verify the signature with.
    ApproverNotRegistered = 0x10027, "HSM Error: This approver has no registered public key";
    /// COs approve administrative operations, and a key's users approve its use. This user is neither.
    NotAnApprover = 0x10028, "HSM Error: This user may not approve this",
        logged as "HSM Error: This user is none of those who may approve this";
    /// The request would leave fewer than M COs who can approve, so nothing could be approved any more.
    OfficerNeeded = 0x10029, "HSM Error: Without this CO fewer than M approvers would be left",
        logged as "HSM Error: The quorum needs this CO, fewer than M would be left to approve";
    /// The user has a second factor, and the login carries no signature.
    SecondFactorMissing = 0x1002a, "HSM Error: This user logs in with a second factor, use -2fa and sign the digests";
    /// This session has no unused digest (the challenge that a second factor signs) for this user and purpose.
    DigestUnknown = 0x1002b, "HSM Error: No digest was given for this, or it was used already";
    /// The AU cannot have a second factor, and a CU cannot be created with one. A CU can add one later.
    SecondFactorForOfficers = 0x1002c, "HSM Error: Only a CO can have a second factor";
    /// The key's attributes forbid the operation, or its type does not match the mechanism.
    KeyUnfit = 0x1002d, "HSM Error: The key does not allow this, or the mechanism does not fit it";
    /// The request has no signature of the second-factor digest that the HSM issued last in this session.
    DigestUnsigned = 0x1002e, "HSM Error: The latest digest is not signed",
        logged as "HSM Error: The digest that was given last is not signed";
    /// AWS offers the service, but this HSM does not.
    ServiceNotOffered = 0x1002f, "HSM Error: This HSM does not offer this service";
    /// Inserting a copied key would undo a change that a quorum has approved since the copy was made.
    CopyIsOlder = 0x10030, "HSM Error: The copy is older than an approved change of this key",
        logged as "HSM Error: The copy is older than what was approved for this key since";
    /// The signature does not match the hash and the key.
    BadSignature = 0x1b, "CSP Error: ERR_BAD_PKCS_DATA";
    /// OBJ_ATTR_EXTRACTABLE is 0.
    KeyNotExtractable = 0x10031, "HSM Error: This key is not extractable";
    /// OBJ_ATTR_WRAP_WITH_TRUSTED is 1, and the wrapping key's OBJ_ATTR_TRUSTED is 0.
    TrustedKeyNeeded = 0x10032, "HSM Error: Only a trusted key may wrap this key";
    /// This key may have wrapped other keys whose values must stay secret, so it must not decrypt data: the plaintext
    /// could be one of those values. If it is a secret key with OBJ_ATTR_DECRYPT, `Encrypt` is refused too, because the
    /// result could not be decrypted.
    TrustedKeyDecrypts = 0x10033, "HSM Error: A trusted key, or one that only trusted keys may wrap, does not decrypt data";
    /// The wrapped key was altered or truncated, was wrapped with another key or mechanism, or is of another
    /// type. The cause is not disclosed, because it could help to recover the value.
    WrappedKeyInvalid = 0x10034, "HSM Error: The wrapped key cannot be unwrapped";
    /// The caller has already created the user with the same command, and the user still has that password.
    CreatedAlready = 0x10035, "HSM Error: This user is already created, by this command";
    /// An earlier attempt of this command deleted the user.
    DeletedAlready = 0x10036, "HSM Error: This user is already deleted, by this command";
    /// Like [`CreatedAlready`](Self::CreatedAlready), for a command that also set a second factor.
    CreatedWithSecondFactor = 0x10037, "HSM Error: This user is already created with a second factor, by this command";
    /// No program gives this refusal. It keeps the positions of the later ones.
    OlderRelease = 0x10038, "HSM Error: This HSM is of an older release, which cannot do this";
    /// The HSM holds 60 certificates.
    TooManyCertificates = 0x10039, "HSM Error: The maximum number of certificates is reached";
    /// The certificate is not a CA's, its key type is not allowed, or its chain is incomplete or out of
    /// order.
    TrustAnchorInvalid = 0x1003a, "HSM Error: This certificate cannot be a trust anchor";
    /// The HSM already has two trust anchors.
    TooManyTrustAnchors = 0x1003b, "HSM Error: The maximum number of trust anchors is reached";
    /// Without a trust anchor, no client could connect.
    TrustAnchorNeeded = 0x1003c, "HSM Error: Client certificates can be required only with a trust anchor";
    /// Only a client that has a certificate may change whether one is required.
    ClientCertificateNeeded = 0x1003d, "HSM Error: Only a connection with a client certificate can do this";
    /// The key does not match the wrap or unwrap template of the wrapping key.
    TemplateExcludesKey = 0x1003e, "HSM Error: The wrapping key's template does not allow this key";
    /// Another client has reserved the same resource for a change.
    Reserved = 0x1003f, "HSM Error: Another client is changing this, try again";
    /// A connection tried to join another connection's login with a ticket, but the password has changed since.
    PasswordChanged = 0x10040, "HSM Error: The password has changed since this login";
    /// The login that a connection tried to join or resume was ended, for example by `closeSessions`.
    LoginEnded = 0x10041, "HSM Error: This login was ended";
    /// The HSM is throttling. The request can be sent again.
    Busy = 0xbb, "HSM Error: HSM is already busy generating the keys(or random bytes) for another request.";
    /// The cluster's FIPS mode forbids the algorithm.
    NotInFipsMode = 0x10050, "HSM Error: FIPS mode does not allow Ed25519, 3DES key generation or 3DES encryption";
    /// FIPS mode forbids encryption with this padding, but allows signatures.
    RsaPkcs1InFipsMode = 0x10051, "HSM Error: FIPS mode does not allow RSA PKCS #1 v1.5 encryption, use OAEP";
    /// The hash of an ECDSA signature is weaker than the curve.
    WeakHash = 0x10052, "HSM Error: Digest security strength is weaker than the key security strength";
    /// hsm1.medium lacks the feature.
    NeedsHsm2m = 0x10053, "HSM Error: This operation needs HSM type hsm2m.medium";
    /// One call has more data than the mechanism allows.
    DataTooLong = 0x10054, "HSM Error: The data is longer than this mechanism allows in one call";
    /// Another key of the same class has the id.
    DuplicateKeyId = 0x10055, "HSM Error: Another key has this id";
    /// A new key is created on one HSM, and then inserted on all of them. This key was deleted or changed before the
    /// insertion arrived.
    KeySuperseded = 0x10056, "HSM Error: The key was deleted or changed while it was being created";
    /// The commit arrived after its reservation had expired. No other client has taken the resource since, so
    /// the commit may be sent again.
    ReservationExpired = 0x10057, "HSM Error: The change arrived too late, try again";
    /// The handle of a change refers to different keys on the HSMs that were to make it. No single HSM can see that, so
    /// the client gives this refusal.
    HandleAmbiguous = 0x10058, "HSM Error: This handle means different keys on different HSMs";
    /// Without this user, a key would have fewer users than must approve its use or its changes.
    KeyQuorumNeedsUser = 0x10059, "HSM Error: Too few users would remain for the quorum of a key";
    /// The HSM has the copied user or key in another version, and the request does not allow replacing that version.
    CopyDiffers = 0x1005a, "HSM Error: The HSM has a different version of this user or key";
    /// A trusted key decrypts no data, and neither does a key with its value or of its pair. One of these keys has
    /// encrypted data, or is from a release that did not record that, and one of them can still decrypt.
    KeyHasEncrypted = 0x1005b, "HSM Error: This key may have encrypted data, and can be trusted only once decrypt is turned off",
        logged as "HSM Error: This key has encrypted data, and can be trusted only once decrypt is turned off";
    /// A planned copy would undo a deletion that the HSM has made since the plan.
    DeletedSincePlan = 0x1005c, "HSM Error: This user or key was deleted here after the servers were compared";
    /// Another HSM's deletion does not cover the user or key, for example because it has been restored since.
    DeletionIsOlder = 0x1005d, "HSM Error: This user or key is newer than its deletion on the source";
    /// The HSM needs approvals for user management, so one CO may not repeat the deletions of another HSM.
    DeletionNeedsQuorum = 0x1005e, "HSM Error: With a quorum for user management, one CO cannot repeat a deletion";
    /// The caller has declared that it only reads, but this use of a key would be stored. For example, the first wrapping
    /// of a key that protects other keys marks its value.
    CallerOnlyReads = 0x1005f, "HSM Error: This would mark the key for good, but this run only reads; pass --rehearse",
        logged as "HSM Error: This would mark the key, but the caller only reads";
    /// The caller has declared that it only reads, and a wrong password would lock the user out. None was checked.
    LastTry = 0x10060, "HSM Error: This user has 1 try left, which check and record never use; log in once outside them",
        logged as "HSM Error: This user has 1 try left, and the caller only reads";
}

impl Refusal {
    /// Returns whether the refusal means that an earlier attempt of the same command already succeeded.
    #[must_use]
    pub fn is_of_repetition(self) -> bool {
        matches!(self, Self::CreatedAlready | Self::CreatedWithSecondFactor | Self::DeletedAlready)
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use super::Refusal;

    #[test]
    fn codes_and_texts_are_unique() {
        let codes: BTreeSet<_> = Refusal::ALL.iter().map(|refusal| refusal.code()).collect();
        let texts: BTreeSet<_> = Refusal::ALL.iter().map(|refusal| refusal.text()).collect();
        assert_eq!(codes.len(), Refusal::ALL.len());
        assert_eq!(texts.len(), Refusal::ALL.len());
    }
}
