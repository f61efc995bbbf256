/**
 * Chooses the gate's test files for a commit, from their recorded times.
 *
 * The groups and the rotation share the time that is left after the files that always run, in
 * proportion to their costs. Each side is divided into parts that fit its time, and the commit's
 * number picks a part of each. The parts do not depend on what has changed, so every file gets its
 * turn.
 * Time that is still left goes to further files of the due groups, and then of the rotation.
 */
import { quickTests } from '../select';
import type { Timings } from '../timings';
import { costOf } from './budget';
import { dueGroups, GROUPS, placeOf } from './groups';

/** What the plan needs to know about a commit. */
export interface Commit {
  /** How many commits lead to it. */
  readonly number: number;
  /** The files that its changes, and those of the commits shortly before it, affect. */
  readonly affected: readonly string[];
}

/** The files of a group or of the rotation, by whether they run. */
export interface Share {
  readonly name: string;
  readonly chosen: readonly string[];
  readonly leftOut: readonly string[];
  /** The consecutive commits within which each file runs. Undefined for a group that is not due. */
  readonly turns: number | undefined;
}

/** Each test file is in exactly one of its lists. */
export interface Plan {
  /** The files of a plain `npm test`, which `.ci/run` calls first. */
  readonly quick: readonly string[];
  readonly always: readonly string[];
  readonly shares: readonly Share[];
  /** The estimate for the quick files and all that are chosen. */
  readonly seconds: number;
}

type Cost = (file: string) => number;

const totalOf = (files: readonly string[], cost: Cost): number =>
  files.reduce((sum, file) => sum + cost(file), 0);

/** Divides files into few parts of at most `seconds`. A longer file has a part to itself. */
export function partsOf(files: readonly string[], seconds: number, cost: Cost): string[][] {
  const parts: string[][] = [];
  for (const file of files.toSorted((a, b) => cost(b) - cost(a))) {
    const part = parts.find((each) => totalOf(each, cost) + cost(file) <= seconds);
    if (part === undefined) parts.push([file]);
    else part.push(file);
  }
  return parts;
}

/** The part whose turn it is, and the other files, first those that are half a round away. */
function turnOf(parts: readonly (readonly string[])[], { number }: Commit) {
  const own = parts[number % parts.length] ?? [];
  const start = (number + Math.ceil(parts.length / 2)) % parts.length;
  const round = [...parts.slice(start), ...parts.slice(0, start)];
  return { own, others: round.filter((part) => part !== own).flat(), turns: parts.length };
}

/** Fills `budgetSeconds` from `tests`. A file without a recorded time is new, and always runs. */
export function planGate(
  tests: readonly string[],
  timings: Timings,
  commit: Commit,
  budgetSeconds: number,
): Plan {
  const costs = new Map(tests.map((file) => [file, costOf(file, timings)]));
  const cost: Cost = (file) => costs.get(file) ?? 0;
  const quick = quickTests(tests, timings);
  const slow = tests.filter((file) => !quick.includes(file));
  const filesAt = (place: ReturnType<typeof placeOf>): string[] =>
    slow.filter((file) => (timings.has(file) ? placeOf(file) : 'always') === place);
  const always = filesAt('always');
  const inGroups = GROUPS.flatMap(filesAt);
  const inRotation = filesAt('rotation');
  const secondsLeft = budgetSeconds - totalOf([...quick, ...always], cost);
  const secondsFor = (side: readonly string[]): number =>
    (secondsLeft * totalOf(side, cost)) / totalOf([...inGroups, ...inRotation], cost);

  const due = dueGroups(commit.affected);
  const dueFiles = due.flatMap(filesAt);
  const isDue = (file: string): boolean => dueFiles.includes(file);
  const grouped = turnOf(partsOf(inGroups, secondsFor(inGroups), cost), commit);
  const rotation = turnOf(partsOf(inRotation, secondsFor(inRotation), cost), commit);
  const chosen = [...grouped.own.filter(isDue), ...rotation.own];
  let seconds = totalOf([...quick, ...always, ...chosen], cost);
  for (const file of [...grouped.others.filter(isDue), ...rotation.others]) {
    if (seconds + cost(file) > budgetSeconds) continue;
    chosen.push(file);
    seconds += cost(file);
  }

  const shareOf = (name: string, files: readonly string[], turns: number | undefined): Share => ({
    name,
    chosen: files.filter((file) => chosen.includes(file)),
    leftOut: files.filter((file) => !chosen.includes(file)),
    turns,
  });
  const shares = [
    ...GROUPS.map((group) =>
      shareOf(group.name, filesAt(group), due.includes(group) ? grouped.turns : undefined),
    ),
    shareOf('rotation', inRotation, rotation.turns),
  ];
  return { quick, always, shares, seconds };
}

/** The files that run after the quick ones. */
export function filesOf({ always, shares }: Plan): string[] {
  return [...always, ...shares.flatMap(({ chosen }) => chosen)];
}
