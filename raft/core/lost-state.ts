/**
 * Recognizes a leader's message which proves that some member has lost durable state, as on an old
 * copy of its directory. The core would stop at it with an assertion (R13, R23, R24). The driver
 * asks first, so that it can name the cause, and change nothing (R71, R72). This needs only the
 * message. `history.ts` proves more, from what peers tell of their logs.
 */
import type { AppendEntries, Heartbeat, InstallSnapshot, Message } from './message';
import { isPlausible } from './plausible';
import type { RaftState } from './state';
import type { Index } from './types';

/** What a message proves. */
export interface LostState {
  /** `own`: this member lacks what it has acknowledged. `split`: the sender has another history. */
  readonly kind: 'own' | 'split';
  readonly evidence: string;
}

/** Changes nothing. Undefined for every message of a cluster whose members keep their state. */
export function lostStateShownBy(state: RaftState, message: Message): LostState | undefined {
  const { kind } = message;
  if (kind !== 'appendEntries' && kind !== 'heartbeat' && kind !== 'installSnapshot') {
    return undefined;
  }
  // A deposed leader may have any entries.
  if (message.term < state.term) return undefined;
  const lost = judge(state, message);
  return lost !== undefined && isPlausible(message) ? lost : undefined;
}

function judge(
  state: RaftState,
  message: AppendEntries | Heartbeat | InstallSnapshot,
): LostState | undefined {
  const { term } = message;
  if (state.role === 'leader' && term === state.term) {
    return { kind: 'split', evidence: `term ${term} has two leaders` };
  }
  if (message.kind !== 'heartbeat') {
    const index =
      message.kind === 'appendEntries'
        ? contradictedIndex(state, message)
        : indexLostBy(state, message);
    if (index === undefined) return undefined;
    return { kind: 'split', evidence: `the leader of term ${term} lacks committed entry ${index}` };
  }
  const { commitIndex } = message;
  const { lastIndex } = state.log;
  if (commitIndex <= lastIndex || term > state.startTerm) return undefined;
  const evidence = `it has acknowledged index ${commitIndex}, but its log ends at ${lastIndex}`;
  return { kind: 'own', evidence };
}

/** The first committed index at which the append shows another term. */
function contradictedIndex({ log }: RaftState, message: AppendEntries): Index | undefined {
  const { prevIndex, prevTerm, entries } = message;
  if (prevIndex > log.commitIndex) return undefined;
  if (contradicts(log, prevIndex, prevTerm)) return prevIndex;
  for (const { index, term } of entries) {
    if (index > log.commitIndex) break;
    if (contradicts(log, index, term)) return index;
  }
  return undefined;
}

/** A committed index that the snapshot's last entry rules out, since terms never decrease. */
function indexLostBy({ log }: RaftState, { meta }: InstallSnapshot): Index | undefined {
  const { index, term } = meta;
  if (index <= log.commitIndex) return contradicts(log, index, term) ? index : undefined;
  return term < (log.termAt(log.commitIndex) ?? 0) ? log.commitIndex : undefined;
}

/** A released entry's term is unknown, but at most that of the last released one. */
function contradicts(log: RaftState['log'], index: Index, term: number): boolean {
  const own = log.termAt(index);
  if (own !== undefined) return own !== term;
  return term > (log.termAt((log.firstIndex - 1) as Index) ?? Infinity);
}
