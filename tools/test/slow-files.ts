/** The tests that `npm test` leaves to CI unless a path selects them. */

/**
 * Files and folders, roughly slowest first. A file belongs here from about 10 seconds, unless it is
 * the basic test of a main feature, or of the repository's rules.
 */
export const SLOW: readonly string[] = [
  'cluster-test/end-to-end/',
  'cluster-test/fault-injection/run/',
  'cluster-test/simulator/',
  'runtime/library/lost-directory.test.ts',
  'runtime/library/store/open-store.test.ts',
  'runtime/library/store/shared/',
  'testing/cluster/',
  'cluster-test/differential/',
  'runtime/etcd/member/start-member.test.ts',
  'testing/explore/explore.test.ts',
  'store/replica/large-deletes.test.ts',
  'store/wire/access/user-leases.test.ts',
  'runtime/replica/permissions.test.ts',
  'testing/images/',
  'runtime/runtime.test.ts',
  'runtime/etcd/snapshot/',
  'store/etcd/client/etcd-kv.test.ts',
  'cli/commands/wal/',
  'raft/wal/heal.test.ts',
  'raft/embedded/holes.test.ts',
  'workloads/apps/sets.test.ts',
  'store/state/sweep/',
  'apiserver/controllers/controllers.test.ts',
  'cli/commands/etcd/reconfiguration.test.ts',
  'cli/commands/etcd/tls.test.ts',
  'cli/commands/etcd/check.test.ts',
  'runtime/replica/known-peers.test.ts',
  'cli/commands/etcd/large-requests.test.ts',
  'store/replica/watch-guarantees.test.ts',
  'tools/test/runner.test.ts',
  'testing/control/inspection.test.ts',
  'workloads/kubelet/processes/',
  'workloads/findings/findings.test.ts',
  'workloads/kubelet/admission.test.ts',
  'store/wire/watch-wire.test.ts',
  'runtime/library/raft/start-raft-node.test.ts',
  'apiserver/http/server/slow-clients.test.ts',
  'apiserver/http/flow-control/flow-control.test.ts',
  'workloads/versions.test.ts',
  'workloads/kubelet/replicas.test.ts',
  'runtime/admin/rotation.test.ts',
  'cluster-test/mutants/self-check/',
  'apiserver/full-store.test.ts',
  'store/replica/snapshots/snapshot-cluster.test.ts',
  'workloads/apps/deployment.test.ts',
  'store/replica/cluster.test.ts',
  'store/replica/overload.test.ts',
  'store/etcd/every-call.test.ts',
  'workloads/batch/batch.test.ts',
  'runtime/replica/member-keys.test.ts',
  'runtime/replica/joining.test.ts',
  'apiserver/bad-input.test.ts',
  'store/migrate/migration.test.ts',
  'apiserver/cel/cel.test.ts',
  'raft/wal/rot.test.ts',
  'apiserver/patches.test.ts',
  'apiserver/auth/auth.test.ts',
  'apiserver/auth/rbac.test.ts',
  'apiserver/registry/resources/workloads/workloads.test.ts',
  'apiserver/crd/serving/serving.test.ts',
  'store/state/layout.test.ts',
  'store/replica/recovery/state-rebuild.test.ts',
  'testing/workloads.test.ts',
  'apiserver/controllers/framework/framework.test.ts',
  'store/state/integrity/bit-flips.test.ts',
  'raft/wal/damage.test.ts',
  'raft/test-support/random-schedule.test.ts',
  'runtime/replica/ports.test.ts',
  'runtime/library/api/create-api-server.test.ts',
  'store/replica/continuous-deletes.test.ts',
  'store/replica/maintenance/state-jobs.test.ts',
  'apiserver/registry/resources/validation/changes.test.ts',
  'apiserver/conversion-webhooks.test.ts',
  'apiserver/ownership.test.ts',
  'apiserver/rights.test.ts',
  'base/http/http2.test.ts',
  'apiserver/crd/serving/versions.test.ts',
  'apiserver/encryption.test.ts',
  'apiserver/resumed-watches.test.ts',
  'store/replica/commit-path.test.ts',
  'store/client/lock.test.ts',
  'store/client/values/',
  'runtime/library/store/forms.test.ts',
];

/** Whether the path `file` starts with one of `prefixes`. */
export function isAmong(file: string, prefixes: readonly string[]): boolean {
  return prefixes.some((prefix) => file.startsWith(prefix));
}

/** Whether a file runs only in CI, in a long run, or when it is named. */
export function isLongFile(file: string): boolean {
  return file.endsWith('.long.test.ts');
}

/** Long files, then slow ones, then the rest, so that none is left running alone at the end. */
export function slowestFirst(files: readonly string[]): string[] {
  const rank = (file: string): number =>
    isLongFile(file) ? -1 : [...SLOW, ''].findIndex((prefix) => file.startsWith(prefix));
  return files.toSorted((a, b) => rank(a) - rank(b));
}
