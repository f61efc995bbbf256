/** The user's load during one round: its task, again and again. */
import { isAborted } from '../../../base/async/is-aborted';
import { CommandError } from '../../../base/failure';
import { delay, type Clock } from '../../../base/ports/clock';
import { IGNORED_SIGNAL } from './tasks';
import type { Timeline } from './timeline';

export interface LoadOptions {
  /** Resolves with why the task failed, or undefined. */
  readonly run: (signal: AbortSignal) => Promise<string | undefined>;
  readonly clock: Clock;
  readonly timeline: Timeline;
}

const PAUSE_MS = { afterSuccess: 50, afterFailure: 500 };

export class Load {
  /** Why the task last failed, as long as it has not succeeded once. */
  onlyFailure: string | undefined;
  /** Whether a call has ended before it was told to. */
  hasEnded = false;
  readonly #stopping = new AbortController();
  readonly #done: Promise<void>;

  constructor(options: LoadOptions) {
    this.#done = this.#repeat(options);
    // It is reported by `stop`.
    this.#done.catch(() => undefined);
  }

  /** Waits for the running call. Rejects if the task cannot be started, or does not end. */
  stop(): Promise<void> {
    this.#stopping.abort();
    return this.#done;
  }

  async #repeat({ run, clock, timeline }: LoadOptions): Promise<void> {
    const { signal } = this.#stopping;
    let hasSucceeded = false;
    while (!isAborted(signal)) {
      const failure = await run(signal);
      if (failure === IGNORED_SIGNAL) throw new CommandError(`The load does not end: ${failure}.`);
      if (failure !== undefined && isAborted(signal)) return;
      this.hasEnded ||= !isAborted(signal);
      hasSucceeded ||= failure === undefined;
      this.onlyFailure = hasSucceeded ? undefined : failure;
      if (failure !== undefined) timeline.output('load', `failed: ${failure.split('\n')[0] ?? ''}`);
      const pauseMs = failure === undefined ? PAUSE_MS.afterSuccess : PAUSE_MS.afterFailure;
      await delay(clock, pauseMs, signal);
    }
  }
}
