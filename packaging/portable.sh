# shellcheck shell=bash
# Builds what a release ships for glibc. Source it after tests/setup.sh.

# That of RHEL 7 and Amazon Linux 1.
oldest_glibc=2.17

# build_portable MACHINE CARGO_OPTION...: builds for that glibc, into target/MACHINE-unknown-linux-gnu/release.
build_portable() {
    local target=$1-unknown-linux-gnu
    # Zig is the C compiler and linker: it targets any glibc version and processor.
    use_venv release cargo-zigbuild==0.25.1 ziglang==0.17.1
    # With CARGO_UNSTABLE_BUILD_STD, cargo builds the standard library itself.
    [ -d "$(rustc --print target-libdir --target "$target")" ] || [ -n "${CARGO_UNSTABLE_BUILD_STD:-}" ] ||
        rustup target add "$target"
    CARGO_PROFILE_RELEASE_LTO=${CARGO_PROFILE_RELEASE_LTO:-thin} CARGO_PROFILE_RELEASE_STRIP=symbols \
        cargo zigbuild --release --locked --target "$target.$oldest_glibc" "${@:2}"
}

# needed_glibc FILE...: prints the oldest version of glibc that loads all these files.
needed_glibc() {
    readelf --version-info "$@" | grep --only-matching 'GLIBC_[0-9][0-9.]*' | sort --version-sort | tail -n 1 | cut -d _ -f 2
}
