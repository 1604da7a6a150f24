//! The functions of PKCS #11, in the standard's order. The macro `functions!` turns each entry below into an exported C
//! function, and into a field of the `CK_FUNCTION_LIST` that a program gets.
//!
//! An entry has a name, arguments, and a body that returns `Result<(), Error>`. The body converts the caller's pointers
//! to values, and leaves the work to other modules. An argument such as `data[length]` stands for two C arguments, a
//! pointer and its length. The body gets them as one `Result`, which is why it says `data?`.

use std::panic::{AssertUnwindSafe, catch_unwind};

use cryptoki_sys::{
    CK_BBOOL, CK_BYTE, CK_C_INITIALIZE_ARGS, CK_FLAGS, CK_INFO, CK_MECHANISM_INFO, CK_MECHANISM_TYPE,
    CK_OBJECT_HANDLE, CK_RV, CK_SESSION_HANDLE, CK_SESSION_INFO, CK_SLOT_ID, CK_SLOT_INFO, CK_TOKEN_INFO,
    CK_ULONG, CK_USER_TYPE, CK_VERSION, CKF_RW_SESSION, CKF_SERIAL_SESSION, CKR_GENERAL_ERROR, CKR_OK,
    CKU_USER,
};

use zeroize::Zeroizing;

use client::ops::Direction;
use protocol::random::MAX_RANDOM;

use crate::abi::{
    Attribute, AttributeOut, In, InArray, Out, OutArray, OutList, RawMechanism, functions, on_capable_thread,
};
use crate::attributes::Content;
use crate::buffer::count;
use crate::certificates::is_for_certificate;
use crate::error::Error;
use crate::library::{self, library, session, writable_session};
use crate::mechanism::{self, with as with_mechanism};
use crate::session::{Operation, Step};
use crate::template::{SearchCriteria, Template};
use crate::{attributes, certificates, derive, generate, import, info, key_templates, log, wrap};

type Session = CK_SESSION_HANDLE;
type Object = CK_OBJECT_HANDLE;
type Bytes<'call> = InArray<'call, CK_BYTE>;
type Attributes<'call> = InArray<'call, Attribute>;
type Buffer<'call> = OutList<'call, CK_BYTE>;
type Length<'call> = Out<'call, CK_ULONG>;
type Mechanism<'call> = In<'call, RawMechanism<'call>>;
/// A pointer that is only compared with null.
type Opaque<'call> = In<'call, u8>;

/// Runs the body of a function, logs its error, and returns the `CK_RV`. Panics are caught, because they must not
/// unwind into C. The body moves to another thread if the caller's thread cannot run it.
pub(crate) fn guarded(name: &str, function: impl FnOnce() -> Result<(), Error>) -> CK_RV {
    let code = on_capable_thread(|| {
        let result = catch_unwind(AssertUnwindSafe(function)).unwrap_or(Err(Error::Panic));
        let Err(error) = result else { return CKR_OK };
        let _ = catch_unwind(AssertUnwindSafe(|| log::failure(name, &error)));
        error.code()
    });
    code.unwrap_or(CKR_GENERAL_ERROR)
}

functions! {
    C_Initialize(arguments: In<CK_C_INITIALIZE_ARGS>) library::initialize(arguments.read().ok());
    C_Finalize(reserved: Opaque) if reserved.is_null() { library::finalize() } else { Err(Error::ArgumentsBad) };
    C_GetInfo(out: Out<CK_INFO>) library().and_then(|_| out.write(info::library()));
    C_GetFunctionList(list: Out<&'static Functions>) list.write(&FUNCTIONS);
    C_GetSlotList(_: CK_BBOOL, list[length]: OutList<CK_SLOT_ID>) {
        let ids = library()?.slot_ids();
        list?.put(|_| Ok(ids))
    };
    C_GetSlotInfo(id: CK_SLOT_ID, out: Out<CK_SLOT_INFO>) {
        library()?.slot(id)?;
        out.write(info::slot())
    };
    C_GetTokenInfo(id: CK_SLOT_ID, out: Out<CK_TOKEN_INFO>) {
        let library = library()?;
        let slot = library.slot(id)?;
        out.write(info::token(&slot, library.count_sessions(id)))
    };
    C_GetMechanismList(id: CK_SLOT_ID, list[length]: OutList<CK_MECHANISM_TYPE>) {
        let slot = library()?.slot(id)?;
        list?.put(|_| Ok(mechanism::list(&slot)))
    };
    C_GetMechanismInfo(id: CK_SLOT_ID, kind: CK_MECHANISM_TYPE, out: Out<CK_MECHANISM_INFO>) {
        let slot = library()?.slot(id)?;
        out.write(mechanism::info(&slot, kind)?)
    };
    C_InitToken(_: CK_SLOT_ID, _: Bytes, _: CK_ULONG, _: Bytes) unsupported();
    C_InitPIN(_: Session, _: Bytes, _: CK_ULONG) unsupported();
    C_SetPIN(_: Session, _: Bytes, _: CK_ULONG, _: Bytes, _: CK_ULONG) unsupported();
    C_OpenSession(id: CK_SLOT_ID, flags: CK_FLAGS, application: Opaque, notify: Opaque, out: Out<Session>) {
        if flags & CKF_SERIAL_SESSION == 0 {
            return Err(Error::SessionNotSerial);
        }
        // AWS's library does not support callbacks either.
        if !application.is_null() || !notify.is_null() {
            return Err(Error::Callback);
        }
        out.required()?.write(library()?.open_session(id, flags & CKF_RW_SESSION != 0)?)
    };
    C_CloseSession(handle: Session) library()?.close_session(handle);
    C_CloseAllSessions(id: CK_SLOT_ID) library()?.close_all_sessions(id);
    C_GetSessionInfo(handle: Session, out: Out<CK_SESSION_INFO>) {
        let session = session(handle)?;
        out.write(info::session(session.slot.id, session.is_writable, session.slot.is_logged_in()))
    };
    C_GetOperationState(_: Session, _: Buffer, _: Length) unsupported();
    C_SetOperationState(_: Session, _: Bytes, _: CK_ULONG, _: Object, _: Object) unsupported();
    C_Login(handle: Session, user_type: CK_USER_TYPE, pin[length]: Bytes) {
        let session = session(handle)?;
        if user_type != CKU_USER {
            return Err(Error::UserType);
        }
        session.slot.log_in(pin?)
    };
    C_Logout(handle: Session) session(handle)?.slot.log_out();
    C_CreateObject(handle: Session, template[length]: Attributes, out: Out<Object>) {
        let session = writable_session(handle)?;
        let out = out.required()?;
        let template = Template::consistent(template?)?;
        if is_for_certificate(&template) {
            return out.write(certificates::create(&session.slot, &template)?);
        }
        out.write(import::import_key(&session.slot, handle, &template)?)
    };
    C_CopyObject(_: Session, _: Object, _: Attributes, _: CK_ULONG, _: Out<Object>) unsupported();
    C_DestroyObject(handle: Session, key: Object) writable_session(handle)?.slot.destroy(key);
    C_GetObjectSize(_: Session, _: Object, _: Length) unsupported();
    C_GetAttributeValue(handle: Session, key: Object, requested[length]: OutArray<Attribute>) {
        let session = session(handle)?;
        let slot = &session.slot;
        let requested = requested?.attributes()?;
        if let Some(id) = slot.certificate(key) {
            let certificate = certificates::read(slot, id)?;
            let value = |kind| certificates::value(&certificate, kind).map(Content::Bytes);
            return attributes::fill_template(value, requested);
        }
        let kinds: Vec<_> = requested.iter().map(AttributeOut::kind).collect();
        let reader = key_templates::reader(slot, key, session.attributes(key, &requested)?, &kinds);
        attributes::fill_template(reader, requested)
    };
    C_SetAttributeValue(handle: Session, object: Object, template[length]: Attributes) {
        let session = writable_session(handle)?;
        // As with AWS's library, this function changes only certificates. The attributes of keys are changed with the
        // command-line tools, such as `cloudhsm-cli`.
        let id = session.slot.certificate(object).ok_or(Error::NotSupported)?;
        certificates::set(&session.slot, id, &Template::consistent(template?)?)
    };
    C_FindObjectsInit(handle: Session, template[length]: Attributes) {
        session(handle)?.find(&SearchCriteria::new(Template::read(template?)?))
    };
    C_FindObjects(handle: Session, list[capacity]: OutArray<Object>, length: Length) {
        let session = session(handle)?;
        let mut list = list?;
        // As with AWS's library, a null buffer counts the remaining objects without consuming them.
        if list.is_null() {
            return length.write(count(session.remaining()?));
        }
        let found = session.next_found(list.capacity()?)?;
        length.write(count(found.len()))?;
        list.append(&found)
    };
    C_FindObjectsFinal(handle: Session) session(handle)?.end_find();
    C_EncryptInit(handle: Session, mechanism: Mechanism, key: Object) {
        let session = session(handle)?;
        with_mechanism(&session.slot, &mechanism.read()?, |mechanism| {
            session.begin_cipher(mechanism, key, Direction::Encrypt)
        })
    };
    C_Encrypt(handle: Session, data[length]: Bytes, out[out_length]: Buffer) {
        session(handle)?.step(Operation::Encrypt, Step::Single, |session| {
            out?.put(|capacity| session.cipher(Direction::Encrypt, data?, capacity))
        })
    };
    C_EncryptUpdate(handle: Session, part[length]: Bytes, out[out_length]: Buffer) {
        session(handle)?.step(Operation::Encrypt, Step::Update, |session| {
            out?.put(|capacity| session.update_cipher(Direction::Encrypt, part?, capacity))
        })
    };
    C_EncryptFinal(handle: Session, out[out_length]: Buffer) {
        session(handle)?.step(Operation::Encrypt, Step::Final, |session| {
            out?.put(|capacity| session.finish_cipher(Direction::Encrypt, capacity))
        })
    };
    C_DecryptInit(handle: Session, mechanism: Mechanism, key: Object) {
        let session = session(handle)?;
        with_mechanism(&session.slot, &mechanism.read()?, |mechanism| {
            session.begin_cipher(mechanism, key, Direction::Decrypt)
        })
    };
    C_Decrypt(handle: Session, data[length]: Bytes, out[out_length]: Buffer) {
        session(handle)?.step(Operation::Decrypt, Step::Single, |session| {
            out?.put(|capacity| session.cipher(Direction::Decrypt, data?, capacity))
        })
    };
    C_DecryptUpdate(handle: Session, part[length]: Bytes, out[out_length]: Buffer) {
        session(handle)?.step(Operation::Decrypt, Step::Update, |session| {
            out?.put(|capacity| session.update_cipher(Direction::Decrypt, part?, capacity))
        })
    };
    C_DecryptFinal(handle: Session, out[out_length]: Buffer) {
        session(handle)?.step(Operation::Decrypt, Step::Final, |session| {
            out?.put(|capacity| session.finish_cipher(Direction::Decrypt, capacity))
        })
    };
    C_DigestInit(handle: Session, mechanism: Mechanism) {
        let session = session(handle)?;
        // No digest has a parameter, and PowerDNS 4.7 leaves the parameter's pointer and length uninitialized.
        let mechanism = mechanism.read_without_parameter()?;
        with_mechanism(&session.slot, &mechanism, |mechanism| session.begin_digest(mechanism))
    };
    C_Digest(handle: Session, data[length]: Bytes, out[out_length]: Buffer) {
        session(handle)?.step(Operation::Digest, Step::Single, |session| {
            out?.put(|capacity| session.digest(data?, capacity))
        })
    };
    C_DigestUpdate(handle: Session, part[length]: Bytes) {
        session(handle)?.step(Operation::Digest, Step::Update, |session| session.update_digest(part?))
    };
    C_DigestKey(_: Session, _: Object) unsupported();
    C_DigestFinal(handle: Session, out[out_length]: Buffer) {
        session(handle)?.step(Operation::Digest, Step::Final, |session| {
            out?.put(|capacity| session.digest(&[], capacity))
        })
    };
    C_SignInit(handle: Session, mechanism: Mechanism, key: Object) {
        let session = session(handle)?;
        with_mechanism(&session.slot, &mechanism.read()?, |mechanism| session.begin_sign(mechanism, key))
    };
    C_Sign(handle: Session, data[length]: Bytes, out[out_length]: Buffer) {
        session(handle)?.step(Operation::Sign, Step::Single, |session| {
            out?.put(|capacity| session.sign(data?, capacity))
        })
    };
    C_SignUpdate(handle: Session, part[length]: Bytes) {
        session(handle)?.step(Operation::Sign, Step::Update, |session| session.update_sign(part?))
    };
    C_SignFinal(handle: Session, out[out_length]: Buffer) {
        session(handle)?.step(Operation::Sign, Step::Final, |session| {
            out?.put(|capacity| session.sign(&[], capacity))
        })
    };
    C_SignRecoverInit(_: Session, _: Mechanism, _: Object) unsupported();
    C_SignRecover(_: Session, _: Bytes, _: CK_ULONG, _: Buffer, _: Length) unsupported();
    C_VerifyInit(handle: Session, mechanism: Mechanism, key: Object) {
        let session = session(handle)?;
        with_mechanism(&session.slot, &mechanism.read()?, |mechanism| session.begin_verify(mechanism, key))
    };
    C_Verify(handle: Session, data[length]: Bytes, signature[signature_length]: Bytes) {
        session(handle)?.step(Operation::Verify, Step::Single, |session| session.verify(data?, signature?))
    };
    C_VerifyUpdate(handle: Session, part[length]: Bytes) {
        session(handle)?.step(Operation::Verify, Step::Update, |session| session.update_verify(part?))
    };
    C_VerifyFinal(handle: Session, signature[length]: Bytes) {
        session(handle)?.step(Operation::Verify, Step::Final, |session| session.verify(&[], signature?))
    };
    C_VerifyRecoverInit(_: Session, _: Mechanism, _: Object) unsupported();
    C_VerifyRecover(_: Session, _: Bytes, _: CK_ULONG, _: Buffer, _: Length) unsupported();
    C_DigestEncryptUpdate(_: Session, _: Bytes, _: CK_ULONG, _: Buffer, _: Length) unsupported();
    C_DecryptDigestUpdate(_: Session, _: Bytes, _: CK_ULONG, _: Buffer, _: Length) unsupported();
    C_SignEncryptUpdate(_: Session, _: Bytes, _: CK_ULONG, _: Buffer, _: Length) unsupported();
    C_DecryptVerifyUpdate(_: Session, _: Bytes, _: CK_ULONG, _: Buffer, _: Length) unsupported();
    C_GenerateKey(
        handle: Session, mechanism: Mechanism, template[length]: Attributes, out: Out<Object>
    ) {
        let session = writable_session(handle)?;
        let out = out.required()?;
        let mechanism = mechanism.read()?;
        let template = Template::consistent(template?)?;
        out.write(with_mechanism(&session.slot, &mechanism, |mechanism| {
            generate::secret_key(&session.slot, handle, mechanism.secret_generator()?, &template)
        })?)
    };
    C_GenerateKeyPair(
        handle: Session, mechanism: Mechanism,
        public[public_length]: Attributes,
        private[private_length]: Attributes,
        public_out: Out<Object>, private_out: Out<Object>
    ) {
        let session = writable_session(handle)?;
        let public_out = public_out.required()?;
        let private_out = private_out.required()?;
        let mechanism = mechanism.read()?;
        let public = Template::consistent(public?)?;
        let private = Template::consistent(private?)?;
        let [public, private] = with_mechanism(&session.slot, &mechanism, |mechanism| {
            generate::key_pair(&session.slot, handle, mechanism.pair_generator()?, &public, &private)
        })?;
        public_out.write(public).and(private_out.write(private))
    };
    C_WrapKey(
        handle: Session, mechanism: Mechanism, wrapping: Object, key: Object, out[out_length]: Buffer
    ) {
        let session = session(handle)?;
        let mechanism = mechanism.read()?;
        out?.put(|capacity| {
            with_mechanism(&session.slot, &mechanism, |mechanism| {
                wrap::wrap_key(&session.slot, (mechanism.key_wrap()?, wrapping), key, capacity)
            })
        })
    };
    C_UnwrapKey(
        handle: Session, mechanism: Mechanism, unwrapping: Object, wrapped[wrapped_length]: Bytes,
        template[length]: Attributes, out: Out<Object>
    ) {
        let session = writable_session(handle)?;
        let out = out.required()?;
        let mechanism = mechanism.read()?;
        let wrapped = wrapped?;
        let template = Template::consistent(template?)?;
        out.write(with_mechanism(&session.slot, &mechanism, |mechanism| {
            wrap::unwrap_key(&session.slot, handle, (mechanism.key_wrap()?, unwrapping), wrapped, &template)
        })?)
    };
    C_DeriveKey(
        handle: Session, mechanism: Mechanism, base: Object, template[length]: Attributes,
        out: Out<Object>
    ) {
        let session = writable_session(handle)?;
        let out = out.required()?;
        let mechanism = mechanism.read()?;
        let template = Template::consistent(template?)?;
        out.write(with_mechanism(&session.slot, &mechanism, |mechanism| {
            derive::derive_key(&session.slot, handle, (mechanism.kdf()?, base), &template)
        })?)
    };
    C_SeedRandom(_: Session, _: Bytes, _: CK_ULONG) unsupported();
    C_GenerateRandom(handle: Session, out[length]: OutArray<CK_BYTE>) {
        let session = session(handle)?;
        let mut out = out?;
        // One request returns at most `MAX_RANDOM` bytes. Each `append` reduces the remaining capacity.
        while let left @ 1.. = out.capacity()? {
            let mut random = Zeroizing::new(vec![0; left.min(MAX_RANDOM as usize)]);
            session.slot.client.random(&mut random)?;
            out.append(&random)?;
        }
        Ok(())
    };
    C_GetFunctionStatus(_: Session) Err(Error::NotParallel);
    C_CancelFunction(_: Session) Err(Error::NotParallel);
    C_WaitForSlotEvent(_: CK_FLAGS, _: Out<CK_SLOT_ID>, _: Bytes) unsupported();
}

fn unsupported() -> Result<(), Error> {
    Err(Error::NotSupported)
}
