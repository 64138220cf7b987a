# SPDX-License-Identifier: Apache-2.0
# Builds and tests the release artifacts. A tag vVERSION also gets a draft release with them.
name: release

on:
  push:
    tags: ["v*"]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 150
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false

      - name: Prepare the kernel
        run: sudo modprobe --all overlay bridge br_netfilter veth nf_tables nf_conntrack

      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
          init-shell: none

      # The container only provides Debian 12. check.yml explains the flags, which the tests need.
      - name: Build and test
        run: |
          docker run --rm --privileged --cgroupns=host --init \
            --volume /tmp --volume /var/tmp \
            --volume "$RUNNER_TEMP/bin/micromamba:/usr/local/bin/micromamba:ro" \
            --volume "$PWD:/src" --workdir /src \
            debian:12 sh -ec '
              apt-get update && apt-get upgrade --yes && apt-get install --yes git
              git config --global safe.directory /src
              ./package --all
              tests/release/run'

      - uses: actions/upload-artifact@v4
        with:
          name: dist
          path: build/dist
          if-no-files-found: error

  draft:
    if: github.ref_type == 'tag'
    needs: build
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist

      - name: Check that the tag names this version
        run: ls "reckon-${GITHUB_REF_NAME#v}-sources.tar"

      - name: Create a draft release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --notes "See CHANGELOG.md." ./*
