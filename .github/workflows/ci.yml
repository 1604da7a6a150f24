# The checks are scripts in .ci/, so that they are the same here and on a developer's machine.
name: ci
on: [push, pull_request]
permissions:
  contents: read
env:
  # Each job builds once, so a cache for the next build would only cost time.
  CARGO_INCREMENTAL: 0
jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
      - uses: taiki-e/install-action@v2
        with:
          tool: cargo-nextest
      - name: Install micromamba, with which the scripts install cargo-deny and the Java formatter
        uses: mamba-org/setup-micromamba@v3
      - name: Allow the user namespaces that some tests need
        run: sudo sysctl --write kernel.apparmor_restrict_unprivileged_userns=0
      - run: .ci/run
      - name: Repeat as root the test that needs to give files to another user
        run: cargo test --locked --workspace --test binaries -- belongs_to_the_owner_of_its_hsms
        env:
          CARGO_TARGET_X86_64_UNKNOWN_LINUX_GNU_RUNNER: sudo
  # The test suite needs Linux. These are the first session, the examples, three kinds of lasting cluster, and a signature.
  macos:
    runs-on: macos-15
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v7
      - run: cargo build --locked && echo "$PWD/target/debug" >> "$GITHUB_PATH"
      - run: cloudhsm_mgmt_util --dev 3 < examples/first_session.txt
      - run: cloudhsm_mgmt_util check --dev 2 examples/runbook.transcript
      - run: cloudhsm_mgmt_util check examples
      - run: |
          cloudhsm_mgmt_util --dev 3 --dev-dir /tmp/kept < examples/first_session.txt
          cloudhsm_mgmt_util --dev-dir /tmp/kept -c listUsers
      - run: |
          hsmd cluster init /tmp/cluster --nodes 3 --host 127.0.0.1 --port 22250
          hsmd start /tmp/cluster
          cloudhsm_mgmt_util /tmp/cluster < examples/first_session.txt
          hsmd stop /tmp/cluster
      - run: |
          sudo ifconfig lo0 alias 127.0.1.1
          sudo ifconfig lo0 alias 127.0.1.2
          hsmd cluster init target/cluster --nodes 2
          hsmd start target/cluster
          cloudhsm_mgmt_util config/cloudhsm_mgmt_config.cfg < examples/first_session.txt
          hsmd stop target/cluster
      - run: cc -std=gnu17 -o target/sign packaging/sign.c && hsmd exec -- target/sign target/debug/libcloudhsm_pkcs11.dylib
