//! The model HSM with three CUs and a CO logged in, and shorthands for their requests.

use hsm::{SessionId, Verdict};
use protocol::attribute::{Attribute, Attributes, ReadAttributes, SetAttribute, Value as Setting};
use protocol::creation::{CreateKeys, KeySource, Property};
use protocol::flags::Flags;
use protocol::key::{
    GenerateByTemplate, GenerateKey, KeyHandle, KeySpec, KeyTemplate, ShareKey, Sharing, Template,
};
use protocol::masked::{ExtractKey, HandleChoice, InsertKey, InsertOutcome, MaskedObject, OnConflict};
use protocol::user::{UserId, UserType};
use protocol::wrap::{UnwrapHost, UnwrapKey, WrapForImport, WrapHost, WrapKey, WrappedBytes};
use protocol::wrapping::WrapMechanism;
use protocol::{Operation, Refusal, SecretBytes};

use crate::keys::key_template;
use crate::model::{self, World};
use crate::symbolic_crypto::{Blob, Value};

pub(crate) const ALICE: SessionId = SessionId(1);
pub(crate) const BOB: SessionId = SessionId(2);
pub(crate) const CARL: SessionId = SessionId(3);
pub(crate) const OFFICER: SessionId = SessionId(4);

/// Returns the user ID of the CU on this session.
pub(crate) fn id(session: SessionId) -> UserId {
    UserId(session.0 + 2)
}

pub(crate) const AES: KeySpec = KeySpec::Aes { bytes: 32 };
pub(crate) const RSA: KeySpec = KeySpec::Rsa { bits: 2048 };

pub(crate) struct Simulation {
    pub(crate) world: World,
}

impl Simulation {
    pub(crate) fn new() -> Self {
        let mut sim = Self { world: World::with_users() };
        sim.log_in();
        sim
    }

    pub(crate) fn log_in(&mut self) {
        for (session, name) in [(ALICE, "alice"), (BOB, "bob"), (CARL, "carl")] {
            self.world.execute(&model::login(UserType::Cu, name, true), session);
        }
        self.world.execute(&model::login(UserType::Co, "officer", true), OFFICER);
    }

    pub(crate) fn send<O: Operation>(
        &mut self,
        caller: SessionId,
        operation: O,
    ) -> Result<O::Reply, Refusal> {
        match self.world.execute(&operation.into_request(), caller).verdict {
            Verdict::Reply(reply) => Ok(O::reply(reply).unwrap()),
            Verdict::Refused(refusal) => Err(refusal),
            Verdict::Needs(_) => panic!("all work was done"),
        }
    }

    pub(crate) fn generate(&mut self, caller: SessionId, spec: KeySpec) -> Vec<KeyHandle> {
        self.send(caller, GenerateKey { spec, template: Template::default() }).unwrap()
    }

    pub(crate) fn generate_aes(&mut self, caller: SessionId) -> KeyHandle {
        self.generate(caller, AES)[0]
    }

    /// Generates a key or a pair of alice's as a client does, with a list of properties for each key.
    pub(crate) fn generate_with(
        &mut self,
        spec: KeySpec,
        properties: Vec<Vec<Property>>,
    ) -> Result<Vec<KeyHandle>, Refusal> {
        let flags = Flags { wrap: true, unwrap: true, ..Flags::default() };
        let templates = vec![KeyTemplate { flags, ..key_template("", "") }; properties.len()];
        self.create(KeySource::Generate(GenerateByTemplate { spec, templates }), properties)
    }

    /// Creates keys of alice's, and commits them.
    pub(crate) fn create(
        &mut self,
        source: KeySource,
        properties: Vec<Vec<Property>>,
    ) -> Result<Vec<KeyHandle>, Refusal> {
        let mut handles = Vec::new();
        for key in self.send(ALICE, CreateKeys { source, properties })? {
            let object = self.mask(ALICE, key.handle)?;
            self.send(
                ALICE,
                InsertKey { object, place: HandleChoice::SameHandle, existing: OnConflict::Commit },
            )?;
            handles.push(key.handle);
        }
        Ok(handles)
    }

    /// Generates a key that a CO trusts and that is shared with the others.
    pub(crate) fn generate_trusted(&mut self, caller: SessionId, others: &[SessionId]) -> KeyHandle {
        let key = self.generate_aes(caller);
        self.share(caller, key, others);
        self.trust(key);
        key
    }

    pub(crate) fn share(&mut self, caller: SessionId, handle: KeyHandle, others: &[SessionId]) {
        let users = others.iter().map(|other| id(*other)).collect();
        self.send(caller, ShareKey::new(handle, users, Sharing::Share)).unwrap();
    }

    pub(crate) fn trust(&mut self, handle: KeyHandle) {
        self.set(OFFICER, handle, Attribute::Trusted, 1).unwrap();
    }

    pub(crate) fn set(
        &mut self,
        caller: SessionId,
        handle: KeyHandle,
        attribute: Attribute,
        flag: u8,
    ) -> Result<(), Refusal> {
        self.send(caller, SetAttribute { handle, attribute, value: Setting::Byte(flag) })
    }

    pub(crate) fn attributes(&mut self, caller: SessionId, handle: KeyHandle) -> Attributes {
        self.send(caller, ReadAttributes { handle }).unwrap()
    }

    pub(crate) fn wrap(
        &mut self,
        caller: SessionId,
        handle: KeyHandle,
        wrapping: KeyHandle,
    ) -> Result<WrappedBytes, Refusal> {
        let mechanism = WrapMechanism::AesWrapPad;
        self.send(caller, WrapKey { handle, wrapping, mechanism })
    }

    /// Unwraps with the mechanism and key type that the symbolic bytes name.
    pub(crate) fn unwrap(
        &mut self,
        caller: SessionId,
        wrapping: KeyHandle,
        wrapped: &WrappedBytes,
    ) -> Result<KeyHandle, Refusal> {
        self.unwrap_as(caller, wrapping, wrapped, Template::default())
    }

    pub(crate) fn unwrap_as(
        &mut self,
        caller: SessionId,
        wrapping: KeyHandle,
        wrapped: &WrappedBytes,
        template: Template,
    ) -> Result<KeyHandle, Refusal> {
        let Blob { mechanism, value: Value { class, key_type, .. }, .. } = Blob::read(wrapped).unwrap();
        let wrapped = wrapped.clone();
        self.send(caller, UnwrapKey { wrapping, mechanism, wrapped, class, key_type, flags: None, template })
    }

    pub(crate) fn wrap_data(
        &mut self,
        caller: SessionId,
        wrapping: KeyHandle,
        mechanism: WrapMechanism,
        value: Value,
    ) -> Result<WrappedBytes, Refusal> {
        let data = SecretBytes::new(value.to_bytes().into());
        self.send(caller, WrapForImport(WrapHost { wrapping, mechanism, data }))
    }

    /// Decrypts a wrapped value, and returns what the caller learns.
    pub(crate) fn decrypt(
        &mut self,
        caller: SessionId,
        wrapping: KeyHandle,
        wrapped: &WrappedBytes,
    ) -> Result<Value, Refusal> {
        let mechanism = Blob::read(wrapped).unwrap().mechanism;
        let wrapped = wrapped.clone();
        let sealed = self.send(caller, UnwrapHost { wrapping, mechanism, wrapped, recipient: vec![4] })?;
        Ok(Value::from_bytes(&sealed.sealed).unwrap())
    }

    pub(crate) fn mask(&mut self, caller: SessionId, handle: KeyHandle) -> Result<MaskedObject, Refusal> {
        self.send(caller, ExtractKey { handle })
    }

    pub(crate) fn insert(
        &mut self,
        caller: SessionId,
        object: &MaskedObject,
        place: HandleChoice,
    ) -> Result<KeyHandle, Refusal> {
        let object = object.clone();
        let existing = OnConflict::Replace;
        self.send(caller, InsertKey { object, place, existing })
            .map(|inserted: InsertOutcome<_>| *inserted.id())
    }
}
