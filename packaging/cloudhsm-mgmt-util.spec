# packaging/package defines `staged` and `release_version`. The files are finished, and may be for another processor.
%global __os_install_post %{nil}
%global debug_package %{nil}
%global _build_id_links none
# The package works without the interpreters of the example scripts.
%global __requires_exclude_from ^/usr/share/doc/
%global _build_name_fmt %%{NAME}-%%{VERSION}-%%{RELEASE}.%%{ARCH}.rpm
# rpm 6 may default to a format that Amazon Linux and RHEL cannot read.
%global _rpmformat 4
# The rpm of RHEL 7 does not read zstd.
%global _binary_payload w6.gzdio

Name: cloudhsm-mgmt-util
Version: %{release_version}
Release: 1
Summary: CloudHSM management console, and a software HSM for it to manage
License: Apache-2.0
# AWS's packages own the same paths.
Conflicts: cloudhsm-cli, cloudhsm-client, cloudhsm-dyn, cloudhsm-jce, cloudhsm-openssl-provider, cloudhsm-pkcs11

%description
Clones of the AWS CloudHSM tools cloudhsm_mgmt_util, key_mgmt_util,
cloudhsm-cli and configure, a PKCS #11 library, a JCE provider, an OpenSSL
engine and provider, and hsmd, a software HSM for rehearsals and tests. Never
use it for production keys.

%install
cp -a "%{staged}/." "%{buildroot}/"
mv "%{buildroot}/usr/share/zsh/vendor-completions" "%{buildroot}/usr/share/zsh/site-functions"
for link in engines-1.1:engine engines-3:engine ossl-modules:provider; do
    directory="%{buildroot}/usr/lib64/${link%%:*}"
    mkdir -p "$directory"
    ln -s "../../../opt/cloudhsm/lib/libcloudhsm_openssl_${link#*:}.so" "$directory/cloudhsm.so"
done
# rpm finds the requirements of executable files only.
chmod 755 "%{buildroot}"/opt/cloudhsm/lib/*

%preun
if [ "$1" -eq 0 ] && [ -d /run/systemd/system ]; then
    systemctl --no-reload disable --now cloudhsm-client.service hsmd.service hsmd-aws.service || :
fi

%postun
if [ -d /run/systemd/system ]; then
    systemctl daemon-reload || :
    [ "$1" -eq 0 ] || systemctl try-restart cloudhsm-client.service hsmd.service hsmd-aws.service || :
fi

%files
%dir /opt/cloudhsm
%dir /opt/cloudhsm/etc
%config(noreplace) /opt/cloudhsm/etc/*
/opt/cloudhsm/bin
/opt/cloudhsm/include
/opt/cloudhsm/java
/opt/cloudhsm/lib
/usr/lib/systemd/system/*
/usr/lib64/*/cloudhsm.so
/usr/share/bash-completion/completions/*
/usr/share/doc/%{name}
/usr/share/fish/vendor_completions.d/*
/usr/share/licenses/%{name}
/usr/share/man/man?/*
/usr/share/zsh/site-functions/*
