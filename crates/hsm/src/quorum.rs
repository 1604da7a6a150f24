//! The rules for setting up quorums, in which M of N users must approve an operation.
//!
//! A [`Service`] is a class of operations, and its *M value* is the number of approvals that they need. The services
//! for keys are approved by a key's crypto users (CUs), and take their M value from the key. The other services are
//! approved by crypto officers (COs). A user approves by signing with a key that they have registered. The module
//! `token` collects the approvals.

use serde::{Deserialize, Serialize};

use super::public_key::PublicKey;
use super::{Accepted, Context, Decide, Event, Hsm, RuleResult, User};
use protocol::Refusal;
use protocol::key::KeyHandle;
use protocol::quorum::{GetMValue, MAX_REGISTRATION_TOKEN, RegisterQuorumKey, Service, SetMValue, Token};
use protocol::user::{UserId, UserType};

/// A key that verifies a user's approvals.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct QuorumKey {
    /// The 2048-bit RSA key.
    pub public_key: PublicKey,
    /// Whether the user also signs with it to log in.
    pub is_second_factor: bool,
}

/// The M values of the services `UserManagement` and `MiscCo`; 0 means not set. The M value of `Cluster` is stored with
/// the mutual TLS settings.
#[derive(Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct MValues {
    user_management: u8,
    misc_co: u8,
}

/// The range of valid M values.
const M_RANGE: std::ops::RangeInclusive<u8> = 2..=8;

impl MValues {
    fn of(&self, service: Service) -> u8 {
        match service {
            Service::UserManagement => self.user_management,
            Service::MiscCo => self.misc_co,
            Service::BackupByCu
            | Service::BackupByCo
            | Service::Cloning
            | Service::UseKey
            | Service::ManageKey
            | Service::Cluster => 0,
        }
    }

    pub(super) fn set(&mut self, service: Service, m: u8) {
        match service {
            Service::UserManagement => self.user_management = m,
            Service::MiscCo => self.misc_co = m,
            // `SetMValue` rejects these services, except for `Cluster`, whose value is stored elsewhere.
            Service::BackupByCu
            | Service::BackupByCo
            | Service::Cloning
            | Service::UseKey
            | Service::ManageKey
            | Service::Cluster => {}
        }
    }
}

impl Decide for GetMValue {
    fn decide(&self, context: &Context<'_>) -> RuleResult<u8> {
        // A value that is not set is reported as 1.
        Ok(Accepted::read(context.hsm.m_value(self.service).max(1)))
    }
}

impl Decide for SetMValue {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let MValues { user_management, misc_co } = context.hsm.m_values;
        let cluster = context.hsm.mutual_tls.m_value;
        // `MiscCo` is the service that approves changes of M values. Its own M value must therefore be set before
        // another service's existing value can be changed. Once set, it must be at least as high as the others.
        let conflicts_with_misc_co =
            |current: u8| (current > 0 && misc_co == 0) || (misc_co > 0 && self.m > misc_co);
        let breaks_order = match self.service {
            Service::UserManagement => conflicts_with_misc_co(user_management),
            Service::Cluster => conflicts_with_misc_co(cluster),
            Service::MiscCo => self.m < user_management.max(cluster),
            Service::BackupByCu
            | Service::BackupByCo
            | Service::Cloning
            | Service::UseKey
            | Service::ManageKey => return Err(Refusal::NoMValue.into()),
        };
        if !M_RANGE.contains(&self.m) || usize::from(self.m) > context.hsm.count(is_officer) {
            return Err(Refusal::MValueInvalid.into());
        }
        if breaks_order {
            return Err(Refusal::MValueOrder.into());
        }
        Ok(Accepted::with_event(Event::MValueSet { service: self.service, m: self.m }))
    }
}

impl Decide for RegisterQuorumKey {
    fn decide(&self, context: &Context<'_>) -> RuleResult<()> {
        let (id, user) = context.hsm.find_user(self.user_type, &self.name)?;
        if user.has_second_factor() {
            return Err(Refusal::PublicKeyIsSecondFactor.into());
        }
        // The user proves possession of the key by signing `token`, which is data of their choice. That data must not
        // look like a quorum token, or one signature would be both an approval and a registration.
        if !(1..=MAX_REGISTRATION_TOKEN).contains(&self.token.len()) || Token::begins(&self.token) {
            return Err(Refusal::InvalidInput.into());
        }
        let public_key = context.hsm.key_for((user.user_type, Some(id)), &self.public_key)?;
        if !public_key.verifies(&self.token, &self.signature) {
            return Err(Refusal::SignatureInvalid.into());
        }
        let key = Some(QuorumKey { public_key, is_second_factor: false });
        Ok(Accepted::with_event(Event::QuorumKeySet { id, key }))
    }
}

/// A user's type, and their ID unless the user is new.
type Account = (UserType, Option<UserId>);

impl Hsm {
    /// Returns each service of [`Service::ALL`] with its M value, or with 1 if none is set. The services for keys
    /// always have 1 here, because each key has its own M value.
    #[must_use]
    pub fn quorum_values(&self) -> Vec<(Service, u8)> {
        Service::ALL.map(|service| (service, self.m_values.of(service).max(1))).to_vec()
    }

    pub(super) fn m_value(&self, service: Service) -> u8 {
        if service == Service::Cluster { self.mutual_tls.m_value } else { self.m_values.of(service) }
    }

    /// Returns the number of approvals that the service needs for this key, or `None` if it needs none.
    pub(super) fn required_m(&self, service: Service, key: KeyHandle) -> Option<u8> {
        let m = match service {
            Service::UseKey => {
                self.keys.get(key).map_or(0, |key| key.properties.use_quorum.unwrap_or(key.m_value))
            }
            Service::ManageKey => self.keys.get(key).map_or(0, |key| key.m_value),
            Service::BackupByCu
            | Service::BackupByCo
            | Service::Cloning
            | Service::UserManagement
            | Service::MiscCo
            | Service::Cluster => self.m_value(service),
        };
        Some(m).filter(|m| *m > 1)
    }

    /// Returns whether a user may approve this service and key. Does not check that the user has a registered
    /// key.
    pub(super) fn may_approve(&self, user: UserId, service: Service, key: KeyHandle) -> bool {
        if service.is_of_key() {
            self.keys.get(key).is_ok_and(|key| key.is_held_by(user))
        } else {
            self.users.get(&user).is_some_and(is_officer)
        }
    }

    /// Parses the public key that a user wants to register.
    ///
    /// No other user of the same role, CO or CU, may have the key, or one person could approve twice. A person's CO
    /// account and CU account may share a key, because they never approve the same operation.
    pub(super) fn key_for(&self, user: Account, der: &[u8]) -> Result<PublicKey, Refusal> {
        let public_key = PublicKey::parse(der)?;
        self.check_not_taken(user, &public_key)?;
        Ok(public_key)
    }

    fn check_not_taken(&self, (user_type, user): Account, public_key: &PublicKey) -> Result<(), Refusal> {
        let is_cu = |user_type| user_type == UserType::Cu;
        let is_taken = self.users.iter().any(|(id, other)| {
            Some(*id) != user
                && is_cu(other.user_type) == is_cu(user_type)
                && other.quorum_key.as_ref().is_some_and(|key| key.public_key == *public_key)
        });
        if is_taken { Err(Refusal::PublicKeyTaken) } else { Ok(()) }
    }

    /// Rejects the copy of a user from another HSM, if a different user of that role has the copy's key on this HSM.
    pub(super) fn check_quorum_key_unique(
        &self,
        user: Account,
        key: Option<&QuorumKey>,
    ) -> Result<(), Refusal> {
        key.map_or(Ok(()), |key| self.check_not_taken(user, &key.public_key))
    }

    /// Rejects the deletion of a CO if too few COs would remain to reach the highest M value.
    ///
    /// At least M COs must remain. If the CO has a registered key, at least M COs with a key must remain too, because
    /// the other COs cannot approve until they register a key themselves.
    pub(super) fn check_dispensable(&self, user: &User) -> Result<(), Refusal> {
        let MValues { user_management, misc_co } = self.m_values;
        let m = usize::from(user_management.max(misc_co).max(self.mutual_tls.m_value));
        let is_needed = |is_in_group: fn(&User) -> bool| {
            is_in_group(user) && self.count(is_in_group).saturating_sub(1) < m
        };
        if is_needed(is_officer) || is_needed(is_approver) { Err(Refusal::OfficerNeeded) } else { Ok(()) }
    }

    pub(super) fn set_quorum_key(&mut self, id: UserId, key: Option<&QuorumKey>) {
        if let Some(user) = self.users.get_mut(id) {
            user.quorum_key = key.cloned();
        }
    }

    /// Counts the COs who have a registered key, and so can approve.
    pub(super) fn approvers(&self) -> usize {
        self.count(is_approver)
    }

    fn count(&self, is_in_group: fn(&User) -> bool) -> usize {
        self.users.values().filter(|user| is_in_group(user)).count()
    }
}

fn is_officer(user: &User) -> bool {
    user.user_type == UserType::Co
}

fn is_approver(user: &User) -> bool {
    is_officer(user) && user.quorum_key.is_some()
}

#[cfg(test)]
mod tests {
    use super::Service::{Cloning, MiscCo, UserManagement};
    use super::{MValues, QuorumKey, Service, SetMValue, is_approver, is_officer};
    use crate::context::{Context, Decide, RuleError};
    use crate::{Certificates, Env, Hsm, PasswordHash, PublicKey, SessionId, User, UserName};
    use protocol::Refusal;
    use protocol::certificate::Certificate;
    use protocol::key::KeyHandle;
    use protocol::user::{UserId, UserType};

    /// `MiscCo` approves changes to both M values, so its own value, once set, is never the lower one.
    #[test]
    fn m_values_are_set_in_order_and_within_the_number_of_officers() {
        const ORDER: Result<(), Refusal> = Err(Refusal::MValueOrder);
        const INVALID: Result<(), Refusal> = Err(Refusal::MValueInvalid);
        for (set, service, m, expected) in [
            ((0, 0), UserManagement, 2, Ok(())),
            ((0, 0), UserManagement, 4, Ok(())),
            ((0, 0), UserManagement, 5, INVALID),
            ((0, 0), UserManagement, 1, INVALID),
            ((2, 0), UserManagement, 2, ORDER),
            ((2, 2), UserManagement, 2, Ok(())),
            ((2, 2), UserManagement, 3, ORDER),
            ((2, 3), UserManagement, 3, Ok(())),
            ((0, 3), UserManagement, 3, Ok(())),
            ((0, 3), UserManagement, 4, ORDER),
            ((0, 0), MiscCo, 2, Ok(())),
            ((2, 0), MiscCo, 2, Ok(())),
            ((3, 0), MiscCo, 2, ORDER),
            ((3, 0), MiscCo, 4, Ok(())),
            ((3, 4), MiscCo, 1, INVALID),
            ((0, 0), Cloning, 2, Err(Refusal::NoMValue)),
        ] {
            assert_eq!(set_m_value(&hsm(4, 0, set), service, m), expected, "{set:?} {service:?} {m}");
        }
    }

    #[test]
    fn a_service_has_the_m_value_that_was_set() {
        let mut hsm = hsm(4, 0, (0, 0));
        assert!(hsm.quorum_values().iter().all(|(_, m)| *m == 1));
        hsm.m_values.set(UserManagement, 2);
        hsm.m_values.set(MiscCo, 3);
        hsm.m_values.set(Cloning, 4);
        let set: Vec<_> = hsm.quorum_values().into_iter().filter(|(_, m)| *m != 1).collect();
        assert_eq!(set, [(UserManagement, 2), (MiscCo, 3)]);
        let none = KeyHandle(0);
        assert_eq!(
            [UserManagement, MiscCo, Cloning].map(|of| hsm.required_m(of, none)),
            [Some(2), Some(3), None]
        );
        hsm.m_values.set(MiscCo, 1);
        assert_eq!(hsm.required_m(MiscCo, none), None, "1 is nobody else");
    }

    /// At least M COs must remain, and at least M with a key.
    #[test]
    fn officers_who_are_needed_for_approvals_are_not_deleted() {
        for (officers, registered, set, expected) in [
            (1, 0, (0, 0), true),
            (3, 3, (2, 0), true),
            (2, 2, (2, 0), false),
            (3, 2, (2, 0), false),
            (3, 3, (2, 3), false),
            (4, 4, (2, 3), true),
        ] {
            let hsm = hsm(officers, registered, set);
            let is_dispensable = |user| hsm.check_dispensable(user) == Ok(());
            let officer = hsm.users.get(&UserId(1)).unwrap();
            assert_eq!(is_dispensable(officer), expected, "{officers} {registered} {set:?}");
            assert!(is_dispensable(&user(UserType::Cu, None)), "no CU approves for services");
        }
    }

    /// COs without a key count too, because they can still register one.
    #[test]
    fn an_officer_without_a_key_is_not_needed_as_an_approver() {
        let hsm = hsm(4, 2, (2, 0));
        assert_eq!((hsm.count(is_officer), hsm.approvers()), (4, 2));
        assert!(!is_approver(&user(UserType::Cu, Some(key(1)))));
        assert_eq!(hsm.check_dispensable(hsm.users.get(&UserId(4)).unwrap()), Ok(()));
        assert_eq!(hsm.check_dispensable(hsm.users.get(&UserId(1)).unwrap()), Err(Refusal::OfficerNeeded));
    }

    #[test]
    fn a_key_belongs_to_one_user() {
        let hsm = hsm(2, 2, (0, 0));
        let of = |user, n| hsm.check_quorum_key_unique((UserType::Co, user), Some(&key(n)));
        assert_eq!(of(Some(UserId(1)), 1), Ok(()), "the own one");
        assert_eq!(of(Some(UserId(1)), 2), Err(Refusal::PublicKeyTaken));
        assert_eq!(of(None, 2), Err(Refusal::PublicKeyTaken));
        assert_eq!(of(None, 3), Ok(()));
        assert_eq!(hsm.check_quorum_key_unique((UserType::Co, None), None), Ok(()));
        assert_eq!(hsm.check_quorum_key_unique((UserType::Cu, None), Some(&key(2))), Ok(()), "another role");
    }

    #[test]
    fn officers_approve_for_services() {
        let mut hsm = hsm(1, 0, (0, 0));
        hsm.insert_user(UserId(9), user(UserType::Cu, None));
        let may = |id| hsm.may_approve(UserId(id), UserManagement, KeyHandle(0));
        assert_eq!([1, 9, 10].map(may), [true, false, false]);
    }

    /// Returns an HSM with this many COs, the first `registered` of whom have keys.
    fn hsm(officers: u32, registered: u32, (user_management, misc_co): (u8, u8)) -> Hsm {
        let mut hsm = Hsm { m_values: MValues { user_management, misc_co }, ..Hsm::default() };
        for id in 1..=officers {
            hsm.insert_user(UserId(id), user(UserType::Co, (id <= registered).then(|| key(id))));
        }
        hsm
    }

    fn user(user_type: UserType, quorum_key: Option<QuorumKey>) -> User {
        let name = UserName::parse("name").unwrap();
        User::new(user_type, name, PasswordHash(String::new())).with_quorum_key(quorum_key)
    }

    fn key(number: u32) -> QuorumKey {
        let public_key = PublicKey::numbered(u8::try_from(number).unwrap());
        QuorumKey { public_key, is_second_factor: false }
    }

    fn set_m_value(hsm: &Hsm, service: Service, m: u8) -> Result<(), Refusal> {
        let certificate = || Certificate(Vec::new());
        let certificates = &Certificates {
            manufacturer_root: certificate(),
            hardware: certificate(),
            cluster_by_hardware: certificate(),
            owner: None,
        };
        let env = &Env {
            now: 0,
            members: &[],
            max_connections: 1,
            certificates,
            worked: None,
            terms: &Default::default(),
            stamper: &crate::Stamper::new(1),
        };
        match (SetMValue { service, m }).decide(&Context { hsm, caller: SessionId(1), env, chosen: None }) {
            Ok(_) => Ok(()),
            Err(RuleError::Refused(refusal)) => Err(refusal),
            Err(_) => panic!("it needs no work"),
        }
    }
}
