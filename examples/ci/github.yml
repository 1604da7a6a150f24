# Runs the runbook of a repository against software HSMs, in each push: copy this to .github/workflows/runbook.yml.
name: runbook
on: push
jobs:
  runbook:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v4
      - uses: actions/checkout@v4
        with:
          repository: OWNER/cloudhsm_mgmt_util # the repository that you build the programs from
          path: cloudhsm
      - uses: actions/cache@v4
        id: programs
        with:
          path: ~/cloudhsm
          key: cloudhsm-${{ runner.os }}-${{ hashFiles('cloudhsm/Cargo.lock', 'cloudhsm/src/**', 'cloudhsm/crates/**') }}
      - name: Build the programs and the library
        if: steps.programs.outputs.cache-hit != 'true'
        working-directory: cloudhsm
        run: |
          cargo build --locked --release
          cargo install --locked --path . --root ~/cloudhsm
          install -D --mode 644 --target-directory ~/cloudhsm/lib target/release/libcloudhsm_pkcs11.so
      - name: Find the programs
        run: echo ~/cloudhsm/bin >> "$GITHUB_PATH"
      - name: Start two HSMs
        run: |
          hsmd cluster init --nodes 2 --dir "$RUNNER_TEMP/hsms"
          hsmd run "$RUNNER_TEMP/hsms" &
          hsmd wait "$RUNNER_TEMP/hsms"
      - name: Run the runbook
        run: cloudhsm_mgmt_util "$RUNNER_TEMP/hsms/cloudhsm_mgmt_util.cfg" -f runbook.txt
