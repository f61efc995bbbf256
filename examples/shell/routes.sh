#!/bin/sh
# The test kit over HTTP. `kubectl --raw` only adds the credentials: any HTTP client will do.
set -eu

dir=$(mktemp -d)
trap 'keelson down --data-dir "$dir"; rm -rf "$dir"' EXIT
keelson up --memory --detach --data-dir "$dir" --port 0
export KUBECONFIG="$dir/kubeconfig"

post() {
  echo "$2" | kubectl create --raw "/keelson/v1/$1" -f -
}

echo '--- Seed, and take a snapshot'
kubectl create configmap settings --from-literal=mode=seeded
snapshot=$(post snapshots '{}' | sed 's/.*"id":"\([^"]*\)".*/\1/')

echo '--- The next read fails, and the request log says why'
post faults '{"match": {"verb": "get", "resource": "configmaps"}, "action": "error", "code": 503, "times": 1}'
kubectl get configmap settings 2>&1 | grep ServiceUnavailable
kubectl get --raw '/keelson/v1/requests?failure=injected' | grep '"status":503'

echo '--- A reset to the snapshot brings a deleted object back'
kubectl delete configmap settings
post reset "{\"snapshot\": \"$snapshot\"}"
kubectl get configmap settings -o yaml | grep 'mode: seeded'

echo '--- A plain reset returns to the state after start'
post reset '{}'
kubectl get configmap settings 2>&1 | grep NotFound
