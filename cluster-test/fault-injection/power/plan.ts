/** The trials of a power-cut campaign, as data drawn from a seed. */
import type { Random } from '../../../base/ports/random';
import { shuffled } from '../../../testing/faults/table/victims';
import { SCENES, type Scene } from './scenes';
import { SUBJECTS, type Subject } from './subjects';

/** A cluster, and what happens to it. */
export interface PlannedTrial {
  readonly subject: Subject;
  readonly members: number;
  readonly scenes: readonly Scene[];
}

/** Few, so that a short campaign reaches every subject, and many cuts hit a young directory. */
const SCENES_PER_TRIAL = 4;

/**
 * Each cluster with all its scenes. `names` limit the subjects, the scenes or both. Empty if a name
 * is unknown, or nothing fits.
 */
export function selectTrials(
  names: readonly string[],
  sizes: readonly number[],
): readonly PlannedTrial[] {
  const known: readonly string[] = [...SUBJECTS, ...SCENES].map(({ name }) => name);
  if (!names.every((name) => known.includes(name))) return [];
  const select = <T extends { readonly name: string }>(all: readonly T[]): readonly T[] => {
    const named = all.filter(({ name }) => names.includes(name));
    return named.length > 0 ? named : all;
  };
  return sizes.flatMap((_, round) =>
    select(SUBJECTS).flatMap((subject, index) => {
      // Sizes alternate, so that a short campaign has each.
      const members = sizes[(round + index) % sizes.length] as number;
      const scenes = select(SCENES).filter(({ suits }) => suits?.(subject, members) ?? true);
      return scenes.length > 0 ? [{ subject, members, scenes }] : [];
    }),
  );
}

/** Cycles through the clusters without end. Each gets all its scenes before any repeats. */
export function* drawTrials(
  selected: readonly PlannedTrial[],
  random: Random,
): Generator<PlannedTrial> {
  const decks = selected.map((trial) => ({ trial, left: [] as Scene[] }));
  for (;;) {
    for (const { trial, left } of decks) {
      if (left.length < SCENES_PER_TRIAL) left.push(...shuffled(trial.scenes, random));
      const drawn = left.splice(0, SCENES_PER_TRIAL);
      yield { ...trial, scenes: trial.scenes.filter((scene) => drawn.includes(scene)) };
    }
  }
}
