/** What `.ci/run full` may leave out, and why. Every other test runs, and any other skip fails. */
import { LONG_RUN_ONLY } from '../../../base/test-support/run-size';
import { NOT_IN_HISTORY } from '../../../cluster-test/upgrade/release';

const DOWNLOADS = 'It installs large packages of its own, and CI starts without a cache.';

/** The long files that only `npm run test:long` runs, by the start of their path. */
export const NOT_IN_CI: Readonly<Record<string, string>> = {
  'cluster-test/end-to-end/full-store/': 'The size is the test: 2 GiB, for up to an hour.',
  'cluster-test/end-to-end/large-data/':
    'The size is the test: it must exceed the limit of a response.',
  'cluster-test/end-to-end/browser/load':
    'The size is the test: 100,000 objects, changed at full speed.',
  'cluster-test/end-to-end/raft-library/large-state':
    'It counts elections while 100 MB move, so it needs idle cores.',
  'testing/reset.long': 'A small leak shows only over thousands of resets.',
  'workloads/pod-limit': 'The size is the test: it fills the real limit on Pods.',
  'cluster-test/end-to-end/etcd-users/patroni': 'CI does not install Patroni and PostgreSQL.',
  'cluster-test/end-to-end/etcd-users/tooz': 'CI does not install OpenStack libraries.',
  'cluster-test/end-to-end/package/install':
    'It installs and builds everything again. The examples use the tarball.',
  'cluster-test/end-to-end/operators/operators': DOWNLOADS,
  'cluster-test/end-to-end/operators/published-definitions': DOWNLOADS,
  'cluster-test/end-to-end/package/runners': DOWNLOADS,
  'testing/test-runners': DOWNLOADS,
};

/** A skip that may occur. It need not, as on a machine with more programs. */
export interface AllowedSkip {
  /** The start of the file's path. */
  readonly path: string;
  /** The start of the reason that the test gives. */
  readonly says: string;
  readonly why: string;
}

/** Allowed only in the gate of a clone without history. `.ci/run full` fails there. */
export const SKIP_WITHOUT_HISTORY: AllowedSkip = {
  path: '',
  says: NOT_IN_HISTORY,
  why: 'The last release is built from its commit.',
};

/** The skips that do not fail CI. */
export const ALLOWED_SKIPS: readonly AllowedSkip[] = [
  ...[
    'cluster-test/differential/apiserver/cel/cel.test.ts',
    'cluster-test/differential/apiserver/kubernetes.test.ts',
    'cluster-test/differential/etcd/etcd.test.ts',
    'cluster-test/end-to-end/commands/backups.test.ts',
    'cluster-test/end-to-end/commands/envtest.test.ts',
    'cluster-test/end-to-end/commands/run.test.ts',
  ].map((path) => ({ path, says: LONG_RUN_ONLY, why: 'Each starts further servers.' })),
  {
    path: 'cluster-test/end-to-end/kubectl/helm.long.test.ts',
    says: LONG_RUN_ONLY,
    why: 'Reaching the limit of 500 clock steps takes longer than the rest of the file.',
  },
  {
    path: 'cluster-test/upgrade/rolling.long.test.ts',
    says: 'set KEELSON_UPGRADE_MIB',
    why: 'The large store takes minutes and gigabytes of disk, so it runs before a release.',
  },
  {
    path: 'apiserver/schema/protobuf/protobuf.test.ts',
    says: 'set KEELSON_API_FIXTURES',
    why: "The fixtures are in Kubernetes' source, which CI does not have.",
  },
  ...['no PostgreSQL server', 'not on PATH: patroni'].map((says) => ({
    path: 'cluster-test/end-to-end/etcd-users/replacing-etcd.long.test.ts',
    says,
    why: 'CI does not install Patroni, and makes the same move under kube-apiserver.',
  })),
  {
    path: 'testing/images/pull/pull.test.ts',
    says: 'not on PATH: crane',
    why: 'Debian does not have crane. The same case runs with skopeo and buildah.',
  },
  {
    path: 'cli/commands/envtest/flags.test.ts',
    says: 'needs a long run and the real program',
    why: 'Its result changes with the installed programs, so it is for moving to a new release.',
  },
  {
    path: 'store/etcd/client/etcd-kv.test.ts',
    says: 'no store that',
    why: 'etcd lacks these features. The same cases run on the other stores.',
  },
];
