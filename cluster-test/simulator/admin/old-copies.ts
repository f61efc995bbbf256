/**
 * Volumes go back to old copies, and elect a leader with members that were down. One survivor has
 * the writes in between. When it returns, it must stop, and get nothing of the other history (R72).
 */
import { keysIn, untilWritten } from './data-checks';
import type { Machine } from './machine';
import type { Site } from './site';
import type { Volume } from './volume';

const REPORTED_WITHIN_MS = 30_000;
/** Until a follower has learned of a commit, and has stored that (R74). */
const COMMIT_STORED_MS = 2_000;

/** Needs a whole cluster without faults. Leaves the newer history, for a repair to complete. */
export async function restoreOldCopies(site: Site, seats: readonly Machine[]): Promise<void> {
  const survivor = site.random.pick(seats);
  const others = seats.filter((seat) => seat !== survivor);
  const copied = others.slice(0, others.length / 2);
  const isSameTerm = site.chance(0.5);
  // Copies of a stopped cluster have not seen the term of the writes that follow.
  for (const seat of isSameTerm ? seats : others.slice(copied.length)) seat.stop();
  if (!isSameTerm) await untilWritten(site, survivor.mounted);
  for (const seat of copied) seat.stop();
  await site.sleep(0);
  const putBack = copied.map(({ mounted }) => mounted.copy());
  for (const seat of [survivor, ...copied]) seat.start();
  await untilWritten(site, survivor.mounted);
  await site.sleep(COMMIT_STORED_MS);

  for (const seat of seats) seat.stop();
  await site.sleep(0);
  site.count('oldCopies', copied.map(({ name }) => name).join());
  for (const each of putBack) each();
  const older = abandon(survivor.mounted);
  const keysBefore = new Set(site.origins.keys());
  for (const seat of others) seat.start();
  await untilWritten(site, older);

  await meet(site, survivor, others);
  for (const seat of seats) seat.stop();
  await site.sleep(0);
  site.hasTwoHistories = false;
  for (const { mounted } of seats) mounted.remove('rejected');
  const foreign = [...((await keysIn(site, older)) ?? [])].filter((key) => !keysBefore.has(key));
  if (foreign.length > 0) {
    site.complaints.add('two histories never merge', { volume: older.name, foreign });
  }
  older.isDismissed = true;
  older.appliedIndex = 0;
}

/** The survivor returns amid crashes and partitions. */
async function meet(site: Site, survivor: Machine, others: readonly Machine[]): Promise<void> {
  site.hasTwoHistories = true;
  site.hasFaults = true;
  survivor.start();
  await site.sleep(site.random.below(3_000));
  site.hasFaults = false;
  site.network.heal();
  const hasStopped = ({ mounted }: Machine): boolean => mounted.disk.find('rejected') !== undefined;
  // It can crash before it has saved the verdict, while all others have saved theirs.
  const isOver = (): boolean => hasStopped(survivor) || others.every(hasStopped);
  if (await site.until(REPORTED_WITHIN_MS, isOver)) site.count('twoHistoriesReported');
  else site.complaints.add('two histories are reported', { survivor: survivor.name });
}

/** The volume must still keep its acknowledged writes, but the cluster no longer owes them. */
function abandon(volume: Volume): Volume {
  for (const key of volume.acknowledged.splice(0)) volume.keys.add(key);
  return volume;
}
