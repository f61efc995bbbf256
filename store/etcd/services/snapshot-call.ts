/** `Maintenance.Snapshot`: linearizable with a quorum, and the member's own state without one. */
import type { Cancel } from '../../../base/ports/clock';
import type { UserStore } from '../../wire';
import type { Maintenance, Of } from '../proto';
import { refusal } from '../refusals';
import { ETCD_VERSION, headerOf, type ServedMember } from '../served-member';

/** A member that has just started has no leader either, and gets this long to find it. */
const LEADER_WAIT_MS = 2_000;
const REPLAY = { pollMs: 100, waitMsMax: 60_000 } as const;

/** Streams a backup to root. */
export async function* streamSnapshot(
  member: ServedMember,
  store: UserStore,
  signal: AbortSignal,
): AsyncGenerator<Of<typeof Maintenance.snapshot.response>> {
  const mayBeStale = !(await catchUp(member));
  if (mayBeStale) await applyCommitted(member, signal);
  // A member that is still joining lacks data, and may not know that authentication is on.
  if (mayBeStale && !(await knowsUsers(member))) throw refusal('noLeader');
  await store.requireRootLocally();
  const header = headerOf(member);
  const open = () => store.openSnapshot({ serializable: true });
  for await (const piece of member.snapshotFile({ open, signal, mayBeStale })) {
    yield { header, ...piece, version: ETCD_VERSION };
  }
}

/** Waits until the member has every acknowledged write. False if it has no leader to ask. */
async function catchUp({ store, clock, health, knowsLeader }: ServedMember): Promise<boolean> {
  let cancel: Cancel | undefined;
  const leaderless = new Promise<boolean>((resolve) => {
    cancel = clock.after(LEADER_WAIT_MS, () => {
      if (!health.hasLeader()) resolve(false);
    });
  });
  try {
    return await Promise.race([store.currentRevision().then(() => true), leaderless]);
  } catch (error) {
    if (knowsLeader()) throw error;
    return false;
  } finally {
    cancel?.();
  }
}

/** Waits until all committed entries are applied: a replay may still have changes to users. */
async function applyCommitted({ store, clock }: ServedMember, signal: AbortSignal): Promise<void> {
  for (let waitedMs = 0; waitedMs < REPLAY.waitMsMax; waitedMs += REPLAY.pollMs) {
    const { appliedIndex, commitIndex } = await store.status();
    if (appliedIndex >= commitIndex) return;
    await new Promise<void>((resolve) => clock.after(REPLAY.pollMs, resolve));
    signal.throwIfAborted();
  }
  throw refusal('timedOut');
}

async function knowsUsers(member: ServedMember): Promise<boolean> {
  return (await hasJoined(member)) && !member.isBehindAuthentication();
}

async function hasJoined({ store, membership, memberId }: ServedMember): Promise<boolean> {
  if ((await store.status()).appliedIndex === 0) return false;
  const { members } = await membership.memberList();
  return members.some((each) => each.memberId === memberId && each.role !== 'learner');
}
