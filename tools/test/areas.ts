/** The areas of the project: which tests each has, and which of them a change needs. */

/** `commands` is `keelson up` and its relatives, and `base` also has the tools and benchmarks. */
export const AREAS = [
  'raft',
  'store',
  'etcd',
  'library',
  'apiserver',
  'workloads',
  'testing',
  'commands',
  'docs',
  'base',
] as const;

/** An area's name, as `--area` takes it. */
export type Area = (typeof AREAS)[number];

type Row = readonly [prefix: string, home: Area, ...users: Area[]];

/**
 * The first prefix that a path starts with gives its row. A test belongs to the row's home. A
 * change of any other file needs the home and the users. The tidy test checks that each area
 * whose product code imports a file is among that file's users.
 */
export const ROWS: readonly Row[] = [
  ['raft/RULES.md', 'docs'],
  ['store/RULES.md', 'docs'],
  ['apiserver/RULES.md', 'docs'],
  ['cluster-test/README.md', 'docs'],

  ['raft/core/', 'raft', 'store'],
  ['raft/embedded/', 'raft', 'commands'],
  ['raft/wal/', 'raft', 'store', 'commands'],
  ['raft/', 'raft', 'store', 'etcd', 'library', 'commands'],
  ['runtime/library/raft/', 'raft', 'library'],
  ['runtime/raft-entry', 'raft', 'docs'],
  ['cluster-test/simulator/', 'raft'],
  ['cluster-test/end-to-end/raft-library/', 'raft'],

  ['store/etcd/client/', 'etcd', 'store', 'commands'],
  ['store/etcd/proto/', 'etcd', 'store', 'commands'],
  ['store/etcd/services/link-urls', 'etcd', 'store', 'testing'],
  ['store/etcd/', 'etcd', 'store'],
  ['runtime/etcd/', 'etcd', 'store', 'apiserver', 'testing', 'commands'],
  ['backup/etcd/', 'etcd', 'store', 'commands'],
  ['setup/data-dir/etcd/other-data.test', 'etcd'],
  ['admin/etcd-check/', 'etcd', 'commands'],
  ['admin/empty-start', 'etcd'],
  ['chart/', 'etcd'],
  ['cli/commands/etcd/', 'etcd', 'commands'],
  ['cluster-test/differential/etcd/', 'etcd'],
  ['cluster-test/end-to-end/etcd-users/', 'etcd'],
  ['cluster-test/end-to-end/commands/etcd', 'etcd'],
  ['cluster-test/end-to-end/control-plane/kube-apiserver', 'etcd'],

  ['store/client/values/', 'library', 'store'],
  ['runtime/library/store/connect-store', 'library', 'testing', 'commands'],
  ['runtime/library/store/', 'library', 'commands'],
  ['runtime/library/lost-directory', 'library'],
  ['runtime/store-entry', 'library', 'docs'],
  ['cluster-test/fault-injection/run/shared-directory', 'library'],

  ['store/client/', 'store', 'library', 'testing', 'commands'],
  ['store/watch/', 'store'],
  ['store/lease/', 'store', 'etcd'],
  ['store/mvcc/', 'store', 'etcd', 'commands'],
  ['backup/file/', 'store', 'etcd', 'library', 'commands'],
  ['backup/state/', 'store', 'etcd', 'library', 'commands'],
  ['backup/damaged/', 'store', 'etcd', 'library', 'commands'],
  ['admin/permissions', 'store'],
  ['store/state/', 'store', 'etcd', 'commands'],
  ['store/replica/', 'store', 'etcd', 'library', 'apiserver', 'testing', 'commands'],
  ['store/', 'store', 'etcd', 'library', 'apiserver', 'testing', 'commands'],
  ['runtime/member/', 'store', 'etcd', 'library', 'raft', 'testing', 'commands'],
  ['cluster-test/member-start/', 'store', 'etcd', 'library', 'raft'],
  ['runtime/replica/', 'store', 'etcd', 'library', 'testing', 'commands'],
  ['cluster-test/fault-injection/', 'store', 'raft', 'library', 'commands'],
  ['cluster-test/storage/', 'store'],
  ['cluster-test/end-to-end/failover/', 'store'],
  ['cluster-test/end-to-end/full-store/', 'store'],
  ['cluster-test/end-to-end/large-data/', 'store'],
  ['cluster-test/end-to-end/limits/', 'store'],

  ['apiserver/crd/', 'apiserver'],
  ['apiserver/cacher/', 'apiserver', 'commands'],
  ['apiserver/http/', 'apiserver', 'workloads'],
  ['apiserver/registry/resources/networking/service/claim.ts', 'apiserver', 'testing', 'commands'],
  ['apiserver/registry/index.ts', 'apiserver', 'testing', 'commands'],
  ['apiserver/registry/', 'apiserver', 'testing'],
  ['apiserver/controllers/', 'apiserver', 'workloads', 'testing'],
  ['apiserver/machinery/', 'apiserver', 'workloads', 'testing', 'commands', 'etcd'],
  ['apiserver/', 'apiserver', 'workloads', 'testing', 'commands'],
  ['runtime/apiserver/', 'apiserver', 'etcd', 'testing', 'commands'],
  ['runtime/library/api/', 'apiserver', 'testing', 'commands'],
  ['supervisor/api-files.test', 'apiserver'],
  ['supervisor/check-options.test', 'apiserver'],
  ['admin/token-ledger.test', 'apiserver'],
  ['runtime/api-entry', 'apiserver', 'docs'],
  ['cluster-test/differential/apiserver/', 'apiserver'],
  ['cluster-test/hostile-sizes/', 'apiserver'],
  ['cluster-test/long-turns/', 'apiserver'],
  ['cluster-test/end-to-end/kubectl/', 'apiserver'],

  ['workloads/', 'workloads', 'apiserver', 'testing', 'commands'],
  ['testing/images/', 'workloads', 'testing', 'commands'],
  ['cluster-test/differential/controllers/', 'workloads'],
  ['cluster-test/differential/runc/', 'workloads'],
  ['cluster-test/end-to-end/operators/', 'workloads'],

  ['testing/faults/disk/', 'store', 'raft', 'library', 'testing', 'commands'],
  ['testing/faults/', 'testing', 'store', 'commands', 'docs'],
  ['testing/cluster/handle/inject-calls', 'testing', 'docs'],
  ['testing/campaign/', 'testing', 'commands', 'docs'],
  ['testing/memory/', 'testing', 'workloads', 'apiserver', 'commands'],
  ['testing/', 'testing', 'workloads', 'commands'],
  ['ui/server/', 'testing', 'commands'],
  ['ui/', 'testing'],
  ['cli/commands/ui/store-page', 'testing'],
  ['cli/commands/ui/servers-page', 'testing'],
  ['cluster-test/end-to-end/browser/', 'testing'],
  ['cluster-test/end-to-end/control-plane/', 'testing'],

  // Tests of other areas follow these pages.
  ['README.md', 'docs', 'commands'],
  ['docs/store/leaving-etcd.md', 'docs', 'etcd'],
  ['docs/store/recovery.md', 'docs', 'etcd'],
  ['docs/store/running.md', 'docs', 'commands'],
  ['docs/store/members.md', 'docs', 'commands'],
  ['docs/store/backups.md', 'docs', 'commands'],
  ['docs/store/certificates.md', 'docs', 'commands'],
  ['docs/upgrading.md', 'docs', 'commands'],
  ['docs/kubernetes/kind.md', 'docs', 'commands'],
  ['docs/kubernetes/compatibility.md', 'docs', 'apiserver'],
  ['docs/fault-tests.md', 'docs', 'testing'],
  ['examples/kind/', 'docs', 'commands'],
  ['docs/', 'docs'],
  ['examples/', 'docs'],
  ['cli/documented-commands', 'docs'],
  ['cluster-test/upgrade/samples', 'docs'],
  ['cluster-test/end-to-end/package/', 'docs'],
  ['tools/generate-reference/', 'docs'],
  ['tools/sbom/', 'docs'],

  ['monitoring/', 'commands'],
  ['bin/', 'commands'],
  ['cli/commands/ui/', 'commands', 'testing', 'docs'],
  ['cli/', 'commands', 'etcd', 'docs'],
  ['setup/', 'commands', ...AREAS],
  ['backup/', 'commands', 'docs', 'store', 'etcd', 'library', 'testing'],
  ['runtime/', 'commands', ...AREAS],
  ['admin/', 'commands', 'docs', 'store', 'etcd', 'testing', 'workloads'],
  ['supervisor/', 'commands', 'docs', 'store', 'apiserver', 'testing'],
  ['cluster-test/end-to-end/', 'commands'],
  ['cluster-test/ports/', 'commands', 'apiserver', 'etcd', 'library'],
  ['cluster-test/upgrade/', 'commands'],

  ['bench/', 'base'],
  ['cluster-test/mutants/', 'base'],
  ['tools/coverage/', 'base'],
  ['tools/mutate/', 'base'],
  ['tools/release/', 'base'],
  ['.github/', 'base'],
  ['tools/test/', 'base'],
  ['tools/tidy/', 'base'],
];

function rowOf(path: string): Row {
  const row = ROWS.find(([prefix]) => path.startsWith(prefix));
  return row ?? (path.endsWith('.md') ? [path, 'docs'] : [path, 'base', ...AREAS]);
}

/** The area that a file belongs to. */
export function homeOf(path: string): Area {
  return rowOf(path)[1];
}

/** The areas that changes of these files need. A changed test needs only itself. */
export function areasNeededBy(changed: readonly string[]): Area[] {
  const rows = changed.filter((path) => !path.endsWith('.test.ts')).map(rowOf);
  return AREAS.filter((area) => rows.some(([, ...areas]) => areas.includes(area)));
}
