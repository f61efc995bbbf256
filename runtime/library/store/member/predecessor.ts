/** How long a member waits for the lock of its directory. A member outlives its program briefly. */
import { helperOfHolder } from '../../../../base/node/disk/directory-lock';
import { systemCode } from '../../../../base/node/errors';

/** A member ends once it has finished the sync or the step that it is in. */
const ORPHAN_WAIT_MS = 30_000;
/**
 * The holder may be about to write its name. Or only a worker thread of its program has ended, or
 * that program is dead and not yet reaped.
 */
const WAIT_MS = 1_000;

/** `holder` is the text of the lock, if it has one. */
export function lockWaitMs(holder: string | undefined): number {
  const pids = helperOfHolder(holder ?? '');
  // If neither is here, they run in another container.
  const isOrphan = pids !== undefined && isGone(pids.program) && !isGone(pids.helper);
  return isOrphan ? ORPHAN_WAIT_MS : WAIT_MS;
}

function isGone(pid: number): boolean {
  try {
    process.kill(pid, 0);
    return false;
  } catch (error) {
    return systemCode(error) === 'ESRCH';
  }
}
