/** Notices a join that makes no progress, and says why. A catch-up may take any time. */
import { onAbort } from '../../../base/async/abortable';
import { delay } from '../../../base/ports/clock';
import type { Logger } from '../../../base/ports/logger';
import { storeError } from '../../errors';
import type { MemberInfo, MemberList } from '../../membership';
import { askEndpoint, askMembers, type KvClientOptions } from '../../wire';
import { SOLE_ID } from './sole-identity';

/** Not a multiple of an election timeout, at whose end a leader forgets who was active. */
const CHECK_INTERVAL_MS = 330;
/** A join is stuck after this many request timeouts without progress. */
const TIMEOUTS_MAX = 3;

/** The options of `openStore` that a join reads. */
export interface JoinOptions {
  readonly id?: string | undefined;
  readonly members?: Readonly<Record<string, string>> | undefined;
  readonly requestTimeoutMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

type Edges = Pick<KvClientOptions, 'network' | 'clock'>;

/**
 * Whether the cluster began as a sole store, which must run before others join. Founders may start
 * at any later time, and programs rely on a join that waits for them.
 */
export function isGrowing({ members = {} }: JoinOptions): boolean {
  return SOLE_ID in members;
}

/** Runs a step of a join. If it is stuck, its signal aborts or the cause is logged. */
export async function watchJoin<T>(
  options: JoinOptions,
  edges: Edges,
  logger: Pick<Logger, 'warn'>,
  step: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const { clock } = edges;
  const { requestTimeoutMs = 10_000 } = options;
  const ended = new AbortController();
  // Kept between checks, because a search waits for the machines that are down.
  let known: MemberInfo | undefined;
  const check = async (): Promise<string | undefined> => {
    const leader = known ?? (await findLeader(options, edges, requestTimeoutMs));
    if (typeof leader === 'string') return leader;
    const list = await askMembers(edges, leader.address, requestTimeoutMs);
    known = list?.leaderId === leader.memberId ? leader : undefined;
    return obstacleOf(options.id, leader, list);
  };
  const watch = async (): Promise<void> => {
    for (let sinceMs = clock.monotonicMs(); ;) {
      await delay(clock, CHECK_INTERVAL_MS, ended.signal);
      if (ended.signal.aborted) return;
      const error = await check();
      if (error !== undefined) {
        if (clock.monotonicMs() - sinceMs < TIMEOUTS_MAX * requestTimeoutMs) continue;
        if (isGrowing(options)) throw storeError('STORE_UNREACHABLE', `Cannot join: ${error}.`);
        logger.warn('the join makes no progress', { error });
      }
      sinceMs = clock.monotonicMs();
    }
  };
  const stopListening = onAbort(options.signal, (reason) => ended.abort(reason));
  watch().catch((error: unknown) => ended.abort(error));
  try {
    return await step(ended.signal);
  } finally {
    stopListening();
    ended.abort();
  }
}

/** The leader, or why none can be found. */
async function findLeader(
  { id, members = {} }: JoinOptions,
  edges: Edges,
  timeoutMs: number,
): Promise<MemberInfo | string> {
  const others = Object.entries(members).flatMap(([name, at]) => (name === id ? [] : [at]));
  const lists = await Promise.all(others.map((at) => askMembers(edges, at, timeoutMs)));
  if (lists.every((list) => list === undefined)) {
    const asked = await Promise.all(others.map((at) => askEndpoint(edges, at, timeoutMs)));
    const reasons = asked.flatMap((it) => (it.reachable ? [] : `${it.address}: ${it.reason}`));
    return `no member responds (${reasons.join('; ')}). Open the first one with "id" and "members"`;
  }
  const [leader] = lists.flatMap((it) => it?.members.find((m) => m.memberId === it.leaderId) ?? []);
  return leader ?? 'the cluster has no leader. Start a majority of its members';
}

/** Undefined while the leader's `list` shows a learner catching up: `id`, or one ahead of it. */
function obstacleOf(
  id: string | undefined,
  leader: MemberInfo,
  list: MemberList | undefined,
): string | undefined {
  const learner = list?.members.find(({ role }) => role === 'learner');
  const named = `the leader ${leader.name} at ${leader.address}`;
  if (learner === undefined) return `${named} does not respond, or does not add this member`;
  const { name, address, memberId, isActive, isSnapshotting } = learner;
  if (isActive && (name === id || isSnapshotting)) return undefined;
  if (isActive) return `${name} has not finished its own join, which needs "join: true"`;
  return (
    `${named} has no contact with ${name} at ${address}. Each must reach the other. If ${name} ` +
    `has another address or is gone, call memberMove or memberRemove with the id ${memberId}`
  );
}
