/** A replica falls far behind or loses its state, and must catch up while heavy writes go on. */
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { Txn } from '../../../store';
import { catchUp, snapshotsOf } from '../harness/catch-up';
import type { TestCluster } from '../harness/test-cluster';
import { pause } from '../load/notebook';
import { SteadyWrites } from '../load/steady-writes';
import type { Ongoing } from '../../../testing/faults/table/fault';
import type { Fault, Scene } from './fault';
import { followerOf } from '../../../testing/faults/table/victims';

const MIB = 1024 * 1024;
/** More than the 24 MiB of log that a leader keeps in memory. */
export const BEYOND_MEMORY_BYTES: number = 32 * MIB;
/** More than the 64 MiB of log that a leader keeps on disk beside a small state. */
const BEYOND_DISK_BYTES = 112 * MIB;
const OUTAGE_MS_MAX = 60_000;
/** Well below the minute after which a leader gives up on a silent receiver. */
const STALL_MS_MAX = 20_000;
const CATCH_UP_MS = 180_000;
const LOOK_MS = 20;
const FILLER_BYTES = 500_000;

/** A transaction whose condition is false: it fills the log, but adds no change to the history. */
function filler(): Txn {
  const key = utf8('filler');
  const value = new Uint8Array(FILLER_BYTES);
  return {
    compare: [{ range: { key }, target: 'version', operator: 'greater', number: 0 }],
    success: [{ kind: 'put', key, value, leaseId: NO_ID, withPrevious: false }],
    failure: [],
  };
}

/** Overwrites the manifests of a stopped replica's LevelDB, which it notices at its next start. */
export function corruptState(cluster: TestCluster, name: string): void {
  const state = join(cluster.directoryOf(name), 'state');
  cluster.disks?.detach(name);
  for (const file of readdirSync(state, { recursive: true, encoding: 'utf8' })) {
    if (/MANIFEST-\d+$/.test(file)) writeFileSync(join(state, file), 'corrupt'.repeat(10_000));
  }
  cluster.disks?.attach(name);
}

/**
 * Starts a replica, and pauses it once it receives a state, until the leader's log in memory has
 * been replaced. That stands in for the long transfer of a large state.
 */
export async function startAndStall(
  cluster: TestCluster,
  name: string,
  writes: SteadyWrites,
): Promise<void> {
  const victim = cluster.process(name);
  const before = snapshotsOf(cluster, name);
  const endMs = performance.now() + STALL_MS_MAX;
  victim.start();
  while (snapshotsOf(cluster, name) === before) {
    if (performance.now() > endMs) return;
    await pause(LOOK_MS);
  }
  victim.pause();
  await writes.advance(BEYOND_MEMORY_BYTES, STALL_MS_MAX);
  victim.resume();
}

/** Kills a follower. Healing lets `missedBytes` of log pass first, and then awaits the catch-up. */
async function leaveBehind(scene: Scene, missedBytes: number): Promise<Omit<Ongoing, 'what'>> {
  const { cluster } = scene;
  const name = followerOf(scene);
  await cluster.process(name).kill();
  const heal = async (): Promise<void> => {
    const kv = cluster.storeClient();
    const txn = filler();
    const writes = new SteadyWrites(() => kv.txn(txn).then(() => FILLER_BYTES));
    try {
      await writes.advance(missedBytes, OUTAGE_MS_MAX);
      await catchUp(scene, CATCH_UP_MS, () => startAndStall(cluster, name, writes));
    } finally {
      await writes.stop().finally(() => kv.close());
    }
  };
  return { targets: [name], heal };
}

const COMMON = {
  lastsMs: [1, 1],
  isAlone: true,
  needsPeers: true,
} as const satisfies Partial<Fault>;

/** One fault of the `processes` group, and one of `disks`. */
export const CATCH_UP_FAULTS: Readonly<Record<'fallBehind' | 'rebuildState', Fault>> = {
  fallBehind: {
    ...COMMON,
    name: 'fall-behind',
    group: 'processes',
    summary: 'a follower misses 112 MiB of log, and must catch up under heavy writes',
    begin: async (scene) => {
      const ongoing = await leaveBehind(scene, BEYOND_DISK_BYTES);
      return { ...ongoing, what: `${ongoing.targets.join()} killed, and left far behind` };
    },
  },
  rebuildState: {
    ...COMMON,
    name: 'rebuild-state',
    group: 'disks',
    summary: 'a follower must rebuild a corrupt state under heavy writes',
    begin: async (scene) => {
      const ongoing = await leaveBehind(scene, 0);
      for (const name of ongoing.targets) corruptState(scene.cluster, name);
      return { ...ongoing, what: `${ongoing.targets.join()} killed, and its state corrupted` };
    },
  },
};
