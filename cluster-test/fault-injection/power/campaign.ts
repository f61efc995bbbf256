/** `keelson cluster-test --power-cuts`: runs trials up to a number of cuts, and sums them up. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { freePorts } from '../../../base/test-support/free-ports';
import { CommandError } from '../../../base/failure';
import { SeededRandom } from '../../../base/ports/random';
import { renderTable } from '../../../base/table';
import { Guard } from '../../../testing/faults/guard';
import { compileLibrary } from '../../../testing/faults/disk/preload-library';
import { Load } from './load';
import type { MachineRoom } from './machine';
import { drawTrials, type PlannedTrial } from './plan';
import type { Scene } from './scenes';
import { keelson } from './subjects';
import { PHASES, Trial, type Phase } from './trial';

/** The size and subjects of a campaign. */
export interface CampaignOptions {
  readonly seed: string;
  /** The last trials add a few. */
  readonly cuts: number;
  /** How many trials run at once. */
  readonly jobs: number;
  /** From `selectTrials`; not empty. */
  readonly trials: readonly PlannedTrial[];
  /** The folder of the package under test. */
  readonly build: string;
  /** Parent of this run's folder, which keeps the disks and transcripts of failed trials. */
  readonly directory: string;
  readonly out: NodeJS.WritableStream;
  /** Ends the campaign after the current trials. */
  readonly signal: AbortSignal;
}

interface Cut {
  readonly cluster: string;
  readonly phase: Phase;
  readonly hasLoss: boolean;
}

interface Tally {
  readonly cuts: Cut[];
  readonly played: Phase[];
  trials: number;
  failures: number;
  writes: number;
  reads: number;
}

/** A build that cannot start would never reach the number of cuts. */
const FAILURES_MAX = 20;
/** If a phase is missed more often and never hit, its trap no longer fits the files. */
const MISSES_MAX = 3;

/** Resolves with whether the campaign was complete, and every trial passed. */
export async function runCampaign(options: CampaignOptions): Promise<boolean> {
  const { seed, out, signal } = options;
  mkdirSync(options.directory, { recursive: true });
  const place = mkdtempSync(join(options.directory, `power-${seed}-`));
  const library = join(place, 'disk.so');
  const obstacle = compileLibrary(library);
  if (obstacle !== undefined) {
    rmSync(place, { recursive: true });
    throw new CommandError(`Cannot simulate power cuts: ${obstacle}.`);
  }
  out.write(`${options.cuts} power cuts, seed ${seed}\n`);
  const guard = new Guard();
  const tally: Tally = { cuts: [], played: [], trials: 0, failures: 0, writes: 0, reads: 0 };
  const plan = drawTrials(options.trials, new SeededRandom(seed));
  const work = async (): Promise<void> => {
    for (const planned of plan) {
      if (tally.cuts.length >= options.cuts || tally.failures >= FAILURES_MAX || signal.aborted)
        return;
      await runTrial(planned, { ...options, directory: place, library, guard }, tally);
    }
  };
  await Promise.all(Array.from({ length: options.jobs }, work));
  await guard.release();
  if (tally.failures === 0) rmSync(place, { recursive: true });
  const complaint = complaintAbout(tally, options.cuts);
  out.write(
    `\n${tabulate(tally.cuts)}\n${summarize(tally)}\n${complaint ?? 'No violations found'}.\n`,
  );
  return complaint === undefined;
}

async function runTrial(
  { subject, members, scenes }: PlannedTrial,
  options: CampaignOptions & MachineRoom,
  tally: Tally,
): Promise<void> {
  const { seed, out } = options;
  const number = ++tally.trials;
  const cluster = `${subject.name}-${members}`;
  const directory = join(options.directory, `${number}-${cluster}`);
  const trial = new Trial({
    ...options,
    subject,
    directory,
    ports: await freePorts(2 * members),
    random: new SeededRandom(`${seed}/${number}`),
    onCut: (phase, hasLoss) => tally.cuts.push({ cluster, phase, hasLoss }),
  });
  const startMs = performance.now();
  const failure = await play(trial, scenes);
  const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
  const names = scenes.map(({ name }) => name).join(', ');
  out.write(`${String(tally.cuts.length).padStart(5)} cuts  ${cluster}: ${names} (${seconds} s)\n`);
  if (failure === undefined) tally.played.push(...scenes.map(({ name }) => name));
  tally.writes += trial.ledger.acknowledged;
  tally.reads += trial.ledger.reads;
  if (failure === undefined) rmSync(directory, { recursive: true });
  else {
    tally.failures += 1;
    out.write(`FAILED in ${failure}\n  kept in ${directory}\n`);
  }
}

/** Resolves with the step that failed and why, if any. */
async function play(trial: Trial, scenes: readonly Scene[]): Promise<string | undefined> {
  const load = new Load(trial);
  let step = 'the first start';
  try {
    if (scenes[0]?.name !== 'first-start') await trial.recover();
    for (const scene of scenes) {
      step = scene.name;
      await scene.play(trial, load);
      await trial.recover();
    }
    step = 'the final check';
    await load.run(load.mixed, 10);
    await trial.recover();
    await trial.kill(trial.machines);
    // Reads do not cover the history, the revision log or the state hash.
    if (trial.subject.isStore) {
      const machine = trial.random.pick(trial.machines);
      await trial.run(machine, keelson(trial.placeOf(machine), 'verify', trial.filesOf(machine)));
    }
    return undefined;
  } catch (error) {
    return `${step}: ${(error as Error).message}`;
  } finally {
    await trial.close();
  }
}

function complaintAbout(
  { cuts, played, trials, failures }: Tally,
  wanted: number,
): string | undefined {
  if (failures > 0) return `${failures} of ${trials} trials failed`;
  if (cuts.length < wanted) return 'Incomplete: stopped early, without a violation so far';
  const missed = PHASES.filter(
    (each) =>
      played.filter((name) => name === each).length > MISSES_MAX &&
      !cuts.some(({ phase }) => phase === each),
  );
  return missed.length > 0 ? `Incomplete: no cut hit ${missed.join(', ')}` : undefined;
}

function summarize({ cuts, writes, reads }: Tally): string {
  const lossy = cuts.filter(({ hasLoss }) => hasLoss).length;
  return (
    `${cuts.length} cuts, of which ${lossy} lost unsynced data; ${writes} acknowledged writes; ` +
    `${reads} reads of all keys`
  );
}

/** The number of cuts by cluster and phase. */
function tabulate(cuts: readonly Cut[]): string {
  const row = (title: string, some: readonly Cut[]): readonly string[] => [
    title,
    ...PHASES.map((each) => `${some.filter(({ phase }) => phase === each).length}`),
  ];
  const clusters = [...new Set(cuts.map(({ cluster }) => cluster))];
  return renderTable([
    ['', ...PHASES],
    ...clusters.map((each) =>
      row(
        each,
        cuts.filter(({ cluster }) => cluster === each),
      ),
    ),
    row('all', cuts),
  ]);
}
