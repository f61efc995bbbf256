/** The sides of a comparison between members of `keelson etcd` and of etcd, and its table. */
import { spawnSync } from 'node:child_process';
import { etcdVersion } from '../../cluster-test/differential/etcd/etcd-oracle';
import { KEELSON } from '../../cluster-test/launch/process-cluster';
import type { Build } from '../harness/builds';
import { formatValue, type Runtime } from '../harness/comparison';
import type { Subject } from './member';

/** A row of one side. */
export type Figure = readonly [title: string, value: string];

/** keelson on each Node.js, the other builds, and etcd. Undefined without etcd, which is said. */
export function subjectsBeside(
  runtimes: readonly Runtime[],
  beside: readonly Build[],
): readonly Subject[] | undefined {
  const etcd = etcdVersion('etcd');
  if (etcd === undefined) {
    console.error(
      'This benchmark needs etcd and etcdctl on PATH (Debian: etcd-server, etcd-client)',
    );
    return undefined;
  }
  const keelson = (name: string, execPath: string, script: string): Subject => ({
    name: `keelson${name}`,
    server: [execPath, script, 'etcd'],
    tool: [execPath, script],
  });
  // etcdctl has no `snapshot restore` from etcd 3.6 on.
  const restorer = spawnSync('etcdutl', ['version']).status === 0 ? 'etcdutl' : 'etcdctl';
  const first = runtimes[0]?.execPath ?? process.execPath;
  return [
    ...runtimes.map(({ version, execPath }) => keelson(`, Node.js ${version}`, execPath, KEELSON)),
    ...beside.map(({ name, command }) => keelson(` ${name}`, first, command)),
    { name: `etcd ${etcd}`, server: ['etcd'], tool: [restorer] },
  ];
}

/** Takes the figures of each side, by its name. */
export function printTable(columns: ReadonlyMap<string, ReadonlyMap<string, string>>): void {
  const printRow = (cells: readonly string[]): void => console.log(`| ${cells.join(' | ')} |`);
  const sides = [...columns.values()];
  printRow(['', ...columns.keys()]);
  console.log(`|${'---|'.repeat(columns.size + 1)}`);
  for (const title of new Set(sides.flatMap((side) => [...side.keys()]))) {
    printRow([title, ...sides.map((side) => side.get(title) ?? '')]);
  }
}

export function formatSeconds(ms: number): string {
  return `${formatValue(ms / 1000)} s`;
}
