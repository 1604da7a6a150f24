//! The table of all errors that an HSM can return. Such an error is called a *refusal*.
//!
//! Several refusals concern quorum authentication, in which M users approve an operation by signing a *token*. M is the
//! *M value* of a key, or of a *service*, which is a class of operations. A CO is a crypto officer, a CU is a crypto
//! user, and the AU is the appliance user.

use serde::{Deserialize, Serialize};

/// Defines [`Refusal`] from rows of this form, in which `or` and `logged as` are optional:
///
/// ```text
/// VERSION: Name or Substitute = CODE, "text", logged as "text in the audit log";
/// ```
///
/// `VERSION` is the protocol version that added the refusal. Clients of an older version get the substitute instead.
/// A row has `logged as` if the tools print a different text than the audit log, whose texts must never change.
macro_rules! refusals {
    ($(
        $(#[$doc:meta])*
        $since:literal: $name:ident $(or $substitute:ident)? = $code:literal, $text:literal $(, logged as $logged:literal)?;
    )*) => {
        /// The reason why an HSM rejected a request. Nothing has changed on the HSM, except for the counts of
        /// failed logins.
        ///
        /// New variants must be appended: their order is the wire format.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
        pub enum Refusal { $($(#[$doc])* $name,)* }

        impl Refusal {
            /// All variants.
            pub const ALL: &[Self] = &[$(Self::$name,)*];

            /// Returns the first protocol version that has this refusal.
            #[must_use]
            pub fn since(self) -> u16 {
                match self { $(Self::$name => $since,)* }
            }

            /// Returns this refusal, or its substitute if clients of `version` do not know it. A client that
            /// cannot decode a response closes the connection, and so loses its login.
            #[must_use]
            pub fn as_known_to(self, version: u16) -> Self {
                match self {
                    $($(Self::$name if version < $since => Self::$substitute.as_known_to(version),)?)*
                    known => known,
                }
            }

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
    1: LoginFailure = 0xa3, "HSM Error: RET_USER_LOGIN_FAILURE";
    /// No user has this type and name.
    1: NoSuchUser = 0xce, "HSM Error: This user doesn't exist";
    /// The operation does not apply to users of this type.
    1: InvalidUserType = 0xdb, "invalid user type";
    /// Another user has this type and name.
    1: UserExists = 0x10001, "HSM Error: This user is already created";
    /// A name or another argument is invalid.
    1: InvalidInput = 0x10002, "HSM Error: Invalid input data/params";
    /// The password is too short or too long.
    1: PasswordLength = 0x10003, "min pswd len 7 and max pswd len 32";
    /// The operation needs a login.
    1: NotLoggedIn = 0x10004, "HSM Error: No user is logged in to do this operation";
    /// The logged-in user may not request this operation.
    1: NotAuthorized = 0x10005, "HSM Error: The current logged in user is not authorized to do this operation";
    /// The user has a session open.
    1: UserIsLoggedIn = 0x10006, "HSM Error: Deletion or Changing password of a logged in User is denied";
    /// Too many wrong passwords were given. The user is unlocked by a CO's `changePswd`, by `hsmd unlock`, or by a copy
    /// from another HSM that replaces the user.
    1: UserLockedOut = 0x10007, "HSM Error: This user is locked out after too many login failures";
    /// The HSM holds 1,024 users, or has reached a lower quota of its cluster type.
    1: TooManyUsers = 0x10008, "HSM Error: The maximum number of users is reached";
    /// Writing to disk failed, so the change may not be durable. The HSM tries its disk again before the next change.
    1: StoreFailure = 0x10009, "HSM Error: The change could not be stored, try again when the HSM's disk has space",
        logged as "HSM Error: The change could not be stored, no more changes until the HSM is restarted";
    /// The HSM has executed a different request with the same `OperationId`.
    1: OperationIdReused = 0x1000a, "HSM Error: Operation id is already used for another operation";
    /// The HSM is stopping.
    1: ShuttingDown = 0x1000b, "HSM Error: The HSM is shutting down";
    /// Memory or random numbers were unavailable. The HSM's log may have details.
    1: OutOfResources = 0x1000c, "HSM Error: The HSM is out of resources";
    /// No key has this handle.
    1: InvalidHandle = 0xa8, "HSM Error: Invalid object handle is passed to this operation";
    /// FIPS mode, or this HSM, does not allow such a key.
    1: PolicyViolation = 0xb3, "HSM Error: This operation violates the current configured/FIPS policies";
    /// The key belongs to another user.
    1: KeyAccessDenied = 0xc6, "HSM Error: Key Access is denied";
    /// The HSM holds 16,666 keys, or has reached a lower quota of its cluster type.
    1: TooManyKeys = 0x1000d, "HSM Error: The maximum number of keys is reached";
    /// The user still owns keys, which cannot outlive their owner.
    1: UserOwnsKeys = 0x1000e, "HSM Error: This user owns keys and cannot be deleted";
    /// OBJ_ATTR_DESTROYABLE is 0.
    1: KeyNotDestroyable = 0x1000f, "HSM Error: This key is not destroyable";
    /// The attribute is read-only.
    1: AttributeReadOnly = 0x10010, "HSM Error: This attribute is not modifiable";
    /// The masked object (an encrypted copy of a key or user) was altered, or holds a key where a user is expected, or
    /// the reverse.
    1: MaskedObjectInvalid = 0x10011, "HSM Error: The masked object is damaged or of another kind";
    /// The masked object was encrypted under another key: it comes from neither this cluster nor a related clone.
    1: MaskedObjectForeign = 0x10012, "HSM Error: The masked object belongs to another clone family",
        logged as "HSM Error: The masked object is of another clone family";
    /// A copied key names its owner, and the users that it is shared with. This HSM lacks one of those users.
    1: MaskedOwnerMissing = 0x10013, "HSM Error: The owner of the key, or a user it is shared with, doesn't exist on this HSM";
    /// A copied key cannot be inserted, because a different key has its handle. A copy can replace only the same key.
    1: HandleTaken = 0x10014, "HSM Error: Another key has this handle on this HSM";
    /// The owner's CA has not yet certified the cluster, so the HSM serves only requests with `Access::Public`.
    1: NotInitialized = 0x10015, "HSM Error: The cluster is not initialized";
    /// The operation needs a quorum, and no token has enough approvals.
    1: MxnAuthFailed = 0x10016, "RET_MXN_AUTH_FAILED";
    /// The bytes are another type of key, or not a key.
    1: PublicKeyInvalid = 0x10017, "HSM Error: The public key is not an RSA key of 2048 bits";
    /// Another user has registered the key, so one person could approve twice.
    1: PublicKeyTaken = 0x10018, "HSM Error: The public key is registered for another user";
    /// `registerQuorumPubKey` would replace the user's second factor.
    1: PublicKeyIsSecondFactor = 0x10019, "HSM Error: The key is the second factor of this user, changePswd -2fa changes it";
    /// The signature is over other data, by another key, or damaged.
    1: SignatureInvalid = 0x1001a, "HSM Error: The signature does not verify";
    /// M is out of range. If it exceeded the number of COs, nothing could be approved.
    1: MValueInvalid = 0x1001b, "HSM Error: M must be 2 to 8 and no more than the number of COs",
        logged as "HSM Error: M is to be 2 to 8, and at most the number of COs with a registered key";
    /// Service 4 (`MiscCo`) approves all changes of M values. If its M were lower than that of service 3
    /// (`UserManagement`) or 7 (`Cluster`), fewer COs could bypass that service's quorum by lowering its M.
    1: MValueOrder = 0x1001c, "HSM Error: M of service 4 must be set first and must not be less than that of service 3",
        logged as "HSM Error: M of service 4 is to be set first, and never below that of service 3";
    /// The service's operations need no approval, or each key has its own M value.
    1: NoMValue = 0x1001d, "HSM Error: This service has no M value that could be set";
    /// No approvals are required, so a token would be useless.
    1: NoQuorum = 0x1001e, "HSM Error: No approvals are needed for this, M is not set";
    /// The HSM holds 1,024 tokens, and none of them has expired.
    1: TooManyTokens = 0x1001f, "HSM Error: The maximum number of tokens is reached";
    /// The request for a token names a user other than the one who is logged in.
    1: TokenForAnother = 0x10020, "HSM Error: A token is given only to the user who is logged in",
        logged as "HSM Error: A token is given to the user who is logged in only";
    /// No token in the file was issued by this HSM.
    1: TokenForeign = 0x10021, "HSM Error: The token belongs to another HSM",
        logged as "HSM Error: The token is of another HSM";
    /// The HSM no longer has the token.
    1: TokenGone = 0x10022, "HSM Error: The token was used or deleted, or its login has ended";
    /// The token was issued to another user.
    1: TokenOfAnother = 0x10023, "HSM Error: The token belongs to another user",
        logged as "HSM Error: The token is of another user";
    /// The token was issued to the same user on another connection.
    1: TokenOfAnotherSession = 0x10024, "HSM Error: The token belongs to another session",
        logged as "HSM Error: The token is of another session";
    /// The token is older than ten minutes.
    1: TokenExpired = 0x10025, "HSM Error: The token has expired";
    /// Each approver counts only once.
    1: AlreadyApproved = 0x10026, "HSM Error: This approver has already approved the token",
        logged as "HSM Error: This approver has approved the token already";
    /// The approver has no key to verify the signature with.
    1: ApproverNotRegistered = 0x10027, "HSM Error: This approver has no registered public key";
    /// COs approve administrative operations, and a key's users approve its use. This user is neither.
    1: NotAnApprover = 0x10028, "HSM Error: This user may not approve this",
        logged as "HSM Error: This user is none of those who may approve this";
    /// The request would leave fewer than M COs who can approve, so nothing could be approved any more.
    1: OfficerNeeded = 0x10029, "HSM Error: Without this CO fewer than M approvers would be left",
        logged as "HSM Error: The quorum needs this CO, fewer than M would be left to approve";
    /// The user has a second factor, and the login carries no signature.
    1: SecondFactorMissing = 0x1002a, "HSM Error: This user logs in with a second factor, use -2fa and sign the digests";
    /// This session has no unused digest (the challenge that a second factor signs) for this user and purpose.
    1: DigestUnknown = 0x1002b, "HSM Error: No digest was given for this, or it was used already";
    /// The AU cannot have a second factor, and a CU cannot be created with one. A CU can add one later.
    1: SecondFactorForOfficers = 0x1002c, "HSM Error: Only a CO can have a second factor";
    /// The key's attributes forbid the operation, or its type does not match the mechanism.
    1: KeyUnfit = 0x1002d, "HSM Error: The key does not allow this, or the mechanism does not fit it";
    /// The request has no signature of the second-factor digest that the HSM issued last in this session.
    1: DigestUnsigned = 0x1002e, "HSM Error: The latest digest is not signed",
        logged as "HSM Error: The digest that was given last is not signed";
    /// AWS offers the service, but this HSM does not.
    1: ServiceNotOffered = 0x1002f, "HSM Error: This HSM does not offer this service";
    /// Inserting a copied key would undo a change that a quorum has approved since the copy was made.
    1: CopyIsOlder = 0x10030, "HSM Error: The copy is older than an approved change of this key",
        logged as "HSM Error: The copy is older than what was approved for this key since";
    /// The signature does not match the hash and the key.
    2: BadSignature or SignatureInvalid = 0x1b, "CSP Error: ERR_BAD_PKCS_DATA";
    /// OBJ_ATTR_EXTRACTABLE is 0.
    2: KeyNotExtractable or KeyUnfit = 0x10031, "HSM Error: This key is not extractable";
    /// OBJ_ATTR_WRAP_WITH_TRUSTED is 1, and the wrapping key's OBJ_ATTR_TRUSTED is 0.
    2: TrustedKeyNeeded or KeyUnfit = 0x10032, "HSM Error: Only a trusted key may wrap this key";
    /// This key may have wrapped other keys whose values must stay secret, so it must not decrypt data: the plaintext
    /// could be one of those values. If it is a secret key with OBJ_ATTR_DECRYPT, `Encrypt` is refused too, because the
    /// result could not be decrypted.
    2: TrustedKeyDecrypts or KeyUnfit = 0x10033, "HSM Error: A trusted key, or one that only trusted keys may wrap, does not decrypt data";
    /// The wrapped key was altered or truncated, was wrapped with another key or mechanism, or is of another
    /// type. The cause is not disclosed, because it could help to recover the value.
    2: WrappedKeyInvalid or InvalidInput = 0x10034, "HSM Error: The wrapped key cannot be unwrapped";
    /// The caller has already created the user with the same command, and the user still has that password.
    2: CreatedAlready or UserExists = 0x10035, "HSM Error: This user is already created, by this command";
    /// An earlier attempt of this command deleted the user.
    2: DeletedAlready or NoSuchUser = 0x10036, "HSM Error: This user is already deleted, by this command";
    /// Like [`CreatedAlready`](Self::CreatedAlready), for a command that also set a second factor.
    2: CreatedWithSecondFactor or UserExists = 0x10037, "HSM Error: This user is already created with a second factor, by this command";
    /// The HSM's protocol version lacks this request. The client reports this itself and sends nothing, because the HSM
    /// would close the connection.
    3: OlderRelease or ServiceNotOffered = 0x10038, "HSM Error: This HSM is of an older release, which cannot do this";
    /// The HSM holds 60 certificates.
    4: TooManyCertificates or OutOfResources = 0x10039, "HSM Error: The maximum number of certificates is reached";
    /// The certificate is not a CA's, its key type is not allowed, or its chain is incomplete or out of
    /// order.
    5: TrustAnchorInvalid or InvalidInput = 0x1003a, "HSM Error: This certificate cannot be a trust anchor";
    /// The HSM already has two trust anchors.
    5: TooManyTrustAnchors or OutOfResources = 0x1003b, "HSM Error: The maximum number of trust anchors is reached";
    /// Without a trust anchor, no client could connect.
    5: TrustAnchorNeeded or InvalidInput = 0x1003c, "HSM Error: Client certificates can be required only with a trust anchor";
    /// Only a client that has a certificate may change whether one is required.
    5: ClientCertificateNeeded or NotAuthorized = 0x1003d, "HSM Error: Only a connection with a client certificate can do this";
    /// The key does not match the wrap or unwrap template of the wrapping key.
    7: TemplateExcludesKey or KeyUnfit = 0x1003e, "HSM Error: The wrapping key's template does not allow this key";
    /// Another client has reserved the same resource for a change.
    8: Reserved or OutOfResources = 0x1003f, "HSM Error: Another client is changing this, try again";
    /// A connection tried to join another connection's login with a ticket, but the password has changed since.
    8: PasswordChanged or LoginFailure = 0x10040, "HSM Error: The password has changed since this login";
    /// The login that a connection tried to join or resume was ended, for example by `closeSessions`.
    8: LoginEnded or LoginFailure = 0x10041, "HSM Error: This login was ended";
    /// The HSM is throttling. The request can be sent again.
    9: Busy or OutOfResources = 0xbb, "HSM Error: HSM is already busy generating the keys(or random bytes) for another request.";
    /// The cluster's FIPS mode forbids the algorithm.
    9: NotInFipsMode or PolicyViolation = 0x10050, "HSM Error: FIPS mode does not allow Ed25519, 3DES key generation or 3DES encryption";
    /// FIPS mode forbids encryption with this padding, but allows signatures.
    9: RsaPkcs1InFipsMode or PolicyViolation = 0x10051, "HSM Error: FIPS mode does not allow RSA PKCS #1 v1.5 encryption, use OAEP";
    /// The hash of an ECDSA signature is weaker than the curve.
    9: WeakHash or PolicyViolation = 0x10052, "HSM Error: Digest security strength is weaker than the key security strength";
    /// hsm1.medium lacks the feature.
    9: NeedsHsm2m or PolicyViolation = 0x10053, "HSM Error: This operation needs HSM type hsm2m.medium";
    /// One call has more data than the mechanism allows.
    9: DataTooLong or InvalidInput = 0x10054, "HSM Error: The data is longer than this mechanism allows in one call";
    /// Another key of the same class has the id.
    9: DuplicateKeyId or InvalidInput = 0x10055, "HSM Error: Another key has this id";
    /// A new key is created on one HSM, and then inserted on all of them. This key was deleted or changed before the
    /// insertion arrived.
    11: KeySuperseded or HandleTaken = 0x10056, "HSM Error: The key was deleted or changed while it was being created";
    /// The commit arrived after its reservation had expired. No other client has taken the resource since, so
    /// the commit may be sent again.
    11: ReservationExpired or Reserved = 0x10057, "HSM Error: The change arrived too late, try again";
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
