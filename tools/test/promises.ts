/** The quick tests of each part of the README's "What you can rely on". */

/**
 * From words of that section to test files, without `.test.ts`. These files are quick whatever they
 * took. `quick.test.ts` checks that no sentence of the section lacks an entry.
 */
export const PROMISES: Readonly<Record<string, readonly string[]>> = {
  'Raft is written from scratch': ['raft/core/paper', 'raft/node/raft-node'],
  'runs over WebSockets': ['base/node/network/ws-network', 'raft/transport/transport'],
  'serves reads by ReadIndex': ['raft/core/read-index'],
  'MVCC on LevelDB': ['store/mvcc/mvcc', 'store/engine/engine'],
  'revisions, transactions, watches, leases': [
    'store/replica/kv',
    'store/replica/leases/lease-timing',
    'store/etcd/services',
  ],
  'locks and elections': ['store/client/lock'],
  'key layout': ['apiserver/storage/storage'],
  'watch cache': ['apiserver/cacher/cacher'],
  'label selectors and `resourceVersion` semantics': ['apiserver/reads', 'apiserver/writes'],

  'Within its fault model': ['raft/wal/damage', 'store/engine/level/recovery/recover-files'],
  'An acknowledged write is on the disks of a majority': ['raft/node/raft-node', 'raft/wal/wal'],
  'Reads are linearizable': ['store/replica/cluster', 'raft/node/stall'],
  'Watches deliver every change once and in order': ['store/replica/watch-guarantees'],
  'If the leader fails and a majority remains': ['store/replica/failover'],
  'the store applies it exactly once': ['store/state/sessions'],
  'Every record has a checksum': ['raft/wal/damage', 'store/state/integrity/bit-flips'],
  'replicas compare their states': ['store/replica/maintenance/state-comparison'],
  'A corrupt replica is rebuilt from a peer': ['store/replica/recovery/state-rebuild'],

  // The runs on real processes, etcd and kube-apiserver need other programs, and are in CI.
  'a deterministic simulator': ['raft/test-support/random-schedule'],
  'a history checker': ['cluster-test/fault-injection/check/revision-order'],

  'The API is that of Kubernetes': ['apiserver/kubernetes-versions'],
  validation: ['apiserver/registry/resources/validation/validation'],
  'server-side apply': ['apiserver/apply/apply'],
  CRDs: ['apiserver/custom-resources'],
  CEL: ['apiserver/cel/verdicts'],
  admission: ['apiserver/admission/admission', 'apiserver/admission/default-plugins'],
  'the default roles': ['apiserver/auth/rbac'],
};

/** The paths of all those files. */
export const PROMISED_TESTS: readonly string[] = Object.values(PROMISES)
  .flat()
  .map((name) => `${name}.test.ts`);
