/** A large delete that meets replicas which have just started, and may still verify tables. */
import { NO_ID } from '../../../../base/encoding/hex-id';
import { hasCode } from '../../../../base/error';
import type { KvClient } from '../../../../store/wire';
import { drawBetween } from '../../harness/draw-between';
import { waitFor } from '../../harness/processes';
import { bulkValue, writePairs, type Pair } from '../../load/bulk';
import { pause } from '../../load/notebook';
import { rangeOf } from '../../load/noted-store';
import { underway, type Ongoing } from '../../../../testing/faults/table/fault';
import type { Scene } from '../fault';
import { someOf } from '../../../../testing/faults/table/victims';
import { probeDuring } from './probe';

const PREFIX = '/chores/doomed/';
/** By default, a delete of more than 2,000 keys is one record. */
const KEYS = [1_500, 6_000] as const;
const VALUE_BYTES = [16, 1_024] as const;
const DELAY_MS = [1, 500] as const;
const LEASE_TTL_SECONDS = 3_600;

/** Writes the keys, restarts some replicas, and deletes the keys by their range or their lease. */
export function deleteAfterStart(scene: Scene): Ongoing {
  const { cluster, random } = scene;
  const targets = someOf(scene, 1 + random.below(cluster.replicas.length));
  const signal = random.pick(['SIGTERM', 'SIGKILL'] as const);
  const isLeased = random.below(3) === 0;
  const delayMs = drawBetween(DELAY_MS, random);
  const valueBytes = drawBetween(VALUE_BYTES, random);
  const pairs = Array.from({ length: drawBetween(KEYS, random) }, (_, index): Pair => [
    `${PREFIX}${index}`,
    bulkValue(valueBytes, random),
  ]);
  const kv = cluster.storeClient();
  const run = async (): Promise<void> => {
    const leaseId = isLeased ? await grantLease(kv) : NO_ID;
    await writePairs(kv, pairs, leaseId);
    const victims = targets.map((name) => cluster.process(name));
    await Promise.all(victims.map((victim) => victim.kill(signal)));
    for (const victim of victims) victim.start();
    await Promise.all(victims.map((victim) => victim.ready()));
    await pause(delayMs);
    const chore = (): Promise<void> => waitFor('the keys are deleted', () => remove(kv, leaseId));
    await probeDuring(scene, { kv, chore });
  };
  const how = isLeased ? 'revoked' : 'deleted';
  const what = `${pairs.length} keys ${how} ${delayMs} ms after ${targets.join(', ')} started`;
  return underway(
    run().finally(() => kv.close()),
    what,
    targets,
  );
}

async function grantLease(kv: KvClient): Promise<string> {
  let leaseId = NO_ID;
  await waitFor('a lease is granted', async () => {
    ({ leaseId } = await kv.grantLease(LEASE_TTL_SECONDS));
  });
  return leaseId;
}

async function remove(kv: KvClient, leaseId: string): Promise<void> {
  if (leaseId === NO_ID) {
    const deletion = { kind: 'deleteRange', range: rangeOf(PREFIX), withPrevious: false } as const;
    await kv.txn({ compare: [], success: [deletion], failure: [] });
    return;
  }
  await kv.revokeLease(leaseId).catch((error: unknown) => {
    // An earlier attempt has timed out, but took effect.
    if (!hasCode(error, 'STORE_LEASE_NOT_FOUND')) throw error;
  });
}
