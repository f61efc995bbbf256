/**
 * `npm run bench -- store` and `-- etcd`: keelson's store next to etcd in one run, alternating row
 * by row, both plaintext on loopback and synced to disk. Each part has clusters of its own, so that
 * it says the same whatever else is measured.
 */
import { arch, cpus, platform } from 'node:os';
import { etcdVersion, startEtcd } from '../harness/etcd-cluster';
import { packageVersion, startKeelson, startKeelsonAsEtcd } from '../harness/keelson-cluster';
import { measureCompaction } from './compaction';
import { measureLargeState } from './large';
import { measureLists } from './lists';
import type { StoreBenchOptions } from './options';
import type { StorePeer } from './peer';
import { measureRequests } from './requests';
import { printRow, type Row } from './row';
import { measureWatches } from './watches';

type Part = (peers: readonly StorePeer[], options: StoreBenchOptions) => AsyncIterable<Row>;

/** The parts by name, in the order in which they run. */
export const STORE_PARTS = {
  requests: measureRequests,
  list: measureLists,
  watch: measureWatches,
  large: measureLargeState,
  compaction: measureCompaction,
} as const satisfies Record<string, Part>;

/** The parts that are measured over etcd's API on both sides. */
export const ETCD_PARTS = {
  requests: measureRequests,
  list: measureLists,
  watch: measureWatches,
} as const satisfies Partial<typeof STORE_PARTS>;

/** How keelson is asked: over its own wire, or as an etcd, by the same client as that. */
const STARTS = { store: startKeelson, etcd: startKeelsonAsEtcd } as const;

/** Runs parts, one after the other; prints each row when it is there, or all of them as JSON. */
export async function benchStore(
  benchmark: keyof typeof STARTS,
  parts: readonly (keyof typeof STORE_PARTS)[],
  options: StoreBenchOptions,
  { json }: { readonly json: boolean },
): Promise<void> {
  const etcd = etcdVersion();
  const machine = {
    platform: platform(),
    arch: arch(),
    cpus: cpus().length,
    node: process.version,
  };
  if (!json) {
    console.log(
      `${benchmark}: 3 servers, plaintext on loopback, synced; ${String(machine.cpus)} CPUs; ` +
        `keelson ${packageVersion()} on Node ${machine.node}, etcd ${etcd ?? 'not installed'}`,
    );
  }
  const rows: Row[] = [];
  for (const part of parts) {
    const peers: StorePeer[] = [];
    try {
      peers.push(await STARTS[benchmark]());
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
  const report = { benchmark, machine, versions, options, rows };
  if (json) console.log(JSON.stringify(report, undefined, 2));
}
