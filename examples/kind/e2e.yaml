# Runs a suite written for kind on keelson. The repository's package.json must list keelson.
name: e2e
on: [pull_request]
permissions:
  contents: read
env:
  KIND_VERSION: v0.31.0
  # Images that the suite does not load are pulled, as in kind.
  KEELSON_PULL: 'true'
jobs:
  e2e:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
      - run: npm ci
      - name: Install what containers need
        run: |
          sudo apt-get update
          sudo apt-get install -y bubblewrap iproute2 nftables skopeo uidmap
      # Ubuntu 24.04 forbids the user namespaces of bubblewrap. This lasts until the machine restarts.
      - name: Allow user namespaces
        run: sudo sysctl -w kernel.apparmor_restrict_unprivileged_userns=0
      # The action downloads kind only if its cache lacks that version.
      - name: Stand in for kind
        run: npx keelson kind --dir "$RUNNER_TOOL_CACHE/kind/$KIND_VERSION/amd64/kind/bin"
      - uses: helm/kind-action@v1
        with:
          version: ${{ env.KIND_VERSION }}
          cluster_name: kind
          # The action's own clean-up calls docker, and would fail without it.
          ignore_failed_clean: true
      - run: make test-e2e
      # That setting also ignores a failed deletion, so --fail-on-findings needs this step.
      - name: Delete the cluster, and print its findings
        if: always()
        run: kind delete cluster
