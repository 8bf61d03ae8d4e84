name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:
  schedule:
    - cron: "17 2 * * 0"  # weekly

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  run:
    name: ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include:
          - {name: default, command: .ci/run}
          - {name: tsan, command: .ci/run tsan}
    runs-on: ubuntu-latest
    timeout-minutes: 180
    container: &container
      image: debian:12
      # Tests kill process trees, so something must reap orphans. Chromium needs more than 64 MiB of shared memory.
      options: --init --shm-size 1g
      env:
        CCACHE_DIR: /var/cache/ccache
        CCACHE_MAXSIZE: 2G
        LANG: C.UTF-8
        WEIR_WERROR: "ON"
    env:
      CACHE: ${{ matrix.name }}
      COMMAND: ${{ matrix.command }}
    steps: &steps
      # Without git, the checkout is an archive. The linters compare with an earlier commit.
      - name: Install git
        run: |
          apt-get update
          apt-get install -y --no-install-recommends ca-certificates git zstd
          git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      # With it, scripts/setup installs g++, CMake and Python, and scripts/compat_minio the S3 server.
      - uses: mamba-org/setup-micromamba@v2
        with:
          micromamba-binary-path: /usr/local/bin/micromamba
          init-shell: none
          generate-run-shell: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: tests/compat/clients/go.mod
          cache: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-node@v5
        with:
          node-version: 26
      - uses: stCarolas/setup-maven@v5
        with:
          maven-version: 3.10.3
      # .ci/run skips the tests whose servers or clients it cannot install. This step fails instead.
      - name: Install the toolchain, MinIO, Kafka and its clients
        run: |
          scripts/setup --compat --clients
          scripts/compat_minio
          scripts/compat_jars
          scripts/compat_clients
      - uses: actions/cache@v5
        with:
          path: /var/cache/ccache
          key: ccache-${{ env.CACHE }}-${{ github.sha }}
          restore-keys: |
            ccache-${{ env.CACHE }}-
            ccache-default-
      - run: sh -ec "$COMMAND"

  full:
    name: ${{ matrix.preset }} --full ${{ matrix.part }}
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    strategy:
      fail-fast: false
      matrix:
        part: [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 16, alone]
        preset: [release, asan, tsan]
        exclude:
          - {part: alone, preset: asan}
          - {part: alone, preset: tsan}
    runs-on: ubuntu-latest
    timeout-minutes: 360  # more than a build and a test's timeout, so that ctest reports a test that hangs
    container: *container
    env:
      CACHE: ${{ matrix.part == 'alone' && 'alone' || matrix.preset }}
      COMMAND: .ci/run setup; scripts/test --preset ${{ matrix.preset }} --full ${{ matrix.part }}
    steps: *steps
