# Builds and tests the packages and the container image of a tag, and attaches them to a draft release.
name: release
on:
  push:
    tags: ["v*"]
permissions:
  contents: write
env:
  # Each job builds once, so a cache for the next build would only cost time.
  CARGO_INCREMENTAL: 0
jobs:
  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v7
        with:
          # Build scripts of dependencies must not find a token that can write.
          persist-credentials: false
      - name: Check that the tag names this version
        run: |
          version=$(cargo metadata --no-deps --format-version 1 | jq -r '.packages[] | select(.name == "cloudhsm_mgmt_util").version')
          test "$GITHUB_REF_NAME" = "v$version" || { echo "the tag must be v$version" >&2; exit 1; }
      - run: packaging/release
      - name: Test the packages for x86_64
        run: |
          packaging/try target/dist/*{x86_64,amd64}*
          packaging/try-deb target/dist/*amd64.deb
      - name: Test the packages for arm64
        run: |
          sudo apt-get install -y --no-install-recommends qemu-user gcc-aarch64-linux-gnu libc6-dev-arm64-cross
          RUN='qemu-aarch64 -L /usr/aarch64-linux-gnu' CC=aarch64-linux-gnu-gcc packaging/try target/dist/*{aarch64,arm64}*
      - name: Upload the packages, so that a failure of the image does not lose them
        run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." target/dist/*
        env:
          GH_TOKEN: ${{ github.token }}
      - name: Build and test the static container image
        run: |
          packaging/build-image
          cp target/packaging/cloudhsm-mgmt-util-image.* target/dist/
          cd target/dist && sha256sum cloudhsm-mgmt-util-image.* >> SHA256SUMS
      - name: Upload the image, and replace SHA256SUMS
        run: gh release upload "$GITHUB_REF_NAME" --clobber target/dist/cloudhsm-mgmt-util-image.* target/dist/SHA256SUMS
        env:
          GH_TOKEN: ${{ github.token }}
