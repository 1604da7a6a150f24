# shellcheck shell=bash
# Installs tools for tests/run, .ci/run and packaging/. Source it in the repository's root.

# install_packages PACKAGE...: installs Debian packages, but only as root, in CI or after a yes. Fails otherwise.
install_packages() {
    local as_root=() answer
    if ! command -v apt-get >/dev/null; then
        echo "not installed, because this system has no apt-get: $*" >&2
        return 1
    fi
    if [ "$(id -u)" -ne 0 ]; then
        as_root=(sudo)
        if [ -z "${CI:-}" ] && ! { [ -t 0 ] && read -r -p "Install $* with sudo apt-get? [y/N] " answer && [[ $answer == [yY]* ]]; }; then
            echo "not installed; to do so: sudo apt-get install --no-install-recommends $*" >&2
            return 1
        fi
    fi
    echo "installing $*" >&2
    "${as_root[@]}" apt-get update -qq
    # Recommended packages include services, such as pcscd.
    "${as_root[@]}" env DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends "$@" </dev/null >/dev/null
}

# need_programs PROGRAM[:PACKAGE]...: installs the packages of the programs that are missing.
need_programs() {
    local entry missing=()
    for entry; do
        command -v "${entry%:*}" >/dev/null || missing+=("${entry#*:}")
    done
    [ ${#missing[@]} -eq 0 ] || install_packages "${missing[@]}"
}

# use_venv NAME PIP_ARGUMENT...: installs Python packages into target/venv/NAME, and puts that first in PATH.
use_venv() {
    local venv=$PWD/target/venv/$1
    shift
    # A virtual environment that was copied or moved still names its old path.
    if ! grep --quiet --no-messages --fixed-strings "$venv" "$venv/bin/pip"; then
        python3 -m venv --clear "$venv" || return
    fi
    "$venv/bin/python" -m pip install --quiet --disable-pip-version-check "$@" || return
    export PATH=$venv/bin:$PATH
}
