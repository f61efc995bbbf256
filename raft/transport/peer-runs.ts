/**
 * Recognizes a member that was started on an old copy of its directory (R71). A copy from its last
 * run has the right log ID and incarnation, but lacks what that run has made durable since.
 *
 * A member's term never decreases, and within a term its log keeps what it has acknowledged. A
 * repair that cuts the log raises the term. So each hello says where the sender's run began, and
 * that must not be before anything that an earlier run has shown to be durable.
 *
 * The copy may first meet a member that has not seen it further, and elect a leader that lacks
 * committed entries. `node/history-guard.ts` then keeps the two histories apart (R72).
 */
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import type { Message } from '../core';
import { isAtLeast, type Position } from '../core/position';
import { isRaftError, raftError } from '../errors';
import type { Wal } from '../wal';
import type { Hello } from './codec';
import { CLOSE_CODES, type Refusal, type Runs } from './hello';

const LOG_INTERVAL_MS = 60_000;
const OLD_COPY_REMEDY =
  'Put its latest directory back. If that is gone, remove the member and add a new one, or with ' +
  'self-healing, move the copy aside and start it empty';

/** The close codes of a peer that has seen a later state of this very log. */
export const OLD_COPY_CODES: readonly number[] = [CLOSE_CODES.oldIncarnation, CLOSE_CODES.oldCopy];

/** A member's term, and an index up to which its log was durable in that term. */
export interface Reach {
  readonly term: number;
  readonly index: number;
}

/** What is known of a peer. It stays true, so it may be kept across a restart. */
export interface PeerRun extends Reach {
  readonly memberId: string;
  readonly logId: string;
  /** Names the run of its last accepted hello. */
  readonly run: string;
}

/** This member's log, and where it reports. */
export interface PeerRunsOptions {
  readonly log: Pick<Wal['log'], 'initialState' | 'lastIndex' | 'termAt'>;
  readonly clock: Clock;
  readonly logger: Logger;
  /** From `records` in an earlier run. */
  readonly remembered?: readonly PeerRun[];
  /** A peer has rejected this member, which must stop before it votes. */
  readonly onOldCopy?: (error: Error) => void;
}

/** What one member has seen of its peers' logs. Create it before the log is written. */
export class PeerRuns implements Runs {
  readonly start: NonNullable<Hello['run']>;
  readonly #options: PeerRunsOptions;
  readonly #peers: Map<string, { -readonly [Key in keyof PeerRun]: PeerRun[Key] }>;
  readonly #loggedMs = new Map<string, number>();

  constructor(options: PeerRunsOptions) {
    const { log, clock, remembered = [] } = options;
    this.#options = options;
    this.#peers = new Map(remembered.map((each) => [each.memberId, { ...each }]));
    this.start = { startedMs: Math.max(0, Math.floor(clock.wallMs())), ...reachOf(log) };
  }

  records(): readonly PeerRun[] {
    return [...this.#peers.values()];
  }

  syncedIndex(messages: readonly Message[]): number | undefined {
    const { log } = this.#options;
    const term = messages.findLast(isFromLeader)?.term;
    if (term === undefined) return undefined;
    // Before a leader's first entry is synced, the WAL may still end in entries that it replaces.
    return log.termAt(log.lastIndex()) === term ? log.lastIndex() : 0;
  }

  objection(hello: Hello): Refusal | undefined {
    const { memberId, logId, run: start } = hello;
    const seen = this.#peers.get(memberId);
    if (seen?.logId !== logId) return undefined;
    if (start === undefined || seen.run === runOf(hello)) return undefined;
    const reason = describeFallback(start, seen);
    if (reason === undefined) return undefined;
    const text = 'rejected a member that runs on an old copy of its directory';
    this.#log(`${text}. ${OLD_COPY_REMEDY}`, memberId, reason);
    return { code: CLOSE_CODES.oldCopy, message: reason };
  }

  onAccepted(hello: Hello): void {
    const { memberId, logId } = hello;
    const seen = this.#peers.get(memberId);
    const reach = seen?.logId === logId ? seen : { term: 0, index: 0 };
    this.#peers.set(memberId, { ...reach, memberId, logId, run: runOf(hello) });
  }

  onReceived(peerId: string, messages: readonly Message[], syncedIndex = 0): void {
    const seen = this.#peers.get(peerId);
    if (seen === undefined) return;
    for (const message of messages) {
      const index = durableIndexIn(message, syncedIndex);
      if (index === undefined || reaches(seen, { term: message.term, index })) continue;
      seen.term = message.term;
      seen.index = index;
    }
  }

  onRejected(peerId: string, { code, message }: Refusal): void {
    if (!OLD_COPY_CODES.includes(code)) return;
    const errorOf = code === CLOSE_CODES.oldIncarnation ? staleIncarnationError : oldCopyError;
    this.#options.onOldCopy?.(errorOf(`member ${peerId} has seen it further: ${message}`));
  }

  #log(text: string, peer: string, reason: string): void {
    const { clock, logger } = this.#options;
    const nowMs = clock.monotonicMs();
    if (nowMs - (this.#loggedMs.get(peer + text) ?? -Infinity) < LOG_INTERVAL_MS) return;
    this.#loggedMs.set(peer + text, nowMs);
    logger.error(text, { peer, reason });
  }
}

/** Where a run begins. Call this before the log is written. */
export function reachOf(log: PeerRunsOptions['log']): Reach {
  return { term: log.initialState().hardState?.term ?? 0, index: log.lastIndex() };
}

/** Undefined unless a run begins before what a peer has seen of an earlier one. */
export function describeFallback(start: Reach, seen: Reach): string | undefined {
  if (reaches(start, seen)) return undefined;
  return `it started at ${describe(start)}, but had reached ${describe(seen)}`;
}

/** The error that ends a member whose log lacks what it has acknowledged. */
export function oldCopyError(evidence: string): Error {
  return raftError(
    'RAFT_DIRECTORY_UNUSABLE',
    `This member runs on an old copy of its directory, or its disk has lost synced writes: ` +
      `${evidence}. It could vote twice, and lose acknowledged writes. ${OLD_COPY_REMEDY}`,
    { details: { isOldCopy: true } },
  );
}

/** A copy that is started often overtakes the latest directory, which must not be discarded. */
export function describeStaleIncarnation(file: string): string {
  return (
    'This member has been started more often than its directory has. If this is its latest ' +
    `directory, and those starts were on a copy, keep it: delete ${file} and restart the member, ` +
    'until this message ends'
  );
}

function staleIncarnationError(evidence: string): Error {
  return raftError(
    'RAFT_DIRECTORY_UNUSABLE',
    `${describeStaleIncarnation('its file "rejected"')}. Otherwise it runs on an old copy, and ` +
      `could vote twice. ${OLD_COPY_REMEDY}. The evidence is that ${evidence}`,
    { details: { isOldCopy: true } },
  );
}

/** Whether the error ends a member that may run on an old copy. */
export function isOldCopyError(error: unknown): error is Error {
  return isRaftError(error) && error.details['isOldCopy'] === true;
}

/** Undefined unless the message is sent only once its term is durable (R1, R2). */
function durableIndexIn(message: Message, syncedIndex: number): number | undefined {
  if (isFromLeader(message)) return syncedIndex;
  if (message.kind === 'requestVoteResponse') return message.isGranted ? 0 : undefined;
  if (message.kind !== 'appendEntriesResponse') return undefined;
  return message.result.kind === 'accepted' ? message.result.matchIndex : undefined;
}

function isFromLeader({ kind }: Message): boolean {
  return kind === 'appendEntries' || kind === 'heartbeat';
}

/** A copy that was taken between two runs repeats the incarnation of the second. */
function runOf({ incarnation, run }: Hello): string {
  return `${incarnation}/${run?.startedMs ?? ''}`;
}

function reaches(own: Reach, other: Reach): boolean {
  return isAtLeast(own as Position, other as Position);
}

function describe({ term, index }: Reach): string {
  return `term ${term}, index ${index}`;
}
