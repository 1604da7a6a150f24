//! The numbered copy of a replaced file is as private as that file, and earlier copies make no command fail.

use std::fs::{self, Permissions};
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::Path;
use std::process::Command;

use rustix::fs::{XattrFlags, getxattr, setxattr};
use rustix::io::Errno;
use tempfile::TempDir;
use testutils::environment::clean_command;
use testutils::needs;
use testutils::process::{console, program_path, run};

/// Returns a directory with an officer's `key` and registration `token`, and with an earlier signature in `out`.
fn directory_with(out: &str, mode: u32) -> TempDir {
    let home = tempfile::tempdir().unwrap();
    fs::copy("tests/keys/rsa-2048.pem", home.path().join("key")).unwrap();
    fs::write(home.path().join("token"), "token").unwrap();
    fs::write(home.path().join(out), [0; 256]).unwrap();
    fs::set_permissions(home.path().join(out), Permissions::from_mode(mode)).unwrap();
    home
}

/// Signs the token with this command for the console, and returns the standard error.
fn sign(console: &mut Command, home: &Path, out: &str) -> String {
    run(console.args(["sign", "--key", "key", "--out", out, "token"]).current_dir(home), "")
        .with_code(0)
        .stderr
}

fn mode_of_copy(console: &mut Command, home: &Path) -> u32 {
    sign(console, home, "sig");
    fs::metadata(home.join("sig.bak")).unwrap().mode() & 0o777
}

#[test]
fn a_copy_is_not_shared_with_another_group() {
    needs!("unshare");
    for (mode, narrowed) in [(0o600, 0o600), (0o660, 0o600), (0o664, 0o644)] {
        assert_eq!(mode_of_copy(&mut console(&[]), directory_with("sig", mode).path()), mode);

        // In a user namespace without a mapping, not even root can set the copy's group.
        let mut unmapped = clean_command("unshare");
        unmapped.arg("--user").arg(program_path("cloudhsm_mgmt_util"));
        assert_eq!(mode_of_copy(&mut unmapped, directory_with("sig", mode).path()), narrowed);
    }
}

pub(crate) const ACL: &str = "system.posix_acl_access";
pub(crate) const DEFAULT_ACL: &str = "system.posix_acl_default";

/// Returns the kernel's form of `user::rw-,group::---,mask::MASK,other::---`.
pub(crate) fn acl_with_mask(mask: u8) -> Vec<u8> {
    // After the version, each entry has a tag, the permissions and an unused ID.
    let mut acl = vec![2, 0, 0, 0];
    for (tag, permissions) in [(0x01, 6), (0x04, 0), (0x10, mask), (0x20, 0)] {
        acl.extend([tag, 0, permissions, 0, 0xff, 0xff, 0xff, 0xff]);
    }
    acl
}

#[test]
fn a_replaced_file_and_its_copy_have_the_old_acl_and_not_that_of_the_directory() {
    let acl = acl_with_mask(6);
    for (path, attribute, expected) in [("sig", ACL, Ok(acl.len())), (".", DEFAULT_ACL, Err(Errno::NODATA))] {
        let home = directory_with("sig", 0o660);
        match setxattr(home.path().join(path), attribute, &acl, XattrFlags::empty()) {
            // This file system has no ACLs.
            Err(Errno::NOTSUP) => return,
            result => result.unwrap(),
        }
        assert_eq!(mode_of_copy(&mut console(&[]), home.path()), 0o660, "{attribute}");
        for name in ["sig", "sig.bak"] {
            assert_eq!(getxattr(home.path().join(name), ACL, &mut [0; 64]), expected, "{attribute} {name}");
        }
    }
}

#[test]
fn a_command_succeeds_although_the_next_copys_name_is_too_long() {
    // A name has at most 255 bytes, so `.bak` fits, and `.bak2` does not.
    let out = "s".repeat(251);
    let home = directory_with(&out, 0o600);
    fs::write(home.path().join(format!("{out}.bak")), "").unwrap();
    assert!(sign(&mut console(&[]), home.path(), &out).contains("no copy can be made"));
}

/// The ACL shuts out user 2001. That user does not exist in a new user namespace, so nobody there can set this ACL.
#[test]
fn only_the_owner_reads_a_copy_that_cannot_get_the_acl() {
    use std::os::unix::fs::PermissionsExt;

    if !testutils::privileges::may_unshare(&[]) {
        return;
    }
    let home = tempfile::tempdir().unwrap();
    let shell =
        |line: &str| run(&mut crate::hints::followed_hints::shell(line, home.path()), "").with_code(0);
    shell("for name in plain denied; do configure --template client > $name; chmod 644 $name; done");
    let entry = |tag: u8, rights: u8, id: u32| [[tag, 0, rights, 0], id.to_le_bytes()].concat();
    let [owner, group, mask, others] =
        [(0x01, 6), (0x04, 4), (0x10, 4), (0x20, 4)].map(|it| entry(it.0, it.1, !0));
    let acl = [vec![2, 0, 0, 0], owner, entry(0x02, 0, 2001), group, mask, others].concat();
    match setxattr(home.path().join("denied"), ACL, &acl, XattrFlags::empty()) {
        // This file system has no ACLs, or the tests themselves run in such a namespace.
        Err(Errno::NOTSUP | Errno::INVAL) => return,
        result => result.unwrap(),
    }

    shell(
        "for name in plain denied; do unshare --map-root-user configure -a 127.0.0.9 --client-config $name; done",
    );

    let mode = |name| home.path().join(name).metadata().unwrap().permissions().mode() & 0o777;
    assert_eq!(["plain", "plain.bak", "denied", "denied.bak"].map(mode), [0o644, 0o644, 0o644, 0o600]);
    assert_eq!(getxattr(home.path().join("denied"), ACL, &mut [0; 64]), Ok(acl.len()));
}
