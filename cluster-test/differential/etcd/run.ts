/** Runs lists of steps on fresh stores, and minimises a list that fails. */
import { SeededRandom, type Random } from '../../../base/ports/random';
import { minimise } from '../../../base/async/delta-debugging';
import { Comparison } from './comparison';
import { etcdVersion, startOracle } from './etcd-oracle';
import { startKeelsonFollower } from './follower';
import { drawStep } from './generator';
import { GrpcSubject } from './grpc-subject';
import { KeelsonStore, startServedStore } from './keelson-store';
import { KNOWN_DIFFERENCES, type Difference, type KnownDifference } from './known-differences';
import type { Step } from './step';
import type { Subject } from './subject';

/** Each round has fresh stores, so that few steps precede a failure. */
const ROUND_STEPS = 5_000;
/** A run of at least this many operations must encounter each known difference. */
const COMPLETE_OPERATIONS = 20_000;
const MINIMISE_MS = 180_000;

/** The parameters of a differential run. */
export interface RunOptions {
  /** The command that starts etcd. */
  readonly etcd: string;
  readonly seed: string;
  /** How keelson is called: by gRPC, by gRPC through a follower, or by its native protocol. */
  readonly face: 'grpc' | 'follower' | 'wire';
  readonly operations: number;
  /** The number of operations already done, when resuming a run. */
  readonly from?: number;
  /** Called after each round with the number of operations done. */
  readonly onProgress?: (operations: number) => void;
}

/** The result of one list of steps. */
export interface RoundReport {
  /** The first unexplained difference, and the number of steps up to it. */
  readonly failure: { readonly difference: Difference; readonly steps: number } | undefined;
  readonly outcomes: ReadonlyMap<string, number>;
  /** Names of the known differences that occurred. */
  readonly known: ReadonlySet<string>;
}

/** The result of a whole run. */
export interface RunReport {
  /** One sentence per problem; empty if the run passed. */
  readonly complaints: readonly string[];
  readonly outcomes: ReadonlyMap<string, number>;
  /** The shortest list that was found to fail. */
  readonly failing: readonly Step[];
}

/** Runs the requested number of random steps, stopping at the first round that fails. */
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

/** Runs these steps on fresh stores, until one fails. */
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
  return face === 'wire' ? KeelsonStore.start(random) : startGrpcSubject(face, random);
}

/** Starts an empty store behind etcd's API. */
export async function startGrpcSubject(
  face: RunOptions['face'],
  random: Random,
): Promise<GrpcSubject> {
  if (face === 'wire') throw new Error('The native protocol cannot carry the messages of etcd');
  if (face === 'grpc') return startServedStore(random);
  const follower = await startKeelsonFollower(random);
  return new GrpcSubject(follower.address, () => follower.close());
}

/** Formats a difference for the report. */
export function describe({ step, keelson, etcd }: Difference): string {
  return `${JSON.stringify(step)}\n  keelson ${keelson}\n  etcd    ${etcd}`;
}

/** Removes the steps that the failure does not need, for up to `MINIMISE_MS`. */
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
