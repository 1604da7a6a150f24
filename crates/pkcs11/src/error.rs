//! Why a call fails: a return value for the program, and words for the log.

use cryptoki_sys::{
    CK_RV, CKR_ACTION_PROHIBITED, CKR_ARGUMENTS_BAD, CKR_ATTRIBUTE_READ_ONLY, CKR_ATTRIBUTE_SENSITIVE,
    CKR_ATTRIBUTE_TYPE_INVALID, CKR_ATTRIBUTE_VALUE_INVALID, CKR_BUFFER_TOO_SMALL, CKR_CANT_LOCK,
    CKR_CRYPTOKI_ALREADY_INITIALIZED, CKR_CRYPTOKI_NOT_INITIALIZED, CKR_DATA_INVALID, CKR_DATA_LEN_RANGE,
    CKR_DEVICE_ERROR, CKR_DEVICE_MEMORY, CKR_ENCRYPTED_DATA_INVALID, CKR_ENCRYPTED_DATA_LEN_RANGE,
    CKR_FUNCTION_FAILED, CKR_FUNCTION_NOT_SUPPORTED, CKR_FUNCTION_REJECTED, CKR_GENERAL_ERROR,
    CKR_KEY_FUNCTION_NOT_PERMITTED, CKR_KEY_HANDLE_INVALID, CKR_KEY_NOT_WRAPPABLE, CKR_KEY_TYPE_INCONSISTENT,
    CKR_KEY_UNEXTRACTABLE, CKR_MECHANISM_INVALID, CKR_MECHANISM_PARAM_INVALID, CKR_OBJECT_HANDLE_INVALID,
    CKR_OPERATION_ACTIVE, CKR_OPERATION_NOT_INITIALIZED, CKR_PIN_INCORRECT, CKR_PIN_LOCKED,
    CKR_SESSION_COUNT, CKR_SESSION_HANDLE_INVALID, CKR_SESSION_PARALLEL_NOT_SUPPORTED, CKR_SESSION_READ_ONLY,
    CKR_SIGNATURE_INVALID, CKR_SIGNATURE_LEN_RANGE, CKR_SLOT_ID_INVALID, CKR_TEMPLATE_INCOMPLETE,
    CKR_TEMPLATE_INCONSISTENT, CKR_USER_ALREADY_LOGGED_IN, CKR_USER_NOT_LOGGED_IN, CKR_USER_TYPE_INVALID,
};

use protocol::Refusal;

/// A line of the table gives an error its return value and its words.
macro_rules! errors {
    ($($name:ident = $code:ident, $text:literal;)*) => {
        /// Why a call fails.
        #[derive(Debug, thiserror::Error)]
        pub enum Error {
            $(#[doc = $text] #[error($text)] $name,)*
            /// No configuration, or one that cannot be used.
            #[error("{0}")]
            NotConfigured(String),
            /// An HSM says no.
            #[error("{}", .0.text())]
            Refused(Refusal),
            /// An HSM that is needed does not answer.
            #[error("{0}")]
            NoHsm(String),
            /// The caller has room for fewer bytes than this.
            #[error("the buffer is shorter than {0} bytes")]
            TooShort(usize),
        }

        impl Error {
            /// The value that the function returns.
            #[must_use]
            pub fn code(&self) -> CK_RV {
                match self {
                    $(Self::$name => $code,)*
                    Self::NotConfigured(_) => CKR_GENERAL_ERROR,
                    Self::Refused(refusal) => code_of(*refusal),
                    Self::NoHsm(_) => CKR_DEVICE_ERROR,
                    Self::TooShort(_) => CKR_BUFFER_TOO_SMALL,
                }
            }
        }
    };
}

errors! {
    ActionProhibited = CKR_ACTION_PROHIBITED, "the key is not destroyable";
    AlreadyInitialized = CKR_CRYPTOKI_ALREADY_INITIALIZED, "C_Initialize was called before";
    AlreadyLoggedIn = CKR_USER_ALREADY_LOGGED_IN, "a user is logged in already";
    ArgumentsBad = CKR_ARGUMENTS_BAD, "a pointer is missing, or a length is impossible";
    AttributeReadOnly = CKR_ATTRIBUTE_READ_ONLY, "the HSM alone sets this attribute";
    AttributeSensitive = CKR_ATTRIBUTE_SENSITIVE, "this value does not leave the HSM";
    AttributeTypeInvalid = CKR_ATTRIBUTE_TYPE_INVALID, "keys of this kind do not have this attribute";
    AttributeValueInvalid = CKR_ATTRIBUTE_VALUE_INVALID, "the attribute cannot have this value";
    BadReply = CKR_DEVICE_ERROR, "an HSM's reply does not fit the request";
    CantLock = CKR_CANT_LOCK, "the library uses the system's locks, not the program's";
    Cryptography = CKR_GENERAL_ERROR, "AWS-LC failed, as it does without random numbers or memory";
    DataInvalid = CKR_DATA_INVALID, "the data is not a DigestInfo of a known hash";
    DataLength = CKR_DATA_LEN_RANGE, "the data is too long, too short, or not as long as a hash";
    EncryptedData = CKR_ENCRYPTED_DATA_INVALID, "the encrypted data was altered, or another key encrypted it";
    EncryptedDataLength = CKR_ENCRYPTED_DATA_LEN_RANGE, "encrypted data has another length";
    FunctionFailed = CKR_FUNCTION_FAILED, "the key must be available on at least 2 HSMs before being used; \
        \"disable_key_availability_check\": true in cloudhsm-pkcs11.cfg allows one";
    IvNotZero = CKR_MECHANISM_PARAM_INVALID, "Iv invalid. Reason: Expect IV to be all 0; the HSM generates the IV, and \
        writes it there";
    KeyFixed = CKR_ATTRIBUTE_VALUE_INVALID, "HSMs hold only keys with CKA_PRIVATE, CKA_MODIFIABLE and CKA_SENSITIVE, and \
        without CKA_TRUSTED; pkcs11-tool needs --private for it";
    KdfNeeded = CKR_MECHANISM_PARAM_INVALID, "CKD_NULL is allowed only with \"enable_ecdh_without_kdf\": true in \
        cloudhsm-pkcs11.cfg";
    KeyHandle = CKR_KEY_HANDLE_INVALID, "no key has this handle";
    KeyType = CKR_KEY_TYPE_INCONSISTENT, "the mechanism is for another type of key";
    MechanismInvalid = CKR_MECHANISM_INVALID, "the mechanism is not offered for this";
    MechanismParameter = CKR_MECHANISM_PARAM_INVALID, "the mechanism's parameter is wrong";
    NoCertificates = CKR_ATTRIBUTE_VALUE_INVALID, "certificates are kept only with \"enable_certificate_storage\": true in \
        cloudhsm-pkcs11.cfg";
    NotInitialized = CKR_CRYPTOKI_NOT_INITIALIZED, "C_Initialize was not called in this process";
    NotLoggedIn = CKR_USER_NOT_LOGGED_IN, "nobody is logged in";
    NotPermitted = CKR_KEY_FUNCTION_NOT_PERMITTED, "the key's attributes do not permit this";
    NotSupported = CKR_FUNCTION_NOT_SUPPORTED, "the library does not have this function";
    ObjectHandle = CKR_OBJECT_HANDLE_INVALID, "no object has this handle";
    OperationActive = CKR_OPERATION_ACTIVE, "the session has not finished an earlier operation of this kind";
    OperationNotInitialized = CKR_OPERATION_NOT_INITIALIZED, "the session has not begun such an operation";
    Panic = CKR_GENERAL_ERROR, "a fault of this library; standard error has the place";
    PinIncorrect = CKR_PIN_INCORRECT, "the PIN is not `user:password` of a crypto user";
    SessionCount = CKR_SESSION_COUNT, "the program has 1,024 sessions open";
    SessionHandle = CKR_SESSION_HANDLE_INVALID, "no session has this handle";
    SessionNotSerial = CKR_SESSION_PARALLEL_NOT_SUPPORTED, "C_OpenSession needs the flag CKF_SERIAL_SESSION";
    SessionReadOnly = CKR_SESSION_READ_ONLY, "the session is read-only";
    SignatureLength = CKR_SIGNATURE_LEN_RANGE, "a signature by this key has another length";
    SlotId = CKR_SLOT_ID_INVALID, "no slot has this id";
    TemplateIncomplete = CKR_TEMPLATE_INCOMPLETE, "the template lacks an attribute that such a key needs";
    TemplateInconsistent = CKR_TEMPLATE_INCONSISTENT, "the template's attributes do not go together";
    UserType = CKR_USER_TYPE_INVALID, "only CKU_USER can log in";
}

impl Error {
    /// For functions that take any object, and not only keys.
    pub(crate) fn of_object(error: client::Error) -> Self {
        if error.is_gone() { Self::ObjectHandle } else { error.into() }
    }

    /// Whether an operator should hear of it: programs try out much that is simply not there.
    pub(crate) fn is_trouble(&self) -> bool {
        match self {
            Self::NotConfigured(_)
            | Self::Refused(_)
            | Self::NoHsm(_)
            | Self::FunctionFailed
            | Self::BadReply
            | Self::Cryptography
            | Self::Panic => true,
            // Nobody logs in or makes a key only to see whether it is possible.
            Self::PinIncorrect
            | Self::NoCertificates
            | Self::KdfNeeded
            | Self::IvNotZero
            | Self::KeyFixed
            | Self::AttributeValueInvalid
            | Self::AttributeReadOnly
            | Self::TemplateIncomplete
            | Self::TemplateInconsistent => true,
            _ => false,
        }
    }
}

/// The return values for an HSM's refusals. All others are a function that failed.
const CODES: &[(Refusal, CK_RV)] = &[
    (Refusal::LoginFailure, CKR_PIN_INCORRECT),
    (Refusal::NoSuchUser, CKR_PIN_INCORRECT),
    (Refusal::UserLockedOut, CKR_PIN_LOCKED),
    (Refusal::InvalidInput, CKR_ARGUMENTS_BAD),
    (Refusal::NotLoggedIn, CKR_USER_NOT_LOGGED_IN),
    (Refusal::InvalidHandle, CKR_KEY_HANDLE_INVALID),
    (Refusal::KeyAccessDenied, CKR_KEY_HANDLE_INVALID),
    (Refusal::PolicyViolation, CKR_ATTRIBUTE_VALUE_INVALID),
    (Refusal::KeyNotDestroyable, CKR_ACTION_PROHIBITED),
    (Refusal::KeyUnfit, CKR_KEY_FUNCTION_NOT_PERMITTED),
    // The standard has it so.
    (Refusal::TemplateExcludesKey, CKR_KEY_HANDLE_INVALID),
    (Refusal::TrustedKeyDecrypts, CKR_KEY_FUNCTION_NOT_PERMITTED),
    (Refusal::KeyNotExtractable, CKR_KEY_UNEXTRACTABLE),
    (Refusal::TrustedKeyNeeded, CKR_KEY_NOT_WRAPPABLE),
    (Refusal::WrappedKeyInvalid, CKR_ENCRYPTED_DATA_INVALID),
    (Refusal::BadSignature, CKR_SIGNATURE_INVALID),
    (Refusal::MxnAuthFailed, CKR_FUNCTION_REJECTED),
    (Refusal::TooManyKeys, CKR_DEVICE_MEMORY),
    (Refusal::TooManyCertificates, CKR_FUNCTION_FAILED),
    (Refusal::RsaPkcs1InFipsMode, CKR_ENCRYPTED_DATA_INVALID),
    (Refusal::DataTooLong, CKR_DATA_LEN_RANGE),
    (Refusal::DuplicateKeyId, CKR_ATTRIBUTE_VALUE_INVALID),
    (Refusal::StoreFailure, CKR_DEVICE_ERROR),
    (Refusal::ShuttingDown, CKR_DEVICE_ERROR),
];

fn code_of(refusal: Refusal) -> CK_RV {
    CODES.iter().find(|(listed, _)| *listed == refusal).map_or(CKR_FUNCTION_FAILED, |(_, code)| *code)
}

impl From<client::Error> for Error {
    fn from(error: client::Error) -> Self {
        match error {
            client::Error::Refused(refusal) => Self::Refused(refusal),
            client::Error::Unaskable(reason) => Self::Refused(reason.refusal()),
            client::Error::Unavailable => Self::FunctionFailed,
            other => Self::NoHsm(other.to_string()),
        }
    }
}
