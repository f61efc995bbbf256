/**
 * Decides when a starting member takes gRPC clients. They balance their calls over all open
 * connections, and a member that is far behind would let each of its calls time out. etcd serves no
 * client until it has caught up. Without a leader this member does serve, for serializable reads.
 */
import { hasCode } from '../../base/error';
import { delay, type Clock } from '../../base/ports/clock';
import { isStoreError } from '../../store';

/** A leader reconnects within an election timeout, which is one second by default. */
const LEADERLESS_MS = 1_500;
const LOOK_MS = 100;

/** The part of a replica that shows whether it has caught up. */
export interface StartingReplica {
  readonly knowsLeader: boolean;
  readonly kv: { currentRevision(): Promise<unknown> };
}

/** Resolves once the replica has caught up, or waiting for that is of no use. */
export async function firstCatchUp(replica: StartingReplica, clock: Clock): Promise<void> {
  const over = new AbortController();
  const { signal } = over;
  const loseLeader = async (): Promise<void> => {
    await delay(clock, LEADERLESS_MS, signal);
    while (replica.knowsLeader && !signal.aborted) await delay(clock, LOOK_MS, signal);
  };
  const read = async (): Promise<void> => {
    while (!signal.aborted && (await isLagging(replica)));
  };
  await Promise.race([loseLeader(), read()]).finally(() => over.abort());
}

/** Other failures, such as a full disk or a shutdown, do not pass with time. */
async function isLagging({ kv }: StartingReplica): Promise<boolean> {
  try {
    await kv.currentRevision();
    return false;
  } catch (error) {
    if (!isStoreError(error)) throw error;
    return hasCode(error, 'STORE_TIMEOUT');
  }
}
