//! Certificates as objects. They are public, and the HSMs keep them as they are: whatever they say, programs have to check.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, PoisonError};

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use aws_lc_rs::rand;
use cryptoki_sys::{
    CK_ATTRIBUTE_TYPE, CK_OBJECT_HANDLE, CK_ULONG, CKA_CERTIFICATE_CATEGORY, CKA_CERTIFICATE_TYPE,
    CKA_CHECK_VALUE, CKA_CLASS, CKA_COPYABLE, CKA_DESTROYABLE, CKA_END_DATE, CKA_ID, CKA_ISSUER, CKA_LABEL,
    CKA_MODIFIABLE, CKA_PRIVATE, CKA_PUBLIC_KEY_INFO, CKA_SERIAL_NUMBER, CKA_START_DATE, CKA_SUBJECT,
    CKA_TOKEN, CKA_TRUSTED, CKA_VALUE, CKC_X_509, CKO_CERTIFICATE,
};

use client::ask::{Answers, NotDone, ask};
use protocol::Refusal;
use protocol::stored_certificate::{
    CertificateId, ListCertificates, ReadCertificate, RemoveCertificate, StoreCertificate, StoredCertificate,
};

use crate::error::Error;
use crate::pool::Pool;
use crate::template::Template;

/// The certificates that the program knows by handles.
#[derive(Default)]
pub(crate) struct Certificates(Mutex<Vec<Known>>);

/// A certificate, and the HSMs that have it.
#[derive(Clone)]
struct Known {
    id: CertificateId,
    holders: Vec<usize>,
}

/// The handle of the first certificate. Keys begin at 1, and no HSM holds so many.
const FIRST: CK_OBJECT_HANDLE = 1 << 30;

/// Whether the handle is one of a certificate.
pub(crate) fn is_certificate(handle: CK_OBJECT_HANDLE) -> bool {
    handle >= FIRST
}

/// Whether the template is for certificates: for one to be made, or to be found.
pub(crate) fn is_for_certificate(template: &Template<'_>) -> bool {
    template.bytes(CKA_CLASS) == Some(number(CKO_CERTIFICATE).as_slice())
}

impl Certificates {
    /// Stores a new one in all HSMs.
    pub(crate) fn create(&self, pool: &Pool, template: &Template<'_>) -> Result<CK_OBJECT_HANDLE, Error> {
        let given = |kind| template.bytes(kind).is_some();
        if ![CKA_CERTIFICATE_TYPE, CKA_SUBJECT, CKA_VALUE].into_iter().all(given) {
            return Err(Error::TemplateIncomplete);
        }
        let mut certificate = StoredCertificate::default();
        change(&mut certificate, template)?;
        let mut id = CertificateId([0; 16]);
        rand::fill(&mut id.0).map_err(|_| Error::Cryptography)?;
        let holders = store(pool, id, &certificate)?;
        Ok(self.handle(Known { id, holders }))
    }

    /// Changes what the template names.
    pub(crate) fn set(
        &self,
        pool: &Pool,
        handle: CK_OBJECT_HANDLE,
        template: &Template<'_>,
    ) -> Result<(), Error> {
        let mut certificate = self.read(pool, handle)?;
        change(&mut certificate, template)?;
        store(pool, self.known(handle)?.id, &certificate).map(drop)
    }

    pub(crate) fn remove(&self, pool: &Pool, handle: CK_OBJECT_HANDLE) -> Result<(), Error> {
        let Known { id, holders } = self.known(handle)?;
        pool.call(async |cluster| done(ask(cluster, &holders, RemoveCertificate { id }).await?))?;
        Ok(())
    }

    /// The certificate as it is now.
    pub(crate) fn read(&self, pool: &Pool, handle: CK_OBJECT_HANDLE) -> Result<StoredCertificate, Error> {
        let Known { id, holders } = self.known(handle)?;
        let read = pool.ask(&holders, &ReadCertificate { id }).map_err(|error| match error {
            Error::Refused(Refusal::InvalidHandle) => Error::ObjectHandle,
            other => other,
        });
        Ok(*read?)
    }

    /// Those that have all values of a template.
    pub(crate) fn find(&self, pool: &Pool, template: &Template<'_>) -> Result<Vec<CK_OBJECT_HANDLE>, Error> {
        // Most searches are for keys.
        if !template.kinds().all(|kind| value(&StoredCertificate::default(), kind).is_ok()) {
            return Ok(Vec::new());
        }
        let listed =
            pool.call(async |cluster| Ok(ask(cluster, &cluster.everywhere(), ListCertificates).await?))?;
        let mut holders = BTreeMap::<CertificateId, Vec<usize>>::new();
        for (number, ids) in listed.into_iter().filter_map(|(number, answer)| Some((number, answer.ok()?))) {
            ids.into_iter().for_each(|id| holders.entry(id).or_default().push(number));
        }
        let mut found = Vec::new();
        for (id, holders) in holders {
            let handle = self.handle(Known { id, holders });
            let certificate = self.read(pool, handle)?;
            if template.all(|kind| value(&certificate, kind)) {
                found.push(handle);
            }
        }
        Ok(found)
    }

    /// The handle of a certificate: the one that it has, or a new one.
    fn handle(&self, known: Known) -> CK_OBJECT_HANDLE {
        let mut all = self.all();
        let place = all.iter().position(|other| other.id == known.id).unwrap_or(all.len());
        match all.get_mut(place) {
            Some(before) => *before = known,
            None => all.push(known),
        }
        FIRST.saturating_add(crate::buffer::count(place))
    }

    fn known(&self, handle: CK_OBJECT_HANDLE) -> Result<Known, Error> {
        let place = handle.checked_sub(FIRST).and_then(|place| usize::try_from(place).ok());
        place.and_then(|place| self.all().get(place).cloned()).ok_or(Error::ObjectHandle)
    }

    fn all(&self) -> MutexGuard<'_, Vec<Known>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Stores a certificate in all HSMs, or if one refuses, in none.
fn store(pool: &Pool, id: CertificateId, certificate: &StoredCertificate) -> Result<Vec<usize>, Error> {
    let store = StoreCertificate { id, certificate: Box::new(certificate.clone()) };
    pool.call(async |cluster| {
        let answers = ask(cluster, &cluster.everywhere(), store).await?;
        let stored: Vec<_> =
            answers.iter().filter(|(_, answer)| answer.is_ok()).map(|(number, _)| *number).collect();
        match done(answers) {
            Ok(()) => Ok(stored),
            Err(reason) => {
                let _ = ask(cluster, &stored, RemoveCertificate { id }).await;
                Err(reason)
            }
        }
    })
}

/// Whether at least one HSM has done it, and none refuses. One that is down misses it.
fn done(answers: Answers<()>) -> Result<(), Error> {
    let is_done = answers.iter().any(|(_, answer)| answer.is_ok());
    let failures = answers.into_iter().filter_map(|(number, answer)| Some((number, answer.err()?))).collect();
    match Error::from(NotDone::Failed(failures)) {
        Error::NoHsm(_) if is_done => Ok(()),
        reason => Err(reason),
    }
}

/// Sets what a template names. Much can have one value only.
fn change(certificate: &mut StoredCertificate, template: &Template<'_>) -> Result<(), Error> {
    for kind in template.kinds() {
        let given = template.bytes(kind).unwrap_or_default();
        let place = match kind {
            CKA_LABEL => {
                let label = std::str::from_utf8(given).map_err(|_| Error::AttributeValueInvalid)?;
                label.clone_into(&mut certificate.label);
                continue;
            }
            CKA_ID => &mut certificate.id,
            CKA_SUBJECT => &mut certificate.subject,
            CKA_ISSUER => &mut certificate.issuer,
            CKA_SERIAL_NUMBER => &mut certificate.serial_number,
            CKA_START_DATE => &mut certificate.start_date,
            CKA_END_DATE => &mut certificate.end_date,
            CKA_PUBLIC_KEY_INFO => &mut certificate.public_key_info,
            CKA_VALUE => &mut certificate.value,
            CKA_CHECK_VALUE => return Err(Error::AttributeReadOnly),
            kind if value(certificate, kind).map_err(|_| Error::TemplateInconsistent)? == given => continue,
            _ => return Err(Error::AttributeValueInvalid),
        };
        given.clone_into(place);
    }
    Ok(())
}

/// The value of an attribute.
pub(crate) fn value(certificate: &StoredCertificate, kind: CK_ATTRIBUTE_TYPE) -> Result<Vec<u8>, Error> {
    Ok(match kind {
        CKA_CLASS => number(CKO_CERTIFICATE),
        CKA_CERTIFICATE_TYPE => number(CKC_X_509),
        CKA_CERTIFICATE_CATEGORY => number(0),
        CKA_TOKEN | CKA_MODIFIABLE | CKA_DESTROYABLE => vec![1],
        CKA_PRIVATE | CKA_COPYABLE | CKA_TRUSTED => vec![0],
        CKA_LABEL => certificate.label.clone().into_bytes(),
        CKA_ID => certificate.id.clone(),
        CKA_SUBJECT => certificate.subject.clone(),
        CKA_ISSUER => certificate.issuer.clone(),
        CKA_SERIAL_NUMBER => certificate.serial_number.clone(),
        CKA_START_DATE => certificate.start_date.clone(),
        CKA_END_DATE => certificate.end_date.clone(),
        CKA_PUBLIC_KEY_INFO => certificate.public_key_info.clone(),
        CKA_VALUE => certificate.value.clone(),
        CKA_CHECK_VALUE => {
            let hash = digest(&SHA1_FOR_LEGACY_USE_ONLY, &certificate.value);
            hash.as_ref().iter().take(3).copied().collect()
        }
        _ => return Err(Error::AttributeTypeInvalid),
    })
}

fn number(number: CK_ULONG) -> Vec<u8> {
    number.to_ne_bytes().to_vec()
}
