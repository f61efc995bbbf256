/**
 * `npm run bench -- nodes`: the kubelets of a large cluster, on kube-apiserver with three etcd
 * members and then on `keelson up`.
 */
import { startApiCluster, type ApiCluster } from '../harness/api-cluster';
import { sidesOf, type Build } from '../harness/builds';
import { formatValue, printMachine } from '../harness/comparison';
import { printControlPlaneVersions } from '../harness/control-plane';
import { startKubeApiserver } from '../kubernetes/kube-apiserver';
import { LOAD_USERS } from './kubelet-load';
import { measureNodes, type NodesOptions, type NodesResult } from './measure';

interface Side {
  readonly name: string;
  readonly start: () => Promise<ApiCluster>;
}

/** The sides, which `--only` selects. */
export const NODES_PARTS = {
  'kube-apiserver': (): readonly Side[] => [
    { name: 'kube-apiserver', start: () => startKubeApiserver(LOAD_USERS) },
  ],
  keelson: (beside: readonly Build[]): readonly Side[] =>
    sidesOf(beside).map(({ name, command }) => ({
      name,
      start: () => startApiCluster(LOAD_USERS, { node: [process.execPath], command }),
    })),
} as const;

/** Lower is better in every row. */
const ROWS: readonly (readonly [string, string, (result: NodesResult) => number])[] = [
  ['renewal, steady: p50', ' ms', ({ steady }) => steady.p50Ms],
  ['renewal, steady: p99', ' ms', ({ steady }) => steady.p99Ms],
  ['renewal, with metadata lists: p50', ' ms', ({ withLists }) => withLists.p50Ms],
  ['renewal, with metadata lists: p99', ' ms', ({ withLists }) => withLists.p99Ms],
  ['cores, steady', '', ({ steady }) => steady.cores],
  ['cores, with metadata lists', '', ({ withLists }) => withLists.cores],
  ['memory of all processes', ' MiB', ({ memoryBytes }) => memoryBytes / 2 ** 20],
  ['failed renewals', '', (r) => r.steady.failedRenewals + r.withLists.failedRenewals],
  ['failed status changes and lists', '', (r) => r.steady.failedOthers + r.withLists.failedOthers],
  ['closed watches', '', ({ watches }) => watches.closed],
  ['relists', '', ({ watches }) => watches.relists],
  ['status changes that no watch saw', '', ({ stalePods }) => stalePods],
  ['creating all objects', ' s', ({ fillSeconds }) => fillSeconds],
  ['opening all watches', ' s', ({ watchSeconds }) => watchSeconds],
  ['client, steady: cores', '', ({ steady }) => steady.clientCores],
  ['client, steady: p99 of its own delay', ' ms', ({ steady }) => steady.sendDelayMs],
];

/** With `--events`. More Events per second are better. */
const FLOOD_ROWS: typeof ROWS = [
  ['renewal, in an Event flood: p50', ' ms', ({ withEvents }) => withEvents?.p50Ms ?? NaN],
  ['renewal, in an Event flood: p99', ' ms', ({ withEvents }) => withEvents?.p99Ms ?? NaN],
  ['failed renewals in the flood', '', ({ withEvents }) => withEvents?.failedRenewals ?? NaN],
  ['Events created', '/s', ({ withEvents }) => withEvents?.perSecond ?? NaN],
  ['Events that failed', '', ({ withEvents }) => withEvents?.failed ?? NaN],
];

/** Measures one side after the other, and prints the table. Returns the exit code. */
export async function benchNodes(
  parts: readonly (keyof typeof NODES_PARTS)[],
  options: NodesOptions,
  beside: readonly Build[],
): Promise<number> {
  const hasPeer = parts.includes('kube-apiserver');
  if (hasPeer && !printControlPlaneVersions()) return 2;
  printMachine();
  const sides = [
    ...(hasPeer ? NODES_PARTS['kube-apiserver']() : []),
    ...(parts.includes('keelson') ? NODES_PARTS.keelson(beside) : []),
  ];
  const results: NodesResult[] = [];
  for (const { start } of sides) {
    const cluster = await start();
    results.push(await measureNodes(cluster, options).finally(cluster.close));
  }
  const hasShare = (side: number): boolean => hasPeer && side > 0;
  const head = [
    `${formatValue(options.nodes)} Nodes, ${formatValue(options.pods)} Pods`,
    ...sides.flatMap(({ name }, side) => (hasShare(side) ? [name, 'share'] : [name])),
  ];
  console.log(`| ${head.join(' | ')} |\n|${'---|'.repeat(head.length)}`);
  for (const [title, unit, pick] of [...ROWS, ...(options.events > 0 ? FLOOD_ROWS : [])]) {
    const values = results.map(pick);
    const cells = values.flatMap((value, side) => {
      const cell = formatFigure(value) + unit;
      const share = value / (values[0] ?? 0);
      return hasShare(side) ? [cell, Number.isFinite(share) ? share.toFixed(2) : ''] : [cell];
    });
    console.log(`| ${[title, ...cells].join(' | ')} |`);
  }
  return 0;
}

/** Cores need two decimals. */
function formatFigure(value: number): string {
  return value < 2 && !Number.isInteger(value) ? value.toFixed(2) : formatValue(value);
}
