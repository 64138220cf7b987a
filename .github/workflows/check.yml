# SPDX-License-Identifier: Apache-2.0
# Pull requests run ./check --full. Pushes to main and manual runs use ./check --long.
name: check

on:
  pull_request:
  push:
    branches: [main]
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: check-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  check:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v4
        with:
          # The tests build earlier releases from the history.
          fetch-depth: 0
          persist-credentials: false

      - name: Prepare the kernel
        run: |
          # The container has no kernel modules of its own.
          sudo modprobe --all overlay bridge br_netfilter veth nf_tables nf_conntrack loop
          # The sanitizers of GCC 12 and Clang 14 crash with more address space randomization.
          sudo sysctl --write vm.mmap_rnd_bits=28

      # tests/programs installs third-party programs from conda-forge.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: ${{ runner.temp }}/bin/micromamba
          init-shell: none

      # Hosted runners have no Debian image, so the tests run as root in a Debian container:
      #   --privileged     tests create namespaces, mounts, bridges and nftables rules, and run runc
      #   --cgroupns=host  cgroup v2 delegates controllers only from a cgroup without processes,
      #                    and the root of a private cgroup namespace holds the container's own
      #   --init           reaps the conmon processes that outlive their agent
      #   --volume /tmp    overlayfs cannot keep its upper directory on the container's overlayfs
      #   --sysctl         tests listen on ::1
      #   --shm-size       Chromium needs more than the default of 64 MiB
      #   --env CI         a skipped test is a failure
      #   --env GIT_...    the clone belongs to the runner's user, so git would refuse it
      - name: Build and test on Debian 12
        env:
          SUITE: ${{ github.event_name == 'pull_request' && '--full' || '--long' }}
        run: |
          docker run --rm --privileged --cgroupns=host --init \
            --volume /tmp --volume /var/tmp \
            --sysctl net.ipv6.conf.all.disable_ipv6=0 \
            --shm-size 1g \
            --env CI=true \
            --env GIT_CONFIG_COUNT=1 \
            --env GIT_CONFIG_KEY_0=safe.directory --env GIT_CONFIG_VALUE_0=/src \
            --volume "$RUNNER_TEMP/bin/micromamba:/usr/local/bin/micromamba:ro" \
            --volume "$PWD:/src" --workdir /src \
            debian:12 ./check "$SUITE"

      - name: Keep the test log
        if: failure()
        uses: actions/upload-artifact@v4
        with:
          name: check-log
          path: build/check.log
          if-no-files-found: ignore

  # What a new user runs, directly on the runner's Ubuntu.
  up:
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    steps:
      - uses: actions/checkout@v4
        with:
          persist-credentials: false
      - run: sudo ./up
      - run: sudo ./up --down
      - run: sudo ./check
