# Tests a repository's runbooks and its application against software HSMs: copy this to .github/workflows/cloudhsm.yml.
name: cloudhsm
on: push
jobs:
  test:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-python@v6
        with:
          python-version: "3.13"
      - name: Install the wheel
        env:
          GH_REPO: OWNER/cloudhsm_mgmt_util # the repository whose release has the wheel
          GH_TOKEN: ${{ github.token }}
        run: |
          gh release download v1.1.0 --pattern '*x86_64.whl' --dir "$RUNNER_TEMP"
          pip install "$RUNNER_TEMP"/*.whl pytest python-pkcs11
      - name: Check the transcripts in runbooks/
        run: cloudhsm_mgmt_util check --dev 2 --junit runbooks.xml runbooks
      - name: Run the tests in tests/, which use the cloudhsm fixture
        run: pytest --junit-xml tests.xml tests
      - uses: actions/upload-artifact@v4
        if: always()
        with:
          name: reports
          path: |
            runbooks.xml
            tests.xml
