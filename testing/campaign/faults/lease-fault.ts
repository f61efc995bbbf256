/** Pauses a copy until it has lost a lease that is no lock, such as that of its registration. */
import type { StoreClient } from '../../../store/client';
import { AIMED } from '../schedule';
import { ALL_COPIES, type Holder } from '../traffic/traffic';
import { seconds, type CampaignFault, type Scene } from './scene';

const WAITED_TTL_SECONDS_MAX = 15;
const INSPECTED_LEASES_MAX = 50;
/** Time for the leader to notice an expiry, and to commit it. */
const EXPIRY_MS = 1500;
/** Time for the copy to notice its loss, and to act on it. */
const REACTION_MS = 1000;

/** The longest TTL that is worth the wait, among the leases with keys outside of the locks. */
async function ttlToOutlast(store: StoreClient, locks: readonly Holder[]): Promise<number> {
  let longest = 0;
  for (const leaseId of (await store.leaseList()).leaseIds.slice(0, INSPECTED_LEASES_MAX)) {
    const { ttlSeconds, keys } = await store.leaseTimeToLive(leaseId, { withKeys: true });
    const isPlain = keys.some((key) => !locks.some((lock) => lock.isOwnKey(String(key))));
    if (isPlain && ttlSeconds <= WAITED_TTL_SECONDS_MAX) longest = Math.max(longest, ttlSeconds);
  }
  return longest;
}

async function outlastLease(scene: Scene): Promise<boolean> {
  const { cluster, store, sides, copies, random } = scene;
  const filter = { client: ALL_COPIES, operation: 'keep-alive', limit: 100 } as const;
  const renewals = await cluster.storeRequests(filter);
  const renewing = copies.names.filter((name) => renewals.some(({ client }) => client === name));
  if (renewing.length === 0) return false;
  const locks = (await Promise.all(sides.map((side) => side.holders()))).flat();
  const ttlSeconds = await ttlToOutlast(store, locks);
  if (ttlSeconds === 0) return false;
  const copy = random.pick(renewing);
  const forMs = ttlSeconds * 1000 + EXPIRY_MS;
  scene.say(`pausing ${copy} for ${seconds(forMs)}, which outlasts its lease`);
  {
    using _paused = copies.pause(copy);
    await scene.wait(forMs);
  }
  await scene.wait(REACTION_MS);
  return true;
}

export const LEASE_FAULT: CampaignFault = {
  name: 'outlast-lease',
  group: AIMED,
  summary: 'a copy is paused until a lease of up to 15 s that is no lock has expired',
  endsRound: true,
  run: outlastLease,
};
