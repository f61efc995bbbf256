/** Takes a started member into service: waits for a quorum, and promotes one added as a voter. */
import { delay, type Clock } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { isStoreError } from '../../errors';
import { isMeantToVote } from '../../member-id';
import type { Replica } from '../replica';

const RETRY_MS = 200;
/** A promotion is normally rejected a few times, while the member catches up. */
const LOG_INTERVAL_MS = 10_000;

/** Resolves when the member is current, set up and has its role, or when `signal` aborts. */
export async function enterService(
  replica: Replica,
  { clock, logger }: { readonly clock: Clock; readonly logger: Logger },
  signal: AbortSignal,
  setUp?: () => Promise<void>,
): Promise<void> {
  let loggedMs = clock.monotonicMs();
  while (!signal.aborted) {
    try {
      await replica.catchUp();
      await setUp?.();
      const { memberId, members } = await replica.membership.memberList();
      const role = members.find((each) => each.memberId === memberId)?.role;
      if (role !== 'learner' || !isMeantToVote(memberId)) return;
      await replica.membership.memberPromote(memberId);
      logger.info('promoted to voter');
      return;
    } catch (error) {
      if (!isStoreError(error)) throw error;
      // A transfer logs its own progress.
      if (replica.figures().isReceivingSnapshot) loggedMs = clock.monotonicMs();
      else if (clock.monotonicMs() - loggedMs >= LOG_INTERVAL_MS) {
        loggedMs = clock.monotonicMs();
        logger.info('still joining the cluster', { reason: error.message });
      }
    }
    await delay(clock, RETRY_MS, signal);
  }
}
