/** Runs lists of steps on fresh stores, and makes a list that fails short. */
import { SeededRandom, type Random } from '../../base/ports/random';
import { minimise } from '../sim/shrink/delta-debugging';
import { Comparison } from './comparison';
import { etcdVersion, startOracle } from './etcd-oracle';
import { startKeelsonFollower } from './follower';
import { drawStep } from './generator';
import { GrpcSubject } from './grpc-subject';
import { KeelsonStore, startServedStore } from './keelson-store';
import { KNOWN_DIFFERENCES, type Difference, type KnownDifference } from './known-differences';
import type { Step } from './step';
import type { Subject } from './subject';

/** Each round has stores of its own: what fails then has few steps before it. */
const ROUND_STEPS = 5_000;
/** From so many operations on, each known difference must have been met. */
const COMPLETE_OPERATIONS = 20_000;
const MINIMISE_MS = 180_000;

/** What a run is asked for. */
export interface RunOptions {
  /** The command that starts etcd. */
  readonly etcd: string;
  readonly seed: string;
  /** How the store is asked: as etcd is, also through a follower, or over keelson's own wire. */
  readonly face: 'grpc' | 'follower' | 'wire';
  readonly operations: number;
  /** Where to go on: so many were taken before. */
  readonly from?: number;
  /** Told after each round how many were taken. */
  readonly onProgress?: (operations: number) => void;
}

/** What a list of steps led to. */
export interface RoundReport {
  /** The first difference that nothing explains, and how many steps were taken until then. */
  readonly failure: { readonly difference: Difference; readonly steps: number } | undefined;
  readonly outcomes: ReadonlyMap<string, number>;
  /** Names of the known differences that were met. */
  readonly known: ReadonlySet<string>;
}

/** What a run led to. */
export interface RunReport {
  /** One sentence each; empty if all is well. */
  readonly complaints: readonly string[];
  readonly outcomes: ReadonlyMap<string, number>;
  /** The shortest list that was found to fail. */
  readonly failing: readonly Step[];
}

/** Takes as many random steps as asked for, and stops at the first round that fails. */
export async function runSteps(options: RunOptions): Promise<RunReport> {
  const { seed, operations, from = 0, onProgress } = options;
  const outcomes = new Map<string, number>();
  const known = new Set<string>();
  for (let done = from; done < operations; done += ROUND_STEPS) {
    const random = new SeededRandom(`${seed}/${done}`);
    const length = Math.min(ROUND_STEPS, operations - done);
    const steps = Array.from({ length }, () => drawStep(random));
    const report = await runRound(options, steps);
    for (const [name, count] of report.outcomes) {
      outcomes.set(name, (outcomes.get(name) ?? 0) + count);
    }
    for (const name of report.known) known.add(name);
    if (report.failure === undefined) {
      onProgress?.(done + length);
      continue;
    }
    const failing = await shorten(options, steps.slice(0, report.failure.steps));
    return { complaints: [describe(report.failure.difference)], outcomes, failing };
  }
  const version = etcdVersion(options.etcd) ?? '';
  const complaints = knownDifferences(options.face)
    .filter(
      ({ name, versions, isRare = false }) =>
        !isRare &&
        operations - from >= COMPLETE_OPERATIONS &&
        versions.test(version) &&
        !known.has(name),
    )
    .map(({ name }) => `Known difference "${name}" was not met: take it off the list`);
  return { complaints, outcomes, failing: [] };
}

/** Takes these steps on fresh stores, until one fails. */
export async function runRound(
  { etcd: command, seed, face }: Omit<RunOptions, 'operations'>,
  steps: readonly Step[],
): Promise<RoundReport> {
  const version = etcdVersion(command) ?? '';
  const known = new Set<string>();
  const unexplained: Difference[] = [];
  const etcd = await startOracle(command);
  const random = new SeededRandom(`${seed}/store`);
  const keelson = await startSubject(face, random);
  const comparison = new Comparison({ keelson, etcd }, (found) => {
    const reason = knownDifferences(face).find(
      ({ versions, explains }) => versions.test(version) && explains(found),
    );
    if (reason === undefined) unexplained.push(found);
    else known.add(reason.name);
  });
  let taken = 0;
  try {
    while (taken < steps.length && unexplained.length === 0) {
      await comparison.take(steps[taken++] as Step);
    }
    if (unexplained.length === 0) await comparison.settle();
    const [difference] = unexplained;
    const failure = difference && { difference, steps: taken };
    return { failure, outcomes: comparison.outcomes, known };
  } finally {
    await keelson.close();
    await etcd.close();
  }
}

async function startSubject(face: RunOptions['face'], random: Random): Promise<Subject> {
  if (face === 'wire') return KeelsonStore.start(random);
  if (face === 'grpc') return startServedStore(random);
  const follower = await startKeelsonFollower(random);
  return new GrpcSubject(follower.address, () => follower.close());
}

/** One difference as a person reads it. */
export function describe({ step, keelson, etcd }: Difference): string {
  return `${JSON.stringify(step)}\n  keelson ${keelson}\n  etcd    ${etcd}`;
}

/** Leaves out what the failure does not need, as far as that can be found out in some minutes. */
async function shorten(
  options: Omit<RunOptions, 'operations'>,
  steps: readonly Step[],
): Promise<readonly Step[]> {
  const endMs = Date.now() + MINIMISE_MS;
  return minimise(steps, async (part) => {
    if (Date.now() > endMs) return false;
    return (await runRound(options, part)).failure !== undefined;
  });
}

function knownDifferences(face: RunOptions['face']): readonly KnownDifference[] {
  return KNOWN_DIFFERENCES.filter(({ isNativeOnly = false }) => face === 'wire' || !isNativeOnly);
}
