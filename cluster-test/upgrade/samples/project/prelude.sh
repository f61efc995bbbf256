# Precedes each shell sample. NODE and KEELSON name the build under test.
set -eo pipefail
project=$PWD
export HOME=$project KUBECONFIG=$project/.keelson/kubeconfig

# `up` runs in the background, and on a free port.
keelson() {
  if [[ $1 == up ]]; then set -- "$@" --detach --port 0; fi
  "$NODE" "$KEELSON" "$@"
}

# Never the default endpoint, which may be another server's.
etcdctl() {
  if [[ $1 != --endpoints ]]; then
    set -- --endpoints "$(jq -r .etcd.endpoints "$project/.keelson/up.json" | cut -d, -f1)" "$@"
  fi
  command etcdctl "$@"
}

running_cluster() {
  keelson up
  local pki=$project/.keelson/pki
  export ETCDCTL_CACERT=$pki/store-ca.crt ETCDCTL_CERT=$pki/store-client.crt ETCDCTL_KEY=$pki/store-client.key
}

stopped_cluster() {
  keelson up
  keelson down
}

memory_server() {
  keelson up --memory --workloads --manifests config/crd --manifests objects.yaml
  kubectl get configmaps --as operator --as-group system:masters
}
