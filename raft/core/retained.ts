/**
 * Replication from entries that the log has released from memory, and still has on disk (R113). The
 * core never waits for the disk:
 *
 *     a member needs such entries ──> Ready.retainedDue ──> the driver reads a part of the log
 *     retainedRead(part) ──> appends are cut from that part, until the member needs the next
 *
 * Released entries are committed, so a part stays valid across terms. If a read fails, the driver
 * raises `retainedIndex` past it, and the member gets a snapshot.
 */
import { assert } from '../../base/assert';
import { mark } from '../../base/mark';
import type { LogReader } from './log-reader';
import type { AppendSource, Progress } from './progress';
import { needSnapshot, probeBeforeSnapshot } from './snapshot';
import type { RaftState } from './state';
import type { Index, MemberId, Term } from './types';

/**
 * The log, or the part of it, that continues at the member's position. Without one, requests a
 * read or a snapshot.
 */
export function sourceFor(
  state: RaftState,
  id: MemberId,
  progress: Progress,
): AppendSource | undefined {
  const index = (progress.next - 1) as Index;
  assert(index >= 0, 'the next index is at least 1', { id });
  const { retained } = progress;
  if (retained === 'reading') return undefined;
  if (retained?.termAt(index) !== undefined && index < retained.lastIndex) return retained;
  progress.retained = undefined;
  if (state.log.termAt(index) !== undefined) return state.log;
  if (index < state.retainedIndex()) {
    if (state.retainedIndex() === Infinity) needSnapshot(state, id, progress);
    else probeBeforeSnapshot(state, progress);
    return undefined;
  }
  mark('retained log read for a follower');
  progress.retained = 'reading';
  state.retainedDue.push({ id, index });
  return undefined;
}

/** Takes the result of a read; undefined if it failed. */
export function handleRetainedRead(
  state: RaftState,
  id: MemberId,
  part: LogReader | undefined,
): void {
  const progress = state.tracker.progressOf(id);
  if (state.role !== 'leader' || progress?.retained !== 'reading') return;
  const last = part?.lastIndex() ?? 0;
  assert(last <= state.log.commitIndex, 'retained entries are committed', { last });
  progress.retained = part && {
    lastIndex: part.lastIndex(),
    termAt: (index) => part.termAt(index),
    entries: (from, to, bytesMax) => part.entries(from, to, bytesMax),
  };
  state.isAppendDue = true;
}

/**
 * The largest index at which the member's log may agree with this one, after it has rejected an
 * append with the hint (index, term). Unlike `RaftLog.findHint`, it covers the retained log.
 */
export function findHint(state: RaftState, progress: Progress, index: Index, term: Term): Index {
  const base = state.log.firstIndex - 1;
  if (index >= base || state.retainedIndex() >= base) return state.log.findHint(index, term).index;
  const part = progress.retained === 'reading' ? undefined : progress.retained;
  let hint = index;
  while ((part?.termAt(hint) ?? 0) > term) hint = (hint - 1) as Index;
  return hint;
}
