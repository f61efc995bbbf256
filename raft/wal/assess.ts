/** Works out what can be kept of a damaged log, and what that loses (R65). */
import type { Disk } from '../../base/ports/disk';
import {
  decodeConfChange,
  membersOf,
  nextConfState,
  type HardState,
  type Index,
  type MemberId,
  type SnapshotMeta,
  type Term,
} from '../core';
import { isAtLeast, type Position } from '../core/position';
import { readLostEnd, type LostEnd } from './lost-end';
import { readRemains, type Remains } from './remains';
import { copyPath } from './rewrite';
import { bestRun, endOf, missingRanges, type Run } from './runs';

/** What is readable of a log, and of the part that a cut has removed. */
export interface AllRuns extends Remains {
  /** Set if the log was already cut, and has not caught up since. */
  readonly lostEnd: LostEnd | undefined;
}

/** What a log with holes still gives its member. */
export interface Assessment extends AllRuns {
  /** The best log that continues the applied state. */
  readonly run: Run;
  /** The furthest that the log is known to have reached. */
  readonly end: Position;
  /** Whether `run` loses nothing. */
  readonly isComplete: boolean;
  /** Whether the cluster has another member, by the state or by a readable entry. */
  readonly hasPeers: boolean;
}

/** The log of a member, and its state machine's position. */
export interface AssessOptions {
  readonly disk: Disk;
  readonly directory: string;
  /** The state machine's applied position and configuration; nothing up to it is lost. */
  readonly applied: SnapshotMeta;
}

/** Undefined if nothing is readable. */
export async function assessLog({
  disk,
  directory,
  applied,
}: AssessOptions): Promise<Assessment | undefined> {
  const remains = await readAllRuns(disk, directory);
  return remains && assessRemains(remains, applied, []);
}

/** Holes are also filled from `foreign`, the runs of peers. */
export function assessRemains(
  remains: AllRuns,
  applied: SnapshotMeta,
  foreign: readonly Run[],
): Assessment {
  const { runs, lostEnd, unreached } = remains;
  const last = runs.at(-1);
  const sizes = clusterSizes(runs, applied);
  const hasPeers = sizes.at(-1) !== 1;
  // No leader replaces the entries of a single member, so those before a hole count as committed.
  const wasAlone = sizes.every((size) => size === 1);
  const own = runs.map((each) =>
    wasAlone && each !== last ? { ...each, commitIndex: endOf(each).index } : each,
  );
  const end = lostEnd ?? (last === undefined ? applied : endOf(last));
  // A leader can replace a tail by entries of a lower term (Raft figure 3.7). That tail would pass
  // for the better log, in place of the entries that the member has acknowledged since.
  const isReplaced = (each: Run): boolean => !isAtLeast(end, endOf(each));
  const candidates = own.filter((each) => !isReplaced(each));
  const run = bestRun(candidates, [...own.filter(isReplaced), ...foreign], applied);
  // Only what is in the log is applied (R28), so a log that ends earlier has lost its end.
  const isEndIntact = remains.isEndIntact && end.index >= applied.index && isAtLeast(end, applied);
  return {
    ...remains,
    run,
    isEndIntact,
    hasPeers,
    end:
      unreached !== undefined && unreached.lastIndex > end.index
        ? { index: unreached.lastIndex as Index, term: unreached.lastTerm as Term }
        : { index: end.index, term: end.term },
    isComplete: isEndIntact && isAtLeast(endOf(run), end),
  };
}

/** Includes the runs that an earlier cut has removed, while the log is still behind them. */
export async function readAllRuns(disk: Disk, directory: string): Promise<AllRuns | undefined> {
  const remains = await readRemains(disk, directory);
  if (remains === undefined) return undefined;
  const lostEnd = await readLostEnd(disk, directory);
  const last = remains.runs.at(-1);
  if (lostEnd === undefined || (last !== undefined && isAtLeast(endOf(last), lostEnd))) {
    return { ...remains, lostEnd: undefined };
  }
  const removed = await readRemains(disk, copyPath(directory, lostEnd.copy));
  return { ...remains, runs: [...(removed?.runs ?? []), ...remains.runs], lostEnd };
}

/**
 * The hard state for the new log. A log that differs from what the member last told its leader gets
 * a new term: a leader never resends what a member has acknowledged in the current one.
 */
export function hardStateOf(found: Assessment, applied: Position): HardState {
  const { run, hardState, isComplete, lostEnd } = found;
  const commitIndex = Math.max(run.commitIndex, applied.index) as Index;
  if (isComplete && lostEnd === undefined) return { ...hardState, commitIndex };
  const term = Math.max(hardState.term, applied.term, endOf(run).term) + 1;
  return { term: term as Term, vote: undefined, commitIndex };
}

/** Says which entries the log lacks, and which of the later ones that makes unusable. */
export function describeLoss({ run, runs, end, isEndIntact }: Assessment): string {
  const kept = endOf(run).index;
  const unknown = 'The end of the WAL is unreadable, so any entries after index';
  if (end.index <= kept) return `${unknown} ${kept} are lost`;
  const missing = missingRanges(runs, kept, end.index).map(range);
  const shown =
    missing.length > 5 ? [...missing.slice(0, 5), `${missing.length - 5} more`] : missing;
  return (
    (missing.length > 0 ? `Unreadable and not applied: index ${shown.join(', ')}. ` : '') +
    `Going on from index ${kept} loses index ${range([kept + 1, end.index])}` +
    (isEndIntact ? '' : ' and any later ones')
  );
}

function range([first, last]: readonly [number, number]): string {
  return first === last ? `${first}` : `${first} to ${last}`;
}

/** The members that readable entries add and `run` does not have, which its log would forget. */
export function forgottenMembers({ run, runs }: Assessment, applied: SnapshotMeta): MemberId[] {
  const kept = membersAfter([run], applied);
  return [...membersAfter([run, ...runs], applied)].filter((id) => !kept.has(id));
}

/** The members after all readable changes. `nextConfState` may reject one that follows a hole. */
function membersAfter(runs: readonly Run[], applied: SnapshotMeta): Set<MemberId> {
  const members = new Set(membersOf(applied.confState));
  const entries = runs
    .flatMap((each) => each.entries)
    .filter(({ kind, index }) => kind === 'confChange' && index > applied.index)
    .sort((a, b) => a.index - b.index);
  for (const { kind, memberId } of entries.flatMap(({ data }) => decodeConfChange(data).changes)) {
    if (kind === 'remove') members.delete(memberId);
    else members.add(memberId);
  }
  return members;
}

/** The number of members in the state, and after each readable change. */
function clusterSizes(runs: readonly Run[], applied: SnapshotMeta): number[] {
  let { confState } = applied;
  const sizes = [membersOf(confState).length];
  if (sizes[0] !== 1) return sizes;
  for (const { index, kind, data } of runs.flatMap(({ entries }) => entries)) {
    if (kind !== 'confChange' || index <= applied.index) continue;
    const next = nextConfState(confState, decodeConfChange(data));
    if (next.kind === 'changed') confState = next.confState;
    sizes.push(membersOf(confState).length);
  }
  return sizes;
}
