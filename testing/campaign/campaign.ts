/** A whole campaign: the first run, and after a failure the runs that shrink it. */
import { mkdirSync, mkdtempSync, rmdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { escapeControls } from '../../base/encoding/escape-controls';
import { CommandError, describeFailure as describeError } from '../../base/failure';
import { RealClock } from '../../base/node/real-clock';
import type { CampaignResult } from './contract';
import type { CampaignFault } from './faults/scene';
import { clusterFault, OWN_FAULTS } from './faults/table';
import type { Plan } from './options';
import { describeFailure, describeReplay, describeSuccess } from './report';
import { Run, type RunResult } from './run/run';
import { openStage, type Stage } from './run/stage';
import { drawSteps, formatStep, parseSteps, selectChoices, type Step } from './schedule';
import { shrink, type Shrunk } from './shrink';

/** A campaign's result, and its report as it was logged. */
export interface Outcome {
  readonly result: CampaignResult;
  readonly text: string;
}

export class Campaign {
  readonly #plan: Plan;
  readonly #howToReplay: (steps: readonly Step[]) => string;
  readonly #clock = new RealClock();
  readonly #signal: AbortSignal;

  constructor(plan: Plan, howToReplay: (steps: readonly Step[]) => string) {
    this.#plan = plan;
    this.#howToReplay = howToReplay;
    this.#signal = plan.signal ?? new AbortController().signal;
  }

  /** Rejects if the campaign could not run, or was interrupted before it found a failure. */
  async run(): Promise<Outcome> {
    const { seed, directory: parent, copies, log } = this.#plan;
    const createdParent = mkdirSync(parent, { recursive: true });
    const directory = mkdtempSync(join(parent, `campaign-${seed}-`));
    log(`${copies} ${copies === 1 ? 'copy' : 'copies'}, seed ${seed}, logs in ${directory}`);
    const { rounds, failure } = await this.#runOnce(join(directory, 'run'), log).catch(
      (error: unknown) => {
        removeIfEmpty(directory, createdParent && parent);
        throw error;
      },
    );
    const all = rounds.flat();
    const result = { seed, faults: all.map(formatStep), rounds: rounds.length };
    if (failure === undefined) {
      this.#requireFaults(all, directory);
      rmSync(directory, { recursive: true });
      removeIfEmpty(createdParent && parent);
      return { result, text: this.#print(describeSuccess(seed, rounds)) };
    }
    const cause = this.#print(`\n${describeFailure(seed, failure, all.length)}\n`);
    const shrunk = await this.#shrink(rounds, failure.kind, directory);
    const howToReplay = this.#howToReplay(shrunk.steps);
    const replay = all.length === 0 ? [] : [describeReplay(shrunk, all.length, howToReplay)];
    const end = this.#print([...replay, `The logs are in ${directory}`].join('\n'));
    const { kind, message, afterMs } = failure;
    const found = { kind, message, afterMs, replay: shrunk.steps.map(formatStep), directory };
    return { result: { ...result, failure: found }, text: `${cause.trim()}\n\n${end}` };
  }

  async #runOnce(directory: string, log: Plan['log'], only?: readonly Step[]): Promise<RunResult> {
    const plan = this.#plan;
    const clock = this.#clock;
    await using stage = await openStage({ plan, directory, clock, log, signal: this.#signal });
    const { faults, steps } = await this.#schedule(stage, only);
    const isReplay = only !== undefined || plan.replay !== undefined;
    const totalMs = isReplay ? Infinity : plan.minutes * 60_000;
    const isFirst = only === undefined;
    return await new Run({ plan, stage, clock, faults, steps, totalMs, isFirst }).play();
  }

  async #schedule(
    { cluster }: Stage,
    only: readonly Step[] | undefined,
  ): Promise<{ faults: readonly CampaignFault[]; steps: Iterator<Step> }> {
    const { seed, scenario, replay } = this.#plan;
    const rows = await cluster.injectable();
    const all = [...OWN_FAULTS, ...rows.map(clusterFault)];
    const given = only ?? (replay && parseSteps(replay, all));
    const named = given?.map(({ name }) => name) ?? scenario;
    const blocked = rows.filter(({ obstacle }) => obstacle !== undefined);
    for (const { name, obstacle = '' } of blocked) {
      if (named.includes(name)) throw new CommandError(`Cannot inject ${name}: ${obstacle}`);
    }
    if (given !== undefined) return { faults: all, steps: given.values() };
    // A blocked fault keeps its place, so that a seed draws the same schedule on every machine.
    const faults = all.map((fault) =>
      blocked.some(({ name }) => name === fault.name)
        ? { ...fault, run: (): Promise<boolean> => Promise.resolve(false) }
        : fault,
    );
    return { faults, steps: drawSteps(seed, selectChoices(faults, scenario)) };
  }

  #shrink(rounds: RunResult['rounds'], kind: string, directory: string): Promise<Shrunk> {
    const { shrinkMinutes, replay, log } = this.#plan;
    const endMs = this.#clock.monotonicMs() + (replay === undefined ? shrinkMinutes * 60_000 : 0);
    let number = 0;
    const fails = async (steps: readonly Step[]): Promise<boolean> => {
      const folder = join(directory, `shrink-${++number}`);
      const say = (outcome: string): void =>
        log(`Shrinking: ${steps.map(formatStep).join(', ')} ${outcome}`);
      try {
        const { failure, rounds: played } = await this.#runOnce(folder, () => undefined, steps);
        // A bug that the check has shown may show as a finding next, or the other way round.
        const isSame = failure !== undefined && [failure.kind, kind].includes('check');
        const isAgain = (isSame || failure?.kind === kind) && played.length > 0;
        say(isAgain ? 'fails' : 'does not fail that way');
        if (!isAgain) rmSync(folder, { recursive: true });
        return isAgain;
      } catch (error) {
        if (!this.#signal.aborted) say(`could not run: ${escapeControls(describeError(error))}`);
        return false;
      }
    };
    const isOver = (): boolean => this.#signal.aborted || this.#clock.monotonicMs() >= endMs;
    return shrink({ rounds, fails, isOver });
  }

  /** A campaign must not pass without the faults that were asked for. */
  #requireFaults(played: readonly Step[], directory: string): void {
    const { replay, minutes } = this.#plan;
    if (
      replay === undefined ? played.length > 0 || minutes === 0 : played.length === replay.length
    ) {
      return;
    }
    const some = `Only ${played.map(formatStep).join(', ')} took effect.`;
    throw new CommandError(
      `${played.length === 0 ? 'No fault took effect.' : some} An aimed fault needs writes, ` +
        `watches or locks at its time, and others may need more members. See ${directory}`,
    );
  }

  #print(text: string): string {
    for (const line of text.split('\n')) this.#plan.log(line);
    return text;
  }
}

function removeIfEmpty(...folders: readonly (string | undefined)[]): void {
  try {
    for (const folder of folders) if (folder !== undefined) rmdirSync(folder);
  } catch {
    // It has logs, perhaps of another campaign.
  }
}
