# Runs the pytest suite in tests/, which uses the cloudhsm fixture: copy this to .github/workflows/pytest.yml.
#
# Set these under Settings > Secrets and variables > Actions > Variables:
#   CLOUDHSM_GIT_URL  the Git address of cloudhsm_mgmt_util, such as that of your fork
#   CLOUDHSM_GIT_REF  optional: a branch, a tag or a full commit hash; by default, the default branch
# For a private copy of the tools, make CLOUDHSM_GIT_URL a secret instead, with a token that may read that repository:
# https://x-access-token:TOKEN@HOST/OWNER/REPOSITORY. Then write secrets.CLOUDHSM_GIT_URL for GIT_URL below.
# The first run for each commit of the tools compiles them, which takes some minutes. Later runs use the cache.
name: pytest
on: push
permissions:
  contents: read
env:
  # Each job builds once, so a cache for the next build would only cost time.
  CARGO_INCREMENTAL: 0
jobs:
  test:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-python@v7
        with:
          python-version: "3.13"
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
          echo "$PWD/target/debug" >> "$GITHUB_PATH"
      - uses: actions/cache/restore@v6
        id: cache
        with:
          key: cloudhsm-tools-${{ runner.os }}-${{ runner.arch }}-${{ steps.source.outputs.commit }}
          path: |
            ${{ runner.temp }}/cloudhsm/target/debug/cloudhsm*
            ${{ runner.temp }}/cloudhsm/target/debug/configure*
            ${{ runner.temp }}/cloudhsm/target/debug/hsmd
            ${{ runner.temp }}/cloudhsm/target/debug/key_mgmt_util
            ${{ runner.temp }}/cloudhsm/target/debug/*.so
      - name: Build the programs and the libraries
        if: steps.cache.outputs.cache-hit != 'true'
        run: |
          cd "$RUNNER_TEMP/cloudhsm"
          cargo build --locked
      # Saved here, because the end of the job would save it only after a success.
      - uses: actions/cache/save@v6
        if: steps.cache.outputs.cache-hit != 'true'
        with:
          key: ${{ steps.cache.outputs.cache-primary-key }}
          path: |
            ${{ runner.temp }}/cloudhsm/target/debug/cloudhsm*
            ${{ runner.temp }}/cloudhsm/target/debug/configure*
            ${{ runner.temp }}/cloudhsm/target/debug/hsmd
            ${{ runner.temp }}/cloudhsm/target/debug/key_mgmt_util
            ${{ runner.temp }}/cloudhsm/target/debug/*.so
      - name: Install the Python packages
        run: pip install pytest python-pkcs11
      - name: Run the tests
        env:
          PYTHONPATH: ${{ runner.temp }}/cloudhsm/packaging/python
        run: pytest -p pytest_cloudhsm --junit-xml tests.xml tests
      - uses: actions/upload-artifact@v7
        if: always()
        with:
          name: tests
          path: tests.xml
