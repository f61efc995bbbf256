# The gate of .ci/run for each change, and .ci/run full every night and on request.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '23 3 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    env:
      PART: ${{ (github.event_name == 'schedule' || github.event_name == 'workflow_dispatch') && 'full' || 'gate' }}
    # The tests use Debian's programs, and some mount file systems and create namespaces.
    container:
      image: node:26-bookworm
      options: --privileged --init
      # The container's own files are on an overlay, which cannot hold the overlays of images.
      volumes:
        - /tmp
    steps:
      # Ubuntu's AppArmor denies user namespaces to users other than root, even in this container.
      - run: sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      - uses: actions/checkout@v4
        with:
          # The gate chooses from the history, and the upgrade tests build the releases from git.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - uses: actions/cache@v4
        with:
          path: .cache/release-*
          key: releases-${{ env.PART }}-${{ hashFiles('cluster-test/upgrade/release.ts', 'package-lock.json') }}
      - run: .ci/run "$PART"
      - uses: actions/upload-artifact@v4
        if: failure()
        with:
          name: results
          path: |
            .tap/results
            cluster-test/failures
          include-hidden-files: true
