//! A slot: one cluster, the login to it, and its keys.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use cryptoki_sys::{CK_OBJECT_HANDLE, CK_SESSION_HANDLE};

use client::ask::{NotDone, ask, ask_one, ask_one_this, by_login, holders};
use client::cluster::{Cluster, Failure, Question, Server};
use client::keys::{self, Created, Minimum, NotCreated, NotDeleted, Reach};
use client::login::{Joinable, NotLoggedIn};
use protocol::attribute::{Attributes, ReadAttributes};
use protocol::key::{DeleteKey, FindHeldKeys, FindKeys, KeyHandle, Lifetime};
use protocol::key_templates::{KeyTemplates, ReadKeyTemplates, SetKeyTemplates};
use protocol::random::{GenerateRandom, RandomBytes};
use protocol::session::Login;
use protocol::user::UserType;
use protocol::{Operation, Refusal, Secret, SecretBytes};

use crate::carrier::Carrier;
use crate::certificates::Certificates;
use crate::error::Error;
use crate::objects::{Object, Objects};
use crate::pool::{Pool, in_reach};
use crate::setup::ClusterSetup;
use crate::template::Criteria;

/// The surroundings of new keys.
pub(crate) struct NewKeys {
    pub(crate) lifetime: Lifetime,
    /// The session that session keys end with.
    pub(crate) session: CK_SESSION_HANDLE,
    /// Those that each key has for others, in the order of the reply.
    pub(crate) templates: Vec<KeyTemplates>,
}

/// One cluster.
pub(crate) struct Slot {
    /// The id of the first HSM that was there.
    name: String,
    pool: Pool,
    objects: Mutex<Objects>,
    carrier: Mutex<Option<Carrier>>,
    /// The HSMs that must have a token key before it is used.
    minimum: usize,
    derives_bare: bool,
    /// If the configuration wants them.
    certificates: Option<Certificates>,
}

impl Slot {
    /// Connects to a cluster of the configuration.
    pub(crate) fn connect(
        ClusterSetup { dials, minimum, stores_certificates, derives_bare, retries }: ClusterSetup,
    ) -> Result<Self, Error> {
        let pool = Pool::connect(dials, retries)?;
        let name = pool
            .call(async |cluster| Ok(cluster.servers().iter().find_map(Server::hsm_id).map(str::to_owned)))?;
        Ok(Self {
            name: name.unwrap_or_default(),
            pool,
            objects: Mutex::default(),
            carrier: Mutex::default(),
            minimum,
            derives_bare,
            certificates: stores_certificates.then(Certificates::default),
        })
    }

    pub(crate) fn pool(&self) -> &Pool {
        &self.pool
    }

    pub(crate) fn certificates(&self) -> Result<&Certificates, Error> {
        self.certificates.as_ref().ok_or(Error::NoCertificates)
    }

    /// Whether `CKD_NULL` is allowed.
    pub(crate) fn derives_bare(&self) -> bool {
        self.derives_bare
    }

    /// Random bytes of an HSM.
    pub(crate) fn random(&self, bytes: u32) -> Result<SecretBytes, Error> {
        let everywhere: Vec<usize> = (0..self.pool.servers()).collect();
        match self.ask(&everywhere, &GenerateRandom { bytes }) {
            Ok(RandomBytes(random)) if u32::try_from(random.expose().len()) == Ok(bytes) => Ok(random),
            Ok(_) => Err(Error::BadReply),
            Err(Error::Refused(Refusal::OlderRelease)) => {
                let mut random = vec![0; usize::try_from(bytes).unwrap_or_default()];
                aws_lc_rs::rand::fill(&mut random).map_err(|_| Error::Cryptography)?;
                Ok(SecretBytes::new(random.into()))
            }
            Err(error) => Err(error),
        }
    }

    pub(crate) fn name(&self) -> &str {
        &self.name
    }

    pub(crate) fn is_logged_in(&self) -> bool {
        self.pool.is_logged_in()
    }

    /// Logs a crypto user in, for all sessions.
    pub(crate) fn log_in(&self, pin: &[u8]) -> Result<(), Error> {
        if self.is_logged_in() {
            return Err(Error::AlreadyLoggedIn);
        }
        let pin = std::str::from_utf8(pin).map_err(|_| Error::PinIncorrect)?;
        let (name, password) = pin.split_once(':').ok_or(Error::PinIncorrect)?;
        let (name, password) = (name.to_owned(), Secret::new(password.to_owned()));
        let login = Login { user_type: UserType::Cu, name, password, second_factor: None };
        let joinable = self.pool.call(async |cluster| Ok(Joinable::log_in(cluster, login).await?))?;
        self.pool.set_login(joinable)
    }

    pub(crate) fn log_out(&self) -> Result<(), Error> {
        self.pool.log_out()?;
        *self.objects() = Objects::default();
        Ok(())
    }

    /// The keys that the user may use, and certificates.
    pub(crate) fn find(&self, criteria: &Criteria<'_>) -> Result<Vec<CK_OBJECT_HANDLE>, Error> {
        let mut found = self.find_keys(criteria)?;
        if let Some(certificates) = &self.certificates {
            found.extend(certificates.find(&self.pool, criteria.template())?);
        }
        Ok(found)
    }

    /// Token keys without the public ones of strangers, and the session keys of this program. Without a login there are none.
    fn find_keys(&self, criteria: &Criteria<'_>) -> Result<Vec<CK_OBJECT_HANDLE>, Error> {
        if !self.is_logged_in() {
            return Ok(Vec::new());
        }
        let matches =
            |handle: &CK_OBJECT_HANDLE| self.object(*handle).is_ok_and(|(_, key)| criteria.match_all(&key));
        let mut found = criteria.find().map_or(Ok(Vec::new()), |find| self.find_tokens(find))?;
        if !criteria.are_found() {
            found.retain(|handle| self.attributes(*handle).is_ok_and(|key| criteria.match_all(&key)));
        }
        let of_sessions = self.objects().of_sessions();
        found.extend(of_sessions.into_iter().filter(matches));
        Ok(found)
    }

    fn find_tokens(&self, find: &FindKeys) -> Result<Vec<CK_OBJECT_HANDLE>, Error> {
        let answers = self.pool.call(async |cluster| {
            Ok(ask(cluster, &cluster.everywhere(), FindHeldKeys { find: find.clone() }).await?)
        })?;
        let mut found: BTreeMap<KeyHandle, Vec<usize>> = BTreeMap::new();
        let (mut is_answered, mut failure) = (false, None);
        for (number, answer) in answers {
            match answer {
                Ok(keys) => {
                    is_answered = true;
                    keys.iter().for_each(|key| found.entry(*key).or_default().push(number));
                }
                Err(reason) => failure = Some(reason),
            }
        }
        if let Some(reason) = failure {
            // The others have the keys, too, and know if there is none.
            tracing::warn!("an HSM was not searched: {reason}");
            if !is_answered {
                return Err(reason.into());
            }
        }
        let object = |(key, holders)| Object { key, holders, attributes: None, session: None };
        Ok(found.into_iter().map(|found| self.objects().add(object(found))).collect())
    }

    /// The pair that carries keys into the HSMs. A new one is made for the first key, and if an HSM has lost the old one.
    pub(crate) fn carrier(&self, is_lost: bool) -> Result<Carrier, Error> {
        let known = self.carrier.lock().unwrap_or_else(PoisonError::into_inner).clone();
        if let Some(carrier) = known.filter(|_| !is_lost) {
            return Ok(carrier);
        }
        let made = self.pool.call(Carrier::make)?;
        *self.carrier.lock().unwrap_or_else(PoisonError::into_inner) = Some(made.clone());
        Ok(made)
    }

    /// A key with its attributes, which are asked for once.
    pub(crate) fn object(&self, handle: CK_OBJECT_HANDLE) -> Result<(Object, Arc<Attributes>), Error> {
        let object = self.known(handle)?;
        if let Some(attributes) = object.attributes.clone() {
            return Ok((object, attributes));
        }
        let attributes = Arc::new(self.attributes(handle)?);
        self.objects().learn(handle, &attributes);
        Ok((object, attributes))
    }

    /// A key that the program is about to use. A token key must be on enough HSMs: one HSM may fail.
    pub(crate) fn usable(&self, handle: CK_OBJECT_HANDLE) -> Result<(Object, Arc<Attributes>), Error> {
        let (object, attributes) = self.object(handle).map_err(|error| match error {
            Error::ObjectHandle => Error::KeyHandle,
            other => other,
        })?;
        if !attributes.token || object.holders.len() >= self.minimum {
            return Ok((object, attributes));
        }
        // It may have been copied since it was found.
        let holders = self.pool.call(async |cluster| Ok(holders(cluster, object.key).await))?;
        if holders.len() < self.minimum {
            return Err(Error::FunctionFailed);
        }
        let object = Object { holders, ..object };
        self.objects().add(object.clone());
        Ok((object, attributes))
    }

    /// The attributes of a key as they are now.
    pub(crate) fn attributes(&self, handle: CK_OBJECT_HANDLE) -> Result<Attributes, Error> {
        let object = self.known(handle)?;
        self.ask(&object.holders, &ReadAttributes { handle: object.key }).map_err(|error| match error {
            Error::Refused(Refusal::InvalidHandle | Refusal::KeyAccessDenied) => Error::ObjectHandle,
            other => other,
        })
    }

    /// The templates that a key has for others.
    pub(crate) fn templates(&self, object: &Object) -> Result<KeyTemplates, Error> {
        match self.ask(&object.holders, &ReadKeyTemplates { handle: object.key }) {
            // It knows of no templates.
            Err(Error::Refused(Refusal::OlderRelease)) => Ok(KeyTemplates::default()),
            answer => answer,
        }
    }

    /// [`Pool::ask`]
    pub(crate) fn ask<O: Operation + Clone>(
        &self,
        holders: &[usize],
        operation: &O,
    ) -> Result<O::Reply, Error> {
        self.pool.ask(holders, operation)
    }

    /// Has keys made: a token key on every HSM, a session key on one of these.
    pub(crate) fn create<O: Operation>(
        &self,
        makers: Option<&[usize]>,
        operation: O,
        handles: fn(&O::Reply) -> Vec<KeyHandle>,
        NewKeys { lifetime, session, templates }: NewKeys,
    ) -> Result<Vec<CK_OBJECT_HANDLE>, Error> {
        let (reach, session) = match lifetime {
            Lifetime::Token => (Reach::AllHsms(Minimum { hsms: self.minimum, timeout: None }), None),
            Lifetime::Session => (Reach::OneHsm, Some(session)),
        };
        let question = Question::new(operation)?;
        let Created { handles, copies } = self.pool.call(async |cluster| {
            let makers = makers.map_or_else(|| by_login(cluster), |makers| in_reach(cluster, makers));
            let made = ask_one_this(cluster, &makers, &question).await;
            let (maker, reply) = match made.map_err(|reason| (unanswered(&reason), reason)) {
                // It may have made the keys. Then it says so again, and makes no others.
                Err((Some(number), _)) => {
                    self.pool.heal(cluster).await;
                    ask_one_this(cluster, &[number], &question).await?
                }
                made => made.map_err(|(_, reason)| reason)?,
            };
            let handles = handles(&reply);
            give_templates(cluster, maker, &handles, templates).await?;
            let spread = keys::spread(cluster, maker, handles, reach, &mut |_| ()).await;
            let reason = match spread {
                Ok(created) => return Ok(created),
                Err(reason) => reason,
            };
            if let NotCreated::TooFew { left, .. } = &reason {
                // Copies on HSMs that were lost when they had got one.
                self.pool.heal(cluster).await;
                for (number, handle) in left {
                    ask(cluster, &[*number], DeleteKey { handle: *handle }).await?;
                }
            }
            Err(Error::NoHsm(reason.to_string()))
        })?;
        let object = |key| Object { key, holders: copies.holders(), attributes: None, session };
        Ok(handles.into_iter().map(|key| self.objects().add(object(key))).collect())
    }

    /// Deletes a key from every HSM.
    pub(crate) fn destroy(&self, handle: CK_OBJECT_HANDLE) -> Result<(), Error> {
        let object = self.known(handle)?;
        self.pool.call(async |cluster| match keys::delete(cluster, object.key).await {
            Ok(_) | Err(NotDeleted::NotFound(_)) => Ok(()),
            Err(NotDeleted::Unaskable(reason)) => Err(reason.into()),
            Err(NotDeleted::Refused(answers)) => {
                let failures =
                    answers.into_iter().filter_map(|(number, answer)| Some((number, answer.err()?)));
                Err(NotDone::Failed(failures.collect()).into())
            }
        })?;
        self.objects().remove(handle);
        Ok(())
    }

    /// Deletes the keys that end with a session.
    pub(crate) fn end_session(&self, session: CK_SESSION_HANDLE) {
        let ended = self.objects().of_session(session);
        for handle in ended {
            if let Err(error) = self.destroy(handle) {
                tracing::warn!("a session key stays until the program ends: {error}");
            }
        }
    }

    fn known(&self, handle: CK_OBJECT_HANDLE) -> Result<Object, Error> {
        self.objects().get(handle).cloned().ok_or(Error::ObjectHandle)
    }

    fn objects(&self) -> MutexGuard<'_, Objects> {
        self.objects.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Gives new keys their templates, before any other HSM has the keys. If that fails, there are no keys.
async fn give_templates(
    cluster: &mut Cluster,
    maker: usize,
    handles: &[KeyHandle],
    templates: Vec<KeyTemplates>,
) -> Result<(), Error> {
    for (handle, templates) in handles.iter().copied().zip(templates) {
        if templates.is_empty() {
            continue;
        }
        if let Err(reason) = ask_one(cluster, &[maker], SetKeyTemplates { handle, templates }).await {
            for handle in handles.iter().copied() {
                ask(cluster, &[maker], DeleteKey { handle }).await?;
            }
            return Err(reason.into());
        }
    }
    Ok(())
}

/// The HSM that was asked to make a change, and did not answer.
fn unanswered(reason: &NotDone) -> Option<usize> {
    let NotDone::Failed(failures) = reason else { return None };
    let is_unanswered = |(_, failure): &&(usize, Failure)| matches!(failure, Failure::NoAnswer(_));
    failures.iter().find(is_unanswered).map(|(number, _)| *number)
}

impl From<NotLoggedIn> for Error {
    fn from(reason: NotLoggedIn) -> Self {
        match reason {
            NotLoggedIn::Failed(failure) => failure.into(),
            NotLoggedIn::Unaskable(reason) => reason.into(),
            NotLoggedIn::NoServer => Self::NoHsm(reason.to_string()),
        }
    }
}
