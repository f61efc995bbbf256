/** The sides of a comparison between members of `keelson etcd` and of etcd, and its table. */
import { spawnSync } from 'node:child_process';
import { etcdVersion } from '../../cluster-test/differential/etcd/etcd-oracle';
import { THIS_BUILD, type Build } from '../harness/builds';
import { formatValue } from '../harness/comparison';
import type { Subject } from './member';

/** A row of one side. */
export type Figure = readonly [title: string, value: string];

/** This build, the other builds, and etcd. Undefined without etcd, which is said. */
export function subjectsBeside(beside: readonly Build[]): readonly Subject[] | undefined {
  const etcd = etcdVersion('etcd');
  if (etcd === undefined) {
    console.error(
      'This benchmark needs etcd and etcdctl on PATH (Debian: etcd-server, etcd-client)',
    );
    return undefined;
  }
  // etcdctl has no `snapshot restore` from etcd 3.6 on.
  const restorer = spawnSync('etcdutl', ['version']).status === 0 ? 'etcdutl' : 'etcdctl';
  return [
    ...[THIS_BUILD, ...beside].map(({ name, command }): Subject => ({
      name,
      server: [process.execPath, command, 'etcd'],
      tool: [process.execPath, command],
    })),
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
