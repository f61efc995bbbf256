/** Waits for an in-memory server to catch up with its own writes. */
import { delay, type Clock } from '../../base/ports/clock';

/**
 * The store, the watch caches, RBAC, CRD serving and the controllers are connected by promises
 * alone, with no I/O between them. After one turn of the event loop they have done everything
 * that does not wait for a timer or a webhook.
 */
export function settle(clock: Clock): Promise<void> {
  return delay(clock, 0);
}
