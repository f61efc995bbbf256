# Precedes each shell sample. NODE and KEELSON name the build under test.
set -eo pipefail
project=$PWD
export HOME=$project KUBECONFIG=$project/.keelson/kubeconfig

# Follows each command. `set -e` alone ignores the failure of `a` in `a && b`.
succeeded() {
  return $?
}

# `up` runs in the background, on a free port, and with the flags in `up_flags`.
keelson() {
  if [[ $1 == up ]]; then set -- "$@" --detach --port 0 $up_flags; fi
  "$NODE" "$KEELSON" "$@"
}

# Never the default endpoint, which may be another server's.
etcdctl() {
  if [[ $1 != --endpoints ]]; then
    local pki=$project/.keelson/pki
    local -x ETCDCTL_CACERT=$pki/store-ca.crt ETCDCTL_CERT=$pki/store-client.crt ETCDCTL_KEY=$pki/store-client.key
    set -- --endpoints "$(jq -r .etcd.endpoints "$project/.keelson/up.json" | cut -d, -f1)" "$@"
  fi
  command etcdctl "$@"
}
