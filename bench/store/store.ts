/**
 * `npm run bench -- store`: keelson's native protocol next to etcd in one run, alternating row
 * by row, both plaintext on loopback and synced to disk. Each part has clusters of its own, so that
 * it says the same whatever else is measured.
 */
import { arch, cpus, platform } from 'node:os';
import { packageVersion } from '../../base/node/package-info';
import { etcdVersion } from '../../cluster-test/differential/etcd/etcd-oracle';
import { startEtcd } from '../harness/etcd-cluster';
import { startKeelson } from '../harness/keelson-cluster';
import { measureCompaction } from './compaction';
import type { StoreBenchOptions } from './options';
import type { StorePeer } from '../harness/peer';
import { printRow, type Row } from './row';

type Part = (peers: readonly StorePeer[], options: StoreBenchOptions) => AsyncIterable<Row>;

/** The parts by name, in the order in which they run. */
export const STORE_PARTS = {
  compaction: measureCompaction,
} as const satisfies Record<string, Part>;

/** Runs parts, one after the other; prints each row when it is there, or all of them as JSON. */
export async function benchStore(
  parts: readonly (keyof typeof STORE_PARTS)[],
  options: StoreBenchOptions,
  { json }: { readonly json: boolean },
): Promise<void> {
  const etcd = etcdVersion('etcd');
  const machine = {
    platform: platform(),
    arch: arch(),
    cpus: cpus().length,
    node: process.version,
  };
  if (!json) {
    console.log(
      `store: 3 servers, plaintext on loopback, synced; ${String(machine.cpus)} CPUs; ` +
        `keelson ${packageVersion()} on Node ${machine.node}, etcd ${etcd ?? 'not installed'}`,
    );
  }
  const rows: Row[] = [];
  for (const part of parts) {
    const peers: StorePeer[] = [];
    try {
      peers.push(await startKeelson());
      if (etcd !== undefined) peers.push(await startEtcd(etcd));
      for await (const row of STORE_PARTS[part](peers, options)) {
        rows.push(row);
        if (!json) printRow(row);
      }
    } finally {
      for (const peer of peers) await peer.close();
    }
  }
  const versions = { keelson: packageVersion(), etcd };
  const report = { benchmark: 'store', machine, versions, options, rows };
  if (json) console.log(JSON.stringify(report, undefined, 2));
}
