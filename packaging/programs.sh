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
