/** The administrator puts things right, by the manual, and the cluster must then be whole again. */
import { isStoreError } from '../../../store/errors';
import { newMemberId } from '../../../store/member-id';
import { lostWrites } from './data-checks';
import type { Machine } from './machine';
import type { Site } from './site';
import { askStatus } from './status-check';
import type { Volume } from './volume';

const WHOLE_WITHIN_MS = 90_000;

/**
 * Keeps one founding, mounts its volumes, and moves all others aside. A member for which it has
 * none starts empty. The addresses must lead to `seats`, and there must be no faults.
 */
export async function repair(site: Site, seats: readonly Machine[]): Promise<void> {
  for (const seat of seats) seat.stop();
  // A crash records its member's last state, after a turn.
  await site.sleep(0);
  const founded = site.volumes.filter((it) => it.settings === site.plan.home && it.isEstablished);
  const kept = founded.length > 0 ? site.random.pick(founded) : undefined;
  site.note(`the administrator keeps the founding of ${kept?.name}`);
  const fresh = new Set<Volume>();
  const isWhole = await site.until(WHOLE_WITHIN_MS, async () => {
    const unseated = seats.filter((seat) => !restart(seat, kept, fresh));
    for (const seat of unseated) {
      const isByHand = !seat.settings.isSelfHealing && kept !== undefined;
      if (isByHand && !(await replaceByHand(seat, seats))) continue;
      seat.stop();
      seat.mount();
      seat.isExisting = isByHand;
      fresh.add(seat.mounted);
      seat.start();
    }
    return isServing(site, seats);
  });
  for (const seat of seats) seat.isExisting = false;
  if (isWhole) return;
  const members = seats.map(({ name, mounted, running }) => ({
    name,
    volume: mounted.name,
    voters: running?.replica?.voters,
  }));
  site.complaints.add('a repaired cluster is whole', { members, ...(await askStatus(site)) });
}

/** Runs the seat on a volume that belongs there. False if there is none. */
function restart(seat: Machine, kept: Volume | undefined, fresh: ReadonlySet<Volume>): boolean {
  if (fresh.has(seat.mounted)) return !seat.mounted.isDismissed;
  const entry = kept?.currentMembers.find(({ address }) => address === seat.listed.address);
  const volume = [...(kept?.founding ?? [])].find(
    ({ identity, isDismissed }) => identity?.memberId === entry?.memberId && !isDismissed,
  );
  if (volume === undefined) return false;
  if (volume !== seat.mounted) seat.mount(volume);
  seat.start();
  return true;
}

/** `etcdctl member remove` and `member add`. False if they must be repeated. */
export async function replaceByHand(seat: Machine, seats: readonly Machine[]): Promise<boolean> {
  const { site, listed } = seat;
  const leader = seats.find((it) => it !== seat && it.running?.replica?.figures().isLeader);
  const { running } = leader ?? {};
  if (running?.replica === undefined) return false;
  const { membership } = running.replica;
  const change = async (): Promise<boolean> => {
    const { members } = await membership.memberList();
    const former = members.find(({ address }) => address === listed.address);
    if (former !== undefined) await membership.memberRemove(former.memberId);
    await membership.memberAdd({ ...listed, memberId: newMemberId(site.random, 'voter') });
    return true;
  };
  try {
    // A call to a process that dies never ends.
    return await Promise.race([change(), site.sleep(5_000).then(() => false)]);
  } catch (error) {
    if (!isStoreError(error)) throw error;
    return false;
  }
}

/** Whether each seat has a voter, and all belong to one founding. */
export function areAllVoters(seats: readonly Machine[]): boolean {
  const ids = seats.map(({ mounted }) => mounted.identity?.memberId).sort();
  return seats.every(
    ({ running, mounted }) =>
      running?.volume === mounted &&
      mounted.isEstablished &&
      mounted.founding === seats[0]?.mounted.founding &&
      running.replica?.voters.toSorted().join() === ids.join(),
  );
}

async function isServing(site: Site, seats: readonly Machine[]): Promise<boolean> {
  if (!areAllVoters(seats)) return false;
  const { hasLeader, conflicts } = await askStatus(site);
  if (!hasLeader || conflicts.length > 0) return false;
  for (const { name, running } of seats) {
    const reading = running && lostWrites(running);
    const lost = await Promise.race([reading, site.sleep(5_000)]);
    if (lost === undefined) return false;
    if (lost.length > 0) site.complaints.add('acknowledged writes are never lost', { name, lost });
  }
  return true;
}
