/**
 * The deletions that a user chooses from: the newest and the largest, each with the `--since` that
 * selects it. What that flag would restore is counted by the judge of a real plan.
 */
import { assert } from '../../base/assert';
import { bytesId } from '../../base/encoding/bytes';
import type { StoreTuning } from '../../store/tuning';
import { batchesOf } from './batches';
import { isNoise, weightOf, type Deletion } from './deletions';
import type { Judgement } from './judge';
import { rowOf, type Listed, type Origin } from './listing';
import type { Source } from './selection';
import { removalsSince, versionsDeletedSince, type Version } from './versions';

/** What `--since` does for a deletion and all later ones. */
export interface Effect {
  readonly since: number;
  /** The keys that it writes. */
  readonly restores: number;
  /** The keys that it cannot bring back, and that fail the restore. */
  readonly skips: number;
}

/**
 * Why no `--since` selects a deletion. The start of the Namespace's or CRD's termination is
 * `encrypted` or `compacted`, or that parent is absent, and this `--since` would not restore it.
 */
export type Obstacle = 'encrypted' | 'compacted' | 'noParent';

export type DeletionRow = Listed & (Effect | { readonly obstacle: Obstacle });

/** A number of deletions, and of the keys in them. */
export interface Tally {
  readonly deletions: number;
  readonly keys: number;
}

export interface DeletionList {
  /** Newest first. */
  readonly deletions: readonly DeletionRow[];
  /** The deletions that are neither among the newest nor the largest. */
  readonly omitted: Tally;
  /** The deletions of nothing but locks and Events, which are never listed. */
  readonly locksAndEvents: Tally;
}

export interface ListOptions {
  /** How many of the newest deletions are listed, and how many of the largest. */
  readonly show: number;
  /** The scope's Namespace or CRD does not exist. */
  readonly needsParent: boolean;
  /** Judges as for `--since`. */
  readonly judge: (old: Version) => Promise<Judgement>;
  readonly tuning?: StoreTuning | undefined;
}

/** Lists the running store's deletions. It changes nothing. */
export async function listDeletions(origin: Origin, options: ListOptions): Promise<DeletionList> {
  const { source } = origin;
  const newestFirst = source.found.deletions.toReversed();
  const isAllNoise = ({ removals }: Deletion): boolean => removals.every(isNoise);
  const candidates = newestFirst.filter((each) => !isAllNoise(each));
  const newest = candidates.slice(0, options.show);
  const largest = largestFirst(candidates, source).slice(0, options.show);
  const shown = new Set([...newest, ...largest]);
  const listed = candidates.filter((each) => shown.has(each));
  const obstacleAt = (from: number): Obstacle | undefined => obstacleOf(source, from, options);
  const starts = listed.map(({ from }) => from).filter((from) => obstacleAt(from) === undefined);
  const effects = await effectsOf(source, starts, options);
  const deletions = listed.map((deletion): DeletionRow => {
    const row = rowOf(origin, deletion, deletion.removals);
    const obstacle = obstacleAt(deletion.from);
    if (obstacle !== undefined) return { ...row, obstacle };
    const effect = effects.get(deletion.from);
    assert(effect !== undefined, 'each --since has been counted', { since: deletion.from });
    return { ...row, ...effect };
  });
  return {
    deletions,
    omitted: tallyOf(candidates.filter((each) => !shown.has(each))),
    locksAndEvents: tallyOf(newestFirst.filter(isAllNoise)),
  };
}

/** The deletions of several keys. Keys that are still missing count first, and then the others. */
function largestFirst(deletions: readonly Deletion[], { isMissing }: Source): Deletion[] {
  return deletions
    .filter(({ removals }) => removals.length > 1)
    .map((deletion) => ({ deletion, missing: weightOf(deletion.removals.filter(isMissing)) }))
    .sort(
      (a, b) => b.missing - a.missing || b.deletion.removals.length - a.deletion.removals.length,
    )
    .map(({ deletion }) => deletion);
}

function obstacleOf(
  { found }: Source,
  from: number,
  { needsParent }: ListOptions,
): Obstacle | undefined {
  const touched = found.terminations.filter(({ to }) => to >= from);
  if (touched.some(({ isEncrypted }) => isEncrypted)) return 'encrypted';
  if (touched.some(({ isCutOff }) => isCutOff)) return 'compacted';
  return needsParent && touched.length === 0 ? 'noParent' : undefined;
}

/** Judges each key once, for the oldest of `starts`, which has the newest first. */
async function effectsOf(
  { past, found }: Source,
  starts: readonly number[],
  { judge, tuning }: ListOptions,
): Promise<ReadonlyMap<number, Effect>> {
  const oldest = starts.at(-1);
  if (oldest === undefined) return new Map();
  const removalOf = removalsSince(found, oldest);
  const restored: number[] = [];
  const skipped: number[] = [];
  const note = async (version: Version): Promise<void> => {
    const removal = removalOf(bytesId(version.key));
    assert(removal !== undefined, 'each version is that of a selected removal');
    const goneAt = removal.releasedAt ?? removal.revision;
    const judgement = await judge(version);
    if ('write' in judgement) restored.push(goneAt);
    else if (judgement.isLoss) skipped.push(goneAt);
  };
  for await (const batch of batchesOf(versionsDeletedSince(past, found, oldest), tuning)) {
    await Promise.all(batch.map(note));
  }
  const restores = countsFrom(starts, restored);
  const skips = countsFrom(starts, skipped);
  return new Map(
    starts.map((since, i) => [since, { since, restores: restores[i] ?? 0, skips: skips[i] ?? 0 }]),
  );
}

/** For each of the descending `starts`, how many of the revisions are at least as high. */
function countsFrom(starts: readonly number[], revisions: readonly number[]): number[] {
  const descending = revisions.toSorted((a, b) => b - a);
  let count = 0;
  return starts.map((start) => {
    while ((descending[count] ?? 0) >= start) count++;
    return count;
  });
}

function tallyOf(deletions: readonly Deletion[]): Tally {
  const keys = deletions.reduce((sum, { removals }) => sum + removals.length, 0);
  return { deletions: deletions.length, keys };
}
