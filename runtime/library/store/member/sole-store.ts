/** What a start does for a store that is, or has been, the only member. */
import { KeelsonError } from '../../../../base/error';
import { delay } from '../../../../base/ports/clock';
import type { Replica, ReplicaConfig } from '../../../../store/replica';
import type { StoreSite } from '../../../member/start-store-member';
import type { ServiceContext } from '../../../service';
import { watchOwners } from '../shared/lock-owners';
import { takeFolderOf, type HostFolder } from '../shared/shared-directory';

/** On a full disk nothing can expire, and the store must open nevertheless. */
const EXPIRY_WAIT_MS = 5_000;

/** A member that has just opened. */
export interface SoleStore extends Pick<StoreSite, 'held' | 'defer'>, ServiceContext {
  readonly replica: Replica;
  readonly isShared: boolean;
}

/** A process that has just opened the store must find no overdue key, nor a stale lock. */
export async function clearOverdue(
  store: SoleStore,
  folder: HostFolder,
  ended: Promise<unknown>,
): Promise<void> {
  const waited = new AbortController();
  const limit = Promise.race([ended, delay(store.clock, EXPIRY_WAIT_MS, waited.signal)]);
  // In this order, because a revoke of an overdue lease would leave no expiry to wait for.
  await Promise.race([limit, folder.deadlines.caughtUp])
    .then(() => Promise.race([limit, releaseLocks(store, folder)]))
    .finally(() => waited.abort());
}

/** Stores the given address of the only voter. Members that join dial the stored one. */
export async function takeAddress(
  store: SoleStore,
  { memberId, address }: ReplicaConfig,
): Promise<void> {
  const { replica, held, clock, logger } = store;
  const { kv } = replica;
  const { members } = await kv.membership.memberList();
  const own = members.find((each) => each.memberId === memberId);
  if (replica.voters.join() !== memberId || own?.address === address) return;
  const waited = new AbortController();
  try {
    // The read waits until this member leads.
    await kv.currentRevision();
    // No cluster would ever revoke the lock of a process that shared the directory.
    const folder = await held.use(takeFolderOf);
    const released = folder && releaseLocks(store, folder);
    await Promise.race([released, delay(clock, EXPIRY_WAIT_MS, waited.signal)]);
    await kv.membership.memberMove(memberId, address);
  } catch (error) {
    // As on a full disk. The store must open nevertheless, and the next start tries again.
    if (!(error instanceof KeelsonError)) throw error;
    logger.warn("failed to store this member's address", { error: error.message });
  } finally {
    waited.abort();
  }
}

/** Resolves once the locks of dead processes are released. That goes on in the background. */
function releaseLocks(store: SoleStore, { path: folder }: HostFolder): Promise<void> {
  const { replica, held: directory, clock, logger, isShared } = store;
  const stopped = new AbortController();
  store.defer(() => stopped.abort());
  return new Promise((onReleased) => {
    const watch = { folder, directory, kv: replica.kv, clock, logger, isShared, onReleased };
    void watchOwners(watch, stopped.signal);
  });
}
