/** Runs the user's setup, load and check, each a callback or a command. */
import { whenAborted } from '../../../base/async/abortable';
import { escapeLines } from '../../../base/encoding/escape-controls';
import { delay, type Clock } from '../../../base/ports/clock';
import { describeWithCauses } from '../../../base/thrown';
import { describeExit } from '../../command/start-command';
import type { CampaignContext, CampaignTask } from '../contract';
import type { Programs } from './programs';
import type { Timeline } from './timeline';

export interface TasksOptions {
  readonly context: Omit<CampaignContext<never>, 'round' | 'signal'>;
  /** The variables that lead a command to the cluster. */
  readonly env: NodeJS.ProcessEnv;
  readonly programs: Programs;
  readonly timeline: Timeline;
  readonly clock: Clock;
  /** Ends commands without a wait. */
  readonly interrupted: AbortSignal;
}

/** How long a command has to exit after SIGTERM. */
const GRACE_MS = 5000;
/** Before SIGTERM, a command may finish its step: for longer if it has been seen to end. */
const FINISH_MS = { unknown: 1000, ends: 15_000 };

/** The failure of a callback that does not end. */
export const IGNORED_SIGNAL = `it was still running ${FINISH_MS.ends / 1000} s after its signal`;

export class Tasks {
  readonly #options: TasksOptions;
  readonly #seenToEnd = new Set<string>();

  constructor(options: TasksOptions) {
    this.#options = options;
  }

  /**
   * Resolves with why the task failed, or undefined. An abort ends a command, but a callback has to
   * end by itself. Rejects only if a command cannot be started.
   */
  async run(
    name: string,
    task: CampaignTask<never>,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const { context, programs, timeline, clock, interrupted } = this.#options;
    if (typeof task === 'function') {
      const settled = new AbortController();
      try {
        const called = Promise.try(task, { ...context, round: timeline.round, signal });
        const result = await Promise.race([called, this.#giveUp(signal, settled.signal)]);
        return result === false ? 'it returned false' : undefined;
      } catch (error) {
        return escapeLines(describeWithCauses(error));
      } finally {
        settled.abort();
      }
    }
    const env = { ...this.#options.env, KEELSON_ROUND: String(timeline.round) };
    const { running, tail } = await programs.start(name, task, { env, isQuiet: true });
    const exited = new AbortController();
    void running.exited.then(() => exited.abort());
    await whenAborted(AbortSignal.any([exited.signal, signal]));
    const finishMs = this.#seenToEnd.has(name) ? FINISH_MS.ends : FINISH_MS.unknown;
    await delay(clock, finishMs, AbortSignal.any([exited.signal, interrupted]));
    if (exited.signal.aborted) this.#seenToEnd.add(name);
    await running.stop(GRACE_MS);
    const exit = await running.exited;
    return exit.code === 0 ? undefined : `${tail()}\n(it ${describeExit(exit)})`.trim();
  }

  /** Rejects if a callback is still running long after its signal. */
  async #giveUp(signal: AbortSignal, settled: AbortSignal): Promise<void> {
    const { clock, interrupted } = this.#options;
    await whenAborted(AbortSignal.any([signal, settled]));
    await delay(clock, FINISH_MS.ends, AbortSignal.any([settled, interrupted]));
    if (!settled.aborted) throw new Error(IGNORED_SIGNAL);
  }
}
