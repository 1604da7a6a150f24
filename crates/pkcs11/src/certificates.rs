//! Certificate objects, which applications create, find, read and change.
//!
//! Certificates are public objects. The HSMs store them unchecked, so applications must validate them.

use aws_lc_rs::digest::{SHA1_FOR_LEGACY_USE_ONLY, digest};
use cryptoki_sys::{
    CK_ATTRIBUTE_TYPE, CK_OBJECT_HANDLE, CK_ULONG, CKA_CERTIFICATE_CATEGORY, CKA_CERTIFICATE_TYPE,
    CKA_CHECK_VALUE, CKA_CLASS, CKA_COPYABLE, CKA_DESTROYABLE, CKA_END_DATE, CKA_ID, CKA_ISSUER, CKA_LABEL,
    CKA_MODIFIABLE, CKA_PRIVATE, CKA_PUBLIC_KEY_INFO, CKA_SERIAL_NUMBER, CKA_START_DATE, CKA_SUBJECT,
    CKA_TOKEN, CKA_TRUSTED, CKA_VALUE, CKC_X_509, CKO_CERTIFICATE,
};

use protocol::stored_certificate::{CertificateId, ReadCertificate, StoredCertificate};

use crate::error::Error;
use crate::slot::Slot;
use crate::template::Template;

/// Returns whether a template describes a certificate.
pub(crate) fn is_for_certificate(template: &Template<'_>) -> bool {
    template.bytes(CKA_CLASS) == Some(number(CKO_CERTIFICATE).as_slice())
}

/// Stores a new certificate.
pub(crate) fn create(slot: &Slot, template: &Template<'_>) -> Result<CK_OBJECT_HANDLE, Error> {
    if !slot.config.stores_certificates() {
        return Err(Error::NoCertificates);
    }
    for kind in [CKA_CERTIFICATE_TYPE, CKA_SUBJECT, CKA_VALUE] {
        template.required(kind)?;
    }
    let mut certificate = StoredCertificate::default();
    change(&mut certificate, template)?;
    let id = slot.client.run(async |cluster| cluster.add_certificate(certificate).await)?;
    Ok(slot.objects().add_certificate(id))
}

/// Changes the attributes that the template names.
pub(crate) fn set(slot: &Slot, id: CertificateId, template: &Template<'_>) -> Result<(), Error> {
    let mut certificate = read(slot, id)?;
    change(&mut certificate, template)?;
    slot.client
        .run(async |cluster| cluster.replace_certificate(id, certificate).await)
        .map_err(Error::from_object_error)
}

/// Reads the current state of a certificate.
pub(crate) fn read(slot: &Slot, id: CertificateId) -> Result<StoredCertificate, Error> {
    Ok(*slot
        .client
        .run(async |cluster| cluster.send(&[], ReadCertificate { id }).await)
        .map_err(Error::from_object_error)?)
}

/// Returns the certificates that match a template.
pub(crate) fn find(slot: &Slot, template: &Template<'_>) -> Result<Vec<CK_OBJECT_HANDLE>, Error> {
    // Most searches are for keys. Avoid a request to the HSMs if the template has an attribute that no certificate has,
    // or another class.
    let may_match = template.kinds().all(|kind| value(&StoredCertificate::default(), kind).is_ok())
        && (template.bytes(CKA_CLASS).is_none() || is_for_certificate(template));
    if !slot.config.stores_certificates() || !may_match {
        return Ok(Vec::new());
    }
    let mut all = slot.client.run(async |cluster| cluster.certificates().await)?;
    all.retain(|(_, certificate)| template.all(|kind| value(certificate, kind)));
    Ok(all.into_iter().map(|(id, _)| slot.objects().add_certificate(id)).collect())
}

/// Sets the attributes that a template names. Many attributes, such as `CKA_TOKEN`, have the same fixed value in every
/// certificate. A template may repeat that value, but cannot change it.
fn change(certificate: &mut StoredCertificate, template: &Template<'_>) -> Result<(), Error> {
    for kind in template.kinds() {
        let given = template.bytes(kind).unwrap_or_default();
        let target = match kind {
            CKA_LABEL => {
                let label = std::str::from_utf8(given).map_err(|_| Error::AttributeValueInvalid.at(kind))?;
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
            CKA_CHECK_VALUE => return Err(Error::AttributeReadOnly.at(kind)),
            _ => {
                let fixed = value(certificate, kind).map_err(|_| Error::misplaced(kind).at(kind))?;
                if fixed != given {
                    return Err(Error::AttributeValueInvalid.at(kind));
                }
                continue;
            }
        };
        given.clone_into(target);
    }
    Ok(())
}

/// Returns the value of an attribute.
pub(crate) fn value(certificate: &StoredCertificate, kind: CK_ATTRIBUTE_TYPE) -> Result<Vec<u8>, Error> {
    Ok(match kind {
        CKA_CLASS => number(CKO_CERTIFICATE),
        CKA_CERTIFICATE_TYPE => number(CKC_X_509),
        // The category 0 means "unspecified".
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
            // PKCS #11 defines the check value as the first three bytes of the certificate's SHA-1 hash.
            let hash = digest(&SHA1_FOR_LEGACY_USE_ONLY, &certificate.value);
            hash.as_ref().iter().take(3).copied().collect()
        }
        _ => return Err(Error::AttributeTypeInvalid),
    })
}

fn number(number: CK_ULONG) -> Vec<u8> {
    number.to_ne_bytes().to_vec()
}
