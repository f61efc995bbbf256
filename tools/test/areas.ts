/** The areas divide the tests by subject, for `--area` and the gate. */

/** The starts of each area's paths. The longest one that fits a test decides. */
const PATHS = {
  raft: [
    'raft/',
    'runtime/library/raft/',
    'cluster-test/simulator/',
    ...inEndToEnd('raft-library/'),
  ],
  store: [
    'store/',
    ...['file', 'state', 'damaged'].map((name) => `backup/${name}/`),
    'runtime/member/',
    'runtime/replica/',
    'admin/permissions',
    'testing/faults/disk/',
    ...['member-start', 'fault-injection', 'storage'].map((name) => `cluster-test/${name}/`),
    ...inEndToEnd('failover/', 'full-store/', 'large-data/', 'limits/'),
  ],
  etcd: [
    ...['store', 'backup', 'runtime', 'cli/commands'].map((folder) => `${folder}/etcd/`),
    'cluster-test/differential/etcd/',
    ...inEndToEnd('etcd-users/', 'commands/etcd', 'control-plane/kube-apiserver'),
  ],
  library: [
    'store/client/values/',
    'runtime/library/',
    'cluster-test/fault-injection/run/shared-directory',
  ],
  apiserver: [
    'apiserver/',
    'runtime/apiserver/',
    'runtime/library/api/',
    'cluster-test/differential/apiserver/',
    'cluster-test/hostile-sizes/',
    'cluster-test/long-turns/',
    'cluster-test/end-to-end/kubectl/',
  ],
  workloads: [
    'workloads/',
    'testing/images/',
    'cluster-test/differential/',
    'cluster-test/end-to-end/operators/',
  ],
  testing: ['testing/', 'ui/', 'cli/commands/ui/', ...inEndToEnd('browser/', 'control-plane/')],
  commands: ['setup/', 'backup/', 'runtime/', 'admin/', 'supervisor/', 'cli/', 'cluster-test/'],
  docs: [
    'cli/documented-commands',
    'cluster-test/upgrade/samples',
    'cluster-test/end-to-end/package/',
    'tools/generate-reference/',
  ],
  base: ['base/', 'bench/', 'tools/', 'cluster-test/mutants/'],
};

function inEndToEnd(...starts: readonly string[]): string[] {
  return starts.map((start) => `cluster-test/end-to-end/${start}`);
}

/** An area's name, as `--area` takes it. */
export type Area = keyof typeof PATHS;

/** `commands` is `keelson up` and its relatives, and `base` also has the tools and benchmarks. */
export const AREAS = Object.keys(PATHS) as readonly Area[];

/** Each start of a path with its area, the longest first. */
export const AREA_STARTS: readonly (readonly [start: string, area: Area])[] = AREAS.flatMap(
  (area) => PATHS[area].map((start) => [start, area] as const),
).sort(([a], [b]) => b.length - a.length);

/** The area that a test file belongs to. */
export function areaOf(test: string): Area {
  return AREA_STARTS.find(([start]) => test.startsWith(start))?.[1] ?? 'base';
}
