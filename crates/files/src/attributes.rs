//! Gives a new file the owner, the mode, the ACL and the extended attributes of the file that it replaces or copies.

use std::collections::BTreeSet;
use std::fs::{self, File, Permissions};
use std::io;
use std::os::unix::fs::{MetadataExt, PermissionsExt, fchown};
use std::path::Path;

use rustix::fs::{XattrFlags, fremovexattr, fsetxattr, getxattr, listxattr};

/// The extended attribute in which Linux keeps a file's ACL.
const ACL: &[u8] = b"system.posix_acl_access";

/// The limit of Linux on the value of an extended attribute, and on the list of a file's attributes.
const MAX_SIZE: usize = 64 * 1024;

const PERMISSION_BITS: u32 = 0o7777;
const GROUP_BITS: u32 = 0o070;
const OTHERS_BITS: u32 = 0o007;

/// What a file has besides its content and its times.
#[derive(PartialEq, Eq)]
pub(crate) struct Attributes {
    owner: u32,
    group: u32,
    pub(crate) mode: u32,
    pub(crate) acl: Option<Vec<u8>>,
    /// The name and value of each other extended attribute that this user may read.
    extended: BTreeSet<(Vec<u8>, Vec<u8>)>,
}

impl Attributes {
    pub(crate) fn of(path: &Path) -> io::Result<Self> {
        let metadata = fs::metadata(path)?;
        let value_of = |name: &[u8]| read_with(|buffer| getxattr(path, name, buffer));
        let names = read_with(|buffer| listxattr(path, buffer)).unwrap_or_default();
        let others = names.split(|byte| *byte == 0).filter(|name| !name.is_empty() && *name != ACL);
        Ok(Self {
            owner: metadata.uid(),
            group: metadata.gid(),
            mode: metadata.mode() & PERMISSION_BITS,
            acl: value_of(ACL),
            extended: others.filter_map(|name| Some((name.to_vec(), value_of(name)?))).collect(),
        })
    }

    /// Gives these attributes to a private file, which is open as `file`, and returns whether it has got all of
    /// them. Only root can give a file away, and some file systems store less than others. Whatever is missing, the
    /// file gets no further readers.
    pub(crate) fn give_to(&self, file: &File, path: &Path) -> bool {
        // Comparing the groups would not do, because a user namespace shows one number for all groups that it lacks.
        let has_same_group = fchown(file, None, Some(self.group)).is_ok();
        let _ = fchown(file, Some(self.owner), None);

        // The new file may have inherited an ACL from its directory.
        let _ = fremovexattr(file, ACL);
        let extended = self.extended.iter().map(|(name, value)| (name.as_slice(), value));
        let acl = self.acl.as_ref().filter(|_| has_same_group).map(|value| (ACL, value));
        for (name, value) in extended.chain(acl) {
            let _ = fsetxattr(file, name, value, XattrFlags::empty());
        }

        let has_same_acl = Self::of(path).is_ok_and(|new| new.acl == self.acl);
        let mut mode = self.mode;
        if self.acl.is_some() && !has_same_acl {
            // An ACL may shut out a user whom the mode alone would let in.
            mode &= !(GROUP_BITS | OTHERS_BITS);
        } else if !has_same_group || !has_same_acl {
            // With another group or an inherited ACL, the group bits would apply to other users. The group then gets no
            // more than everybody else, so 0660 becomes 0600, and 0664 becomes 0644.
            let granted_to_others = (mode & OTHERS_BITS) << 3;
            mode &= !GROUP_BITS | granted_to_others;
        }
        // The mode comes last, because a change of owner clears some of its bits.
        let _ = file.set_permissions(Permissions::from_mode(mode));
        Self::of(path).is_ok_and(|new| new == *self)
    }
}

/// Returns the bytes with which a system call fills a buffer.
fn read_with(call: impl Fn(&mut [u8]) -> rustix::io::Result<usize>) -> Option<Vec<u8>> {
    let mut buffer = vec![0; MAX_SIZE];
    let length = call(&mut buffer).ok()?;
    buffer.get(..length).map(Vec::from)
}
