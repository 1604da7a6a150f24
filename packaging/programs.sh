# shellcheck shell=bash
# The programs, which the packages install as one executable: hsmd runs the program whose name it is called by.

linked_programs=(cloudhsm_mgmt_util key_mgmt_util configure configure-{cli,dyn,jce,openssl-provider,pkcs11} cloudhsm-cli
    cloudhsm_client)

# install_programs BUILD DIRECTORY [OPTION OF INSTALL]
# The other names are hard links. Unlike symbolic links, they still name the program when a user links to them or copies
# them.
install_programs() {
    local program
    install "${@:3}" "$1/hsmd" "$2/"
    for program in "${linked_programs[@]}"; do
        ln "$2/hsmd" "$2/$program"
    done
}

# install_templates DIRECTORY
# The programs' configuration templates. Other files in config/ are for use in the checkout.
install_templates() {
    install --mode 644 config/{cloudhsm-cli,cloudhsm-pkcs11,cloudhsm_client,cloudhsm_mgmt_util}.cfg "$1/"
}

# install_notices SHARE TARGET CRATES
# Our licence, and the notices of Rust's standard library and of the crates that the programs and CRATES link.
install_notices() {
    local doc=$1/doc/cloudhsm-mgmt-util
    install -D --mode 644 LICENSE "$1/licenses/cloudhsm-mgmt-util/LICENSE"
    install --mode 644 packaging/debian/copyright "$(rustc --print sysroot)/share/doc/rust/COPYRIGHT-library.html" "$doc/"
    packaging/licences "$2" "$3" >"$doc/third-party-licences"
}
