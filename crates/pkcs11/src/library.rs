//! The state between `C_Initialize` and `C_Finalize`.
//!
//! A forked child does not inherit this state, so the child must call `C_Initialize` again.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use client::Client;
use cryptoki_sys::{CK_C_INITIALIZE_ARGS, CK_SESSION_HANDLE, CK_SLOT_ID};
use embedding::ProcessLocal;

use crate::error::Error;
use crate::session::Session;
use crate::setup::Setup;
use crate::slot::Slot;

static LIBRARY: ProcessLocal<Library> = ProcessLocal::empty();

/// The slots, one for each cluster, and their open sessions.
pub(crate) struct Library {
    pub(crate) slots: Vec<Arc<Slot>>,
    sessions: Mutex<Sessions>,
}

type Sessions = BTreeMap<CK_SESSION_HANDLE, Arc<Session>>;

/// The handle of the next session. The counter outlasts `C_Finalize`, so that an old handle never names a new session.
static NEXT_SESSION: AtomicU64 = AtomicU64::new(1);

/// The limit of AWS's library for one process.
const MAX_SESSIONS: usize = 1024;

/// Reads the configuration, and connects to every cluster in it.
pub(crate) fn initialize(arguments: Option<CK_C_INITIALIZE_ARGS>) -> Result<(), Error> {
    if let Some(arguments) = arguments {
        let has_mutexes = arguments.CreateMutex.is_some();
        // PKCS #11 requires either all four mutex functions or none.
        let others = [arguments.DestroyMutex, arguments.LockMutex, arguments.UnlockMutex];
        let is_partial = others.iter().any(|function| function.is_some() != has_mutexes);
        if !arguments.pReserved.is_null() || is_partial {
            return Err(Error::ArgumentsBad);
        }
        // The library cannot use the application's mutex functions, so it needs permission to use its own locks.
        if has_mutexes && arguments.flags & cryptoki_sys::CKF_OS_LOCKING_OK == 0 {
            return Err(Error::CantLock);
        }
    }
    if LIBRARY.get().is_some() {
        return Err(Error::AlreadyInitialized);
    }
    // `set` fails if another thread has initialized the library in the meantime.
    LIBRARY.set(Library::start()?).map(drop).map_err(|_| Error::AlreadyInitialized)
}

/// Closes all connections, and waits briefly until the HSMs have ended the logins.
pub(crate) fn finalize() -> Result<(), Error> {
    let library = library()?;
    LIBRARY.clear();
    Client::close_all(library.slots.iter().map(|slot| &slot.client));
    Ok(())
}

/// Returns the state, if this process has initialized it.
pub(crate) fn library() -> Result<Arc<Library>, Error> {
    LIBRARY.get().ok_or(Error::NotInitialized)
}

/// Returns an open session.
pub(crate) fn session(handle: CK_SESSION_HANDLE) -> Result<Arc<Session>, Error> {
    library()?.sessions().get(&handle).cloned().ok_or(Error::SessionHandle)
}

/// Returns an open session that may create, change and delete objects, which a read-only session may not.
pub(crate) fn writable_session(handle: CK_SESSION_HANDLE) -> Result<Arc<Session>, Error> {
    let session = session(handle)?;
    if session.is_writable { Ok(session) } else { Err(Error::SessionReadOnly) }
}

impl Library {
    fn start() -> Result<Self, Error> {
        let setup = Setup::read()?;
        let clusters = setup.clusters.iter().cloned().enumerate();
        let slots = clusters.map(|(index, cluster)| Slot::connect(index, cluster).map(Arc::new));
        // A failure to connect becomes `CKR_GENERAL_ERROR`, which AWS's library also returns if no HSM is reachable.
        let slots =
            slots.collect::<Result<_, _>>().map_err(|error| Error::NotConfigured(error.to_string()))?;
        Ok(Self { slots, sessions: Mutex::default() })
    }

    /// Returns the ids of the slots, in order.
    pub(crate) fn slot_ids(&self) -> Vec<CK_SLOT_ID> {
        self.slots.iter().map(|slot| slot.id).collect()
    }

    /// Returns the slot with this ID.
    pub(crate) fn slot(&self, id: CK_SLOT_ID) -> Result<Arc<Slot>, Error> {
        self.slots.iter().find(|slot| slot.id == id).cloned().ok_or(Error::SlotId)
    }

    pub(crate) fn open_session(&self, id: CK_SLOT_ID, is_writable: bool) -> Result<CK_SESSION_HANDLE, Error> {
        let slot = self.slot(id)?;
        let mut sessions = self.sessions();
        if sessions.len() >= MAX_SESSIONS {
            return Err(Error::SessionCount);
        }
        let handle = NEXT_SESSION.fetch_add(1, Ordering::Relaxed);
        sessions.insert(handle, Arc::new(Session::new(slot, is_writable)));
        Ok(handle)
    }

    /// Ends a session and deletes its session keys. Closing the last session of a slot also logs out.
    pub(crate) fn close_session(&self, handle: CK_SESSION_HANDLE) -> Result<(), Error> {
        let mut sessions = self.sessions();
        let closed = sessions.remove(&handle).ok_or(Error::SessionHandle)?;
        let is_last = !sessions.values().any(|other| other.slot.id == closed.slot.id);
        drop(sessions);
        if is_last && closed.slot.is_logged_in() {
            return closed.slot.log_out();
        }
        closed.slot.end_session(handle);
        Ok(())
    }

    /// Ends all sessions of a slot, and logs out.
    pub(crate) fn close_all_sessions(&self, id: CK_SLOT_ID) -> Result<(), Error> {
        let slot = self.slot(id)?;
        self.sessions().retain(|_, session| session.slot.id != id);
        if slot.is_logged_in() { slot.log_out() } else { Ok(()) }
    }

    /// Returns how many sessions a slot has, and how many of them are read/write.
    pub(crate) fn count_sessions(&self, id: CK_SLOT_ID) -> (usize, usize) {
        let sessions = self.sessions();
        let of_slot = || sessions.values().filter(|session| session.slot.id == id);
        (of_slot().count(), of_slot().filter(|session| session.is_writable).count())
    }

    fn sessions(&self) -> MutexGuard<'_, Sessions> {
        self.sessions.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
