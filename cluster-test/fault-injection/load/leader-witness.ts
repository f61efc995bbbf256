/** Finds the leader and observes it, so that a history shows when the store could serve leases. */
import { delay } from '../../../base/ports/clock';
import { isStoreError } from '../../../store';
import type { KvClient } from '../../../store/wire';
import type { Arrival } from './lease-holder';
import type { Stage } from './workload';

/** A connection to the member that leads in `term`. */
export interface Leader {
  readonly kv: KvClient;
  readonly term: number;
}

const POLL_MS = 250;
const SEARCH_MS = 1_000;
/** A leader that is silent for longer may be paused or cut off. No request times out so soon. */
const SILENT_MS = 2_000;

/** Returns a function that asks all replicas, and resolves with the first that says it leads. */
export function leaderFinder(
  { connect, clock }: Stage,
  replicas: () => readonly string[],
): () => Promise<Leader | undefined> {
  const clients = new Map<string, KvClient>();
  const ask = async (replica: string): Promise<Leader> => {
    const kv = clients.getOrInsertComputed(replica, () => connect(replica));
    const term = await termLedBy(kv);
    if (term === 0) throw new Error(`${replica} does not lead`);
    return { kv, term };
  };
  return async () => {
    const none = delay(clock, SEARCH_MS).then(() => undefined);
    return Promise.any([...replicas().map(ask), none]);
  };
}

/** The term in which the connected member leads; 0 if it does not, or does not respond. */
export async function termLedBy(kv: KvClient): Promise<number> {
  const status = await kv.status().catch(ignoreStoreError);
  return status?.role === 'leader' ? status.term : 0;
}

/**
 * Polls a leader from just after a request was sent to it until that has `ended`. A connection
 * keeps its order, so the first response shows that the request has arrived.
 */
export async function witnessArrival(
  { clock, nowMs }: Stage,
  { kv, term }: Leader,
  ended: Promise<unknown>,
): Promise<Arrival | undefined> {
  const isOver = ended.then(() => true);
  let arrivedMs: number | undefined;
  for (let isLast = false, heardMs = nowMs(); ;) {
    if ((await termLedBy(kv)) !== term || nowMs() - heardMs > SILENT_MS) return undefined;
    heardMs = nowMs();
    arrivedMs ??= heardMs;
    if (isLast) return { term, arrivedMs };
    isLast = (await Promise.race([isOver, delay(clock, POLL_MS)])) === true;
  }
}

/** A store error is an outcome; any other error is a bug and ends the run. */
export function ignoreStoreError(error: unknown): undefined {
  if (!isStoreError(error)) throw error;
}
