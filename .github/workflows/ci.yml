# The gate of .ci/run, split into lint, five shards of the tests, and the short run on etcd.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  gate:
    name: ${{ matrix.part }}
    runs-on: ubuntu-24.04
    timeout-minutes: 45
    # The tests use Debian's programs, and some mount file systems and create namespaces.
    container:
      image: node:20-bookworm
      options: --privileged --init
    strategy:
      fail-fast: false
      matrix:
        part:
          - lint
          - tests --shard 1/5
          - tests --shard 2/5
          - tests --shard 3/5
          - tests --shard 4/5
          - tests --shard 5/5
          - etcd
    steps:
      - uses: actions/checkout@v4
        with:
          # The upgrade tests build the releases from git.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/cache@v4
        if: startsWith(matrix.part, 'tests')
        with:
          path: .cache/release-*
          key: releases-${{ strategy.job-index }}-${{ hashFiles('cluster-test/upgrade/release.ts', 'package-lock.json') }}
      - run: .ci/run ${{ matrix.part }}
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: results-${{ strategy.job-index }}
          path: |
            .tap/results
            cluster-test/failures
          include-hidden-files: true
