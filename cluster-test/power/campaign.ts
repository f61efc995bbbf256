/** `keelson cluster-test --power-cuts`: runs trials up to a number of cuts, and sums them up. */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { CommandError } from '../../base/failure';
import { SeededRandom } from '../../base/ports/random';
import { renderTable } from '../../base/table';
import { Guard } from '../../testing/faults/guard';
import { compileLibrary } from '../harness/disk/preload-library';
import { freePorts } from '../harness/processes';
import { Load } from './load';
import { drawTrials, type PlannedTrial } from './plan';
import type { Scene } from './scenes';
import { keelson } from './subjects';
import { PHASES, Trial, type Phase } from './trial';

/** The size and subjects of a campaign. */
export interface CampaignOptions {
  readonly seed: string;
  /** The last trial may add a few. */
  readonly cuts: number;
  /** From `selectTrials`; not empty. */
  readonly trials: readonly PlannedTrial[];
  /** The folder of the package under test. */
  readonly build: string;
  /** Parent of this run's folder, which keeps the disks and transcripts of failed trials. */
  readonly directory: string;
  readonly out: NodeJS.WritableStream;
  /** Ends the campaign after the current trial. */
  readonly signal: AbortSignal;
}

interface Cut {
  readonly cluster: string;
  readonly phase: Phase;
  readonly hasLoss: boolean;
}

/** A build that cannot start would never reach the number of cuts. */
const FAILURES_MAX = 20;

/** Resolves with whether every trial passed. */
export async function runCampaign(options: CampaignOptions): Promise<boolean> {
  const { seed, build, out, signal } = options;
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
  const cuts: Cut[] = [];
  const total = { trials: 0, failures: 0, writes: 0, reads: 0 };
  for (const { subject, members, scenes } of drawTrials(options.trials, new SeededRandom(seed))) {
    if (cuts.length >= options.cuts || total.failures >= FAILURES_MAX || signal.aborted) break;
    const cluster = `${subject.name}-${members}`;
    const directory = join(place, `${++total.trials}-${cluster}`);
    const trial = new Trial({
      subject,
      build,
      directory,
      library,
      guard,
      ports: await freePorts(2 * members),
      random: new SeededRandom(`${seed}/${total.trials}`),
      onCut: (phase, hasLoss) => cuts.push({ cluster, phase, hasLoss }),
    });
    const startMs = performance.now();
    const failure = await play(trial, scenes);
    const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
    const names = scenes.map(({ name }) => name).join(', ');
    out.write(`${String(cuts.length).padStart(5)} cuts  ${cluster}: ${names} (${seconds} s)\n`);
    total.writes += trial.ledger.acknowledged;
    total.reads += trial.ledger.reads;
    if (failure === undefined) rmSync(directory, { recursive: true });
    else {
      total.failures += 1;
      out.write(`FAILED in ${failure}\n  kept in ${directory}\n`);
    }
  }
  await guard.release();
  if (total.failures === 0) rmSync(place, { recursive: true });
  out.write(
    `\n${tabulate(cuts)}\n${cuts.length} cuts, of which ${cuts.filter(({ hasLoss }) => hasLoss).length} ` +
      `lost unsynced data; ${total.writes} acknowledged writes; ${total.reads} reads of all keys\n` +
      (total.failures === 0
        ? 'No violations found\n'
        : `${total.failures} of ${total.trials} trials failed\n`),
  );
  return total.failures === 0;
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
    for (const machine of trial.subject.isStore ? trial.machines : []) {
      const place = trial.placeOf(machine);
      await trial.run(machine, keelson(place, 'verify', place.directory));
    }
    return undefined;
  } catch (error) {
    return `${step}: ${(error as Error).message}`;
  } finally {
    await trial.close();
  }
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
