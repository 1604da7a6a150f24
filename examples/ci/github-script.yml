# Runs script.sh, which was written for AWS's tools, on a cluster with the users and keys of setup.txt: copy this to
# .github/workflows/script.yml. examples/old_script has such a pair of files, and docs/aws-scripts.md explains the
# steps.
#
# Set these under Settings > Secrets and variables > Actions > Variables:
#   CLOUDHSM_GIT_URL  the Git address of cloudhsm_mgmt_util, such as that of your fork
#   CLOUDHSM_GIT_REF  optional: a branch, a tag or a full commit hash; by default, the default branch
# For a private copy of the tools, make CLOUDHSM_GIT_URL a secret instead, with a token that may read that repository:
# https://x-access-token:TOKEN@HOST/OWNER/REPOSITORY. Then write secrets.CLOUDHSM_GIT_URL for GIT_URL below.
# The first run for each commit of the tools compiles them, which takes some minutes. Later runs use the cache.
name: script
on: push
permissions:
  contents: read
env:
  # Each job builds once, so a cache for the next build would only cost time.
  CARGO_INCREMENTAL: 0
jobs:
  run:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - name: Fetch the source of the tools
        id: source
        env:
          GIT_URL: ${{ vars.CLOUDHSM_GIT_URL }}
          GIT_REF: ${{ vars.CLOUDHSM_GIT_REF }}
        run: |
          git init --quiet "$RUNNER_TEMP/cloudhsm"
          cd "$RUNNER_TEMP/cloudhsm"
          git fetch --quiet --depth 1 "${GIT_URL:?set the repository variable CLOUDHSM_GIT_URL}" "${GIT_REF:-HEAD}"
          git checkout --quiet FETCH_HEAD
          echo "commit=$(git rev-parse HEAD)" >> "$GITHUB_OUTPUT"
      - uses: actions/cache/restore@v6
        id: cache
        with:
          key: cloudhsm-script-${{ runner.os }}-${{ runner.arch }}-${{ steps.source.outputs.commit }}
          path: |
            ${{ runner.temp }}/cloudhsm/target/debug/hsmd
            ${{ runner.temp }}/cloudhsm/target/debug/libcloudhsm_pkcs11.so
      - name: Build the programs and the libraries
        if: steps.cache.outputs.cache-hit != 'true'
        run: |
          cd "$RUNNER_TEMP/cloudhsm"
          cargo build --locked --bin hsmd --lib
      # Saved here, because the end of the job would save it only after a success.
      - uses: actions/cache/save@v6
        if: steps.cache.outputs.cache-hit != 'true'
        with:
          key: ${{ steps.cache.outputs.cache-primary-key }}
          path: |
            ${{ runner.temp }}/cloudhsm/target/debug/hsmd
            ${{ runner.temp }}/cloudhsm/target/debug/libcloudhsm_pkcs11.so
      - name: Install the tools where AWS's are
        working-directory: ${{ runner.temp }}/cloudhsm
        run: |
          sudo install -d -o "$(id -u)" /opt/cloudhsm /opt/cloudhsm/{bin,etc,lib}
          install target/debug/hsmd /opt/cloudhsm/bin
          for name in cloudhsm{_mgmt_util,_client,-cli} key_mgmt_util configure{,-cli,-dyn,-jce,-pkcs11}; do
              ln -sf hsmd "/opt/cloudhsm/bin/$name"
          done
          install target/debug/libcloudhsm_pkcs11.so /opt/cloudhsm/lib
          sudo install -D -m 644 -t /etc/systemd/system packaging/cloudhsm-client.service
      # The HSMs are 10.0.2.9 and 10.0.2.10, and the clone is 10.0.2.11. Change the first two lines to suit your script.
      - name: Run the script
        run: |
          sudo ip address replace 10.0.2.0/24 dev lo
          /opt/cloudhsm/bin/hsmd exec --net 10.0.2.8 --nodes 2 --clone 1 --setup setup.txt -- bash -e << 'END'
              PATH=/opt/cloudhsm/bin:$PATH
              configure --cluster "$CLOUDHSM_CLUSTER_DIR"
              jq '.servers |= [first, last]' "$CLOUDHSM_CONSOLE_CONFIG" > /opt/cloudhsm/etc/clustersync.cfg
              unset CLOUDHSM_CONFIG_FILENAME CLOUDHSM_PIN CLOUDHSM_ROLE
              ./script.sh < /dev/null
          END
