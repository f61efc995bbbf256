/** The copies of the program under test. One that exits is started again, as by a supervisor. */
import { assert } from '../../../base/assert';
import { delay, type Clock } from '../../../base/ports/clock';
import type { Link } from '../../cluster/links/link';
import { sendSignal } from '../../command/process-tree';
import { describeExit } from '../../command/start-command';
import type { Program, Programs } from './programs';
import type { Timeline } from './timeline';

export interface CopiesOptions {
  readonly command: readonly string[];
  /** One for each copy, with its name. */
  readonly links: readonly Link[];
  readonly programs: Programs;
  readonly timeline: Timeline;
  readonly clock: Clock;
  /** Awaited after all processes of a copy have ended, and before it starts again. */
  readonly onEnd: (name: string) => Promise<void>;
  /** A copy could not be started again. */
  readonly onError: (error: unknown) => void;
}

/** How a copy last ended by itself. */
export interface OwnExit {
  readonly name: string;
  readonly how: string;
  readonly output: string;
  readonly isFailure: boolean;
}

const RESTART_MS = { afterSuccess: 100, afterFailure: 1000 };
const GRACE_MS = 5000;

export class Copies {
  readonly names: readonly string[];
  /** The last exit of each copy that the campaign did not cause. */
  readonly ownExits = new Map<string, OwnExit>();
  readonly #options: CopiesOptions;
  readonly #programs = new Map<string, Program>();
  /** The end of the last change to each copy, since its changes must not overlap. */
  readonly #changes = new Map<string, Promise<unknown>>();
  readonly #closing = new AbortController();

  constructor(options: CopiesOptions) {
    this.#options = options;
    this.names = options.links.map(({ name }) => name);
  }

  link(name: string): Link {
    const link = this.#options.links.find((each) => each.name === name);
    assert(link !== undefined, 'each copy has a link', { name });
    return link;
  }

  /** Does nothing if the copy runs. */
  start(name: string): Promise<void> {
    return this.#change(name, () => this.#start(name));
  }

  /** Ends all processes of a copy, which stays down until `start`. */
  end(name: string, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    return this.#change(name, () => this.#end(name, signal));
  }

  /** Stops all processes of a copy until the result is disposed of. */
  pause(name: string): Disposable {
    const running = this.#programs.get(name)?.running;
    const send = (signal: NodeJS.Signals): void => {
      running?.signal(signal);
      for (const pid of running?.processIds() ?? []) sendSignal(pid, signal);
    };
    send('SIGSTOP');
    return { [Symbol.dispose]: () => send('SIGCONT') };
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.all(this.names.map((name) => this.end(name, 'SIGKILL')));
  }

  #change(name: string, change: () => Promise<void>): Promise<void> {
    const done = Promise.allSettled([this.#changes.get(name)]).then(change);
    this.#changes.set(name, done);
    return done;
  }

  async #start(name: string): Promise<void> {
    if (this.#closing.signal.aborted || this.#programs.has(name)) return;
    const { command, programs, onError } = this.#options;
    const env = { ...this.link(name).env, KEELSON_COPY: String(this.names.indexOf(name) + 1) };
    const program = await programs.start(name, command, { env });
    this.#programs.set(name, program);
    program.running.exited
      .then(() => this.#change(name, () => this.#restartAfterExit(name, program)))
      .catch(onError);
  }

  async #end(name: string, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
    const running = this.#programs.get(name)?.running;
    if (running === undefined) return;
    this.#programs.delete(name);
    await (signal === 'SIGKILL' ? running.kill() : running.stop(GRACE_MS));
    if (!this.#closing.signal.aborted) await this.#options.onEnd(name);
  }

  async #restartAfterExit(name: string, program: Program): Promise<void> {
    if (this.#programs.get(name) !== program) return;
    const exit = await program.running.exited;
    await this.#end(name, 'SIGKILL');
    const how = describeExit(exit);
    const isFailure = exit.code !== 0;
    this.ownExits.set(name, { name, how, output: program.tail(), isFailure });
    // A program that does one job and exits would flood the timeline.
    if (isFailure) this.#options.timeline.event(name, `${how}, and is started again`);
    const pauseMs = isFailure ? RESTART_MS.afterFailure : RESTART_MS.afterSuccess;
    await delay(this.#options.clock, pauseMs, this.#closing.signal);
    await this.#start(name);
  }
}
