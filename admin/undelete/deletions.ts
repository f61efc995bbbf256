/**
 * Groups a history's deletes into deletions. A deletion is one revision that deletes several keys,
 * a run of single deletes with no write between them, or all that happens while the scope's
 * parent terminates.
 */
import type { Span } from './past';
import type { RevisionSet } from './revision-set';

/** The delete of one key. */
export interface Removal {
  readonly id: string;
  readonly revision: number;
  /** The revisions of the deleted version. */
  readonly createRevision: number;
  readonly modRevision: number;
  /** A `routine` key goes by itself: it has an owner, a controller replaces it, or it expired. */
  readonly role: 'data' | 'routine' | 'lock' | 'event';
  /** A finalizer still holds the object, which got its `deletionTimestamp` at `revision`. */
  readonly isHeld: boolean;
  /** When the key went, if `revision` is that of its earlier `deletionTimestamp`. */
  readonly releasedAt?: number;
}

/** From a parent's `deletionTimestamp` to its removal. */
export interface Termination extends Span {
  /** The start is compacted. */
  readonly isCutOff: boolean;
  /** The start cannot be seen. */
  readonly isEncrypted: boolean;
}

export interface Deletion extends Span {
  readonly kind: 'batch' | 'run' | 'termination';
  readonly removals: readonly Removal[];
}

/** Single deletes that are more revisions apart are not one run. */
const GAP_MAX = 100;
/** Nor are those with a longer pause between them. */
const PAUSE_MS_MAX = 20_000;
/** Twice the share of its age by which a revision's time can be late. */
const TIME_ERROR = 1 / 30;

/** `removals` are in order. */
export function groupDeletions(
  removals: readonly Removal[],
  writes: RevisionSet,
  terminations: readonly Termination[],
): Deletion[] {
  const deletions: (Deletion & { to: number; removals: Removal[] })[] = [];
  for (const [i, removal] of removals.entries()) {
    const { revision } = removal;
    const open = deletions.at(-1);
    const termination = terminations.find(({ from, to }) => from <= revision && revision <= to);
    const isSingle = ![i - 1, i + 1].some((at) => removals[at]?.revision === revision);
    const continuesRun =
      open?.kind === 'run' &&
      isSingle &&
      termination === undefined &&
      revision - open.to <= GAP_MAX &&
      !writes.hasAny(open.to, revision);
    if (open !== undefined && (revision <= open.to || continuesRun)) {
      open.removals.push(removal);
      open.to = Math.max(open.to, revision);
    } else {
      const { from = revision, to = revision } = termination ?? {};
      const kind = termination ? 'termination' : isSingle ? 'run' : 'batch';
      deletions.push({ kind, from, to, removals: [removal] });
    }
  }
  return deletions;
}

/** Cuts each run at its pauses, so that each part gets a `--since` of its own. */
export function splitAtPauses(
  deletions: readonly Deletion[],
  timeOf: (revision: number) => number | undefined,
  nowMs: number,
): Deletion[] {
  const isPause = (before: number, after: number): boolean => {
    const startMs = timeOf(before);
    const endMs = timeOf(after);
    if (startMs === undefined || endMs === undefined) return false;
    return endMs - startMs > Math.max(PAUSE_MS_MAX, (nowMs - startMs) * TIME_ERROR);
  };
  return deletions.flatMap((deletion) => {
    if (deletion.kind !== 'run' || !isPause(deletion.from, deletion.to)) return deletion;
    const runs: (Deletion & { to: number; removals: Removal[] })[] = [];
    for (const removal of deletion.removals) {
      const { revision } = removal;
      const open = runs.at(-1);
      if (open === undefined || isPause(open.to, revision)) {
        runs.push({ kind: 'run', from: revision, to: revision, removals: [removal] });
      } else {
        open.removals.push(removal);
        open.to = revision;
      }
    }
    return runs;
  });
}

/** A deletion's size without the keys that go by themselves. */
export function weightOf(removals: readonly Removal[]): number {
  return removals.reduce((sum, { role }) => sum + Number(role === 'data'), 0);
}

/** Whether the key is a lock or an Event, which come and go all the time. */
export function isNoise({ role }: Removal): boolean {
  return role === 'lock' || role === 'event';
}

/** Whether a controller created the key while its parent terminated. */
export function isReaction({ kind, from }: Deletion, { createRevision }: Removal): boolean {
  return kind === 'termination' && createRevision >= from;
}

/** The flag that selects these revisions. */
export function flagOf({ from, to }: Span): string {
  return `--deleted ${from}${to > from ? `-${to}` : ''}`;
}
