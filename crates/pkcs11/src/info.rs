//! The information about the library, its slots and its sessions, with the values of AWS's library.

use cryptoki_sys::{
    CK_FLAGS, CK_INFO, CK_SESSION_INFO, CK_SLOT_ID, CK_SLOT_INFO, CK_TOKEN_INFO, CK_UNAVAILABLE_INFORMATION,
    CK_VERSION, CKF_HW_SLOT, CKF_LOGIN_REQUIRED, CKF_RNG, CKF_RW_SESSION, CKF_SERIAL_SESSION,
    CKF_TOKEN_INITIALIZED, CKF_TOKEN_PRESENT, CKF_USER_PIN_INITIALIZED, CKS_RO_PUBLIC_SESSION,
    CKS_RO_USER_FUNCTIONS, CKS_RW_PUBLIC_SESSION, CKS_RW_USER_FUNCTIONS,
};

use crate::buffer::count;
use crate::slot::Slot;

const MANUFACTURER: &str = "CloudHSM";

/// The release of AWS's library that these values come from.
const RELEASE: CK_VERSION = CK_VERSION { major: 5, minor: 18 };

pub(crate) fn library() -> CK_INFO {
    CK_INFO {
        cryptokiVersion: CK_VERSION { major: 2, minor: 40 },
        manufacturerID: padded(MANUFACTURER),
        flags: 0,
        libraryDescription: padded("CloudHSM PKCS#11"),
        libraryVersion: RELEASE,
    }
}

pub(crate) fn slot() -> CK_SLOT_INFO {
    CK_SLOT_INFO {
        slotDescription: padded("CloudHSM cluster"),
        manufacturerID: padded(MANUFACTURER),
        flags: CKF_TOKEN_PRESENT | CKF_HW_SLOT,
        hardwareVersion: CK_VERSION { major: 0, minor: 0 },
        firmwareVersion: FIRMWARE,
    }
}

const FIRMWARE: CK_VERSION = CK_VERSION { major: 10, minor: 23 };

const TOKEN_FLAGS: CK_FLAGS = CKF_RNG | CKF_LOGIN_REQUIRED | CKF_USER_PIN_INITIALIZED | CKF_TOKEN_INITIALIZED;

/// Returns the token's information. The counts are of all sessions and of the read/write ones.
pub(crate) fn token(slot: &Slot, (sessions, writable_sessions): (usize, usize)) -> CK_TOKEN_INFO {
    CK_TOKEN_INFO {
        // Client SDK 3 labels its token `cavium`, and Client SDK 5 labels it `hsm1`.
        label: padded(if slot.config.has_sdk3_token() { "cavium" } else { "hsm1" }),
        manufacturerID: padded(MANUFACTURER),
        model: padded(slot.client.cluster_type().token_model()),
        serialNumber: padded(&slot.serial),
        flags: TOKEN_FLAGS,
        ulMaxSessionCount: 1024,
        ulSessionCount: count(sessions),
        ulMaxRwSessionCount: 1024,
        ulRwSessionCount: count(writable_sessions),
        // The PIN is `user:password`. A name has 1 to 31 characters, and a password has 7 to 32.
        ulMaxPinLen: 31 + 1 + 32,
        ulMinPinLen: 1 + 1 + 7,
        ulTotalPublicMemory: CK_UNAVAILABLE_INFORMATION,
        ulFreePublicMemory: CK_UNAVAILABLE_INFORMATION,
        ulTotalPrivateMemory: CK_UNAVAILABLE_INFORMATION,
        ulFreePrivateMemory: CK_UNAVAILABLE_INFORMATION,
        hardwareVersion: CK_VERSION { major: 0, minor: 0 },
        firmwareVersion: FIRMWARE,
        utcTime: padded(""),
    }
}

pub(crate) fn session(slot: CK_SLOT_ID, is_writable: bool, is_logged_in: bool) -> CK_SESSION_INFO {
    let state = match (is_writable, is_logged_in) {
        (false, false) => CKS_RO_PUBLIC_SESSION,
        (false, true) => CKS_RO_USER_FUNCTIONS,
        (true, false) => CKS_RW_PUBLIC_SESSION,
        (true, true) => CKS_RW_USER_FUNCTIONS,
    };
    let writable = if is_writable { CKF_RW_SESSION } else { 0 };
    CK_SESSION_INFO { slotID: slot, state, flags: CKF_SERIAL_SESSION | writable, ulDeviceError: 0 }
}

/// Pads a text with blanks, without a terminating NUL, as PKCS #11 requires.
fn padded<const N: usize>(text: &str) -> [u8; N] {
    let mut padded = [b' '; N];
    padded.iter_mut().zip(text.bytes()).for_each(|(target, byte)| *target = byte);
    padded
}
