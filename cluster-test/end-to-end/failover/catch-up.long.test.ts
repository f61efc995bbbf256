/**
 * Goal: at the default limits, a member catches up while the writes go on (R113).
 * Method: three replicas hold 1 GB, or 8 MB in CI, and take updates at half of their best rate. One
 * is down for a while, and one has a corrupt state. At full size, all are then restarted in turn,
 * and a new one joins.
 */
import { randomInt } from 'node:crypto';
import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { isLongRun } from '../../../base/test-support/run-size';
import type { Revision } from '../../../store';
import type { KvClient } from '../../../store/wire';
import {
  BEYOND_MEMORY_BYTES,
  corruptState,
  startAndStall,
} from '../../fault-injection/faults/catch-up-faults';
import { addReplica } from '../../../testing/faults/table/member-faults';
import { catchUp, snapshotsOf } from '../../fault-injection/harness/catch-up';
import { Observer } from '../../fault-injection/harness/observer';
import { TestCluster } from '../../fault-injection/harness/test-cluster';
import { SteadyWrites } from '../../fault-injection/load/steady-writes';
import { eventually } from '../../launch/process-cluster';
import { ResidentMemory } from '../commands/resident-memory';
import { CAP_MIB, noise, skip } from '../full-store/full-cluster';

const VALUE_BYTES = 8_000;
const KEYS_PER_TXN = 50;
const BATCHES = isLongRun ? 2_500 : 20;
/** Within what a leader keeps on disk: twice the state, and at least 64 MiB. */
const MISSED_BYTES = isLongRun ? 500_000_000 : BEYOND_MEMORY_BYTES;
const WITHIN_MS = isLongRun ? 600_000 : 180_000;
/** Compactions keep the size of the state level. */
const COMPACT_EVERY = 100;

t.setTimeout(1_800_000);

async function writeBatch(kv: KvClient, batch: number): Promise<number> {
  const success = Array.from({ length: KEYS_PER_TXN }, (_, i) => {
    const key = utf8(`/big/${batch}/${i}`);
    const value = noise(VALUE_BYTES);
    return { kind: 'put', key, value, leaseId: NO_ID, withPrevious: false } as const;
  });
  const { revision } = await kv.txn({ compare: [], success, failure: [] });
  if (revision % COMPACT_EVERY === 0) await kv.compact((revision - 1) as Revision);
  return KEYS_PER_TXN * VALUE_BYTES;
}

t.test('a member catches up under writes', { skip }, async (t) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'keelson-test-'));
  const size = { replicas: 3, apiServers: 0, profile: 'default' } as const;
  const cluster = await TestCluster.start({ ...size, dataDir, isTemporary: true });
  const observer = new Observer(cluster);
  const kv = cluster.storeClient();
  const memory = new ResidentMemory(() =>
    cluster.replicas.flatMap((name) => cluster.process(name).pid ?? []),
  );
  let batches = 0;
  const writes = new SteadyWrites(() =>
    writeBatch(kv, batches < BATCHES ? batches++ : randomInt(BATCHES)),
  );
  t.teardown(async () => {
    await writes.stop();
    memory.stop();
    kv.close();
    observer.close();
    await cluster.destroy();
  });
  const killFollower = async (): Promise<string> => {
    const isFollower = ({ role }: { role: string }): boolean => role === 'follower';
    const { name } = await eventually('a follower', () => observer.now.members.find(isFollower));
    await cluster.process(name).kill();
    return name;
  };
  /** The snapshots and rebuilds that it takes until all members have caught up. */
  const snapshotsAfter = async (what: string, bringBack: () => unknown): Promise<number> => {
    const sum = (): number => cluster.replicas.reduce((n, x) => n + snapshotsOf(cluster, x), 0);
    const before = sum();
    const startMs = performance.now();
    await catchUp({ cluster, observer }, WITHIN_MS, bringBack);
    const { anonymous } = memory.take();
    const seconds = Math.round((performance.now() - startMs) / 1_000);
    t.ok(anonymous < CAP_MIB, `${what}: ${seconds} s, ${anonymous} MiB`);
    return sum() - before;
  };
  await writes.advance(BATCHES * KEYS_PER_TXN * VALUE_BYTES);

  const absent = await killFollower();
  await writes.advance(MISSED_BYTES);
  t.equal(await snapshotsAfter('an outage', () => cluster.process(absent).start()), 0);

  const corrupt = await killFollower();
  corruptState(cluster, corrupt);
  t.ok((await snapshotsAfter('a rebuild', () => startAndStall(cluster, corrupt, writes))) > 0);

  if (isLongRun) {
    for (const name of cluster.replicas) {
      await cluster.process(name).stop();
      await writes.advance(2 * BEYOND_MEMORY_BYTES);
      t.equal(await snapshotsAfter(`${name} restarts`, () => cluster.process(name).start()), 0);
    }
    t.ok((await snapshotsAfter('a new member', () => addReplica(cluster))) > 0);
  }
  t.strictSame(cluster.ownEnds, []);
});
