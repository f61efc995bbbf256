/** The program's side of a helper that runs `serveProgram`. */
import type { Cancel, Clock } from '../../../ports/clock';
import type { Link, LinkHandler } from '../../../ports/network';
import { Caller } from '../../thread/calls';
import type { Call, Methods, Outcome } from '../../thread/messages';
import type { Helper } from './contract';
import { FramePipe } from './frame-pipe';

const CHECK_INTERVAL_MS = 1_000;
/** Checks are counted, not time, so that a program that was blocked does not blame its helper. */
const SILENT_CHECKS_MAX = 10;

/** What a program sends. A ping comes back as it is. */
export type ToHelper = Call | 'ping';
/** What a helper sends. */
export type ToProgram = Outcome | { readonly kind: 'log'; readonly line: string } | 'ping';

/** Calls a helper's methods, and dials it. Calls reject once it has ended. */
export class HelperCalls<Calls extends Methods<Calls>> extends Caller<Calls> {
  readonly #helper: Helper;
  readonly #clock: Clock;
  readonly #pipe: FramePipe<ToHelper, ToProgram>;
  #silentChecks = 0;
  #cancelCheck: Cancel | undefined;

  constructor(helper: Helper, clock: Clock, log?: (line: string) => void) {
    super((call) => this.#pipe.send(call));
    this.#helper = helper;
    this.#clock = clock;
    this.#pipe = new FramePipe(helper, {
      onMessage: (message) => {
        if (message === 'ping') this.#silentChecks = 0;
        else if (message.kind === 'log') log?.(message.line);
        else this.settle(message);
      },
    });
    void helper.ended.then(({ error }) => {
      this.#cancelCheck?.();
      this.fail(error);
      this.#pipe.end();
    });
  }

  dial(handler: LinkHandler): Link {
    return this.#pipe.dial(handler);
  }

  /**
   * From now on, kills the helper if it stops responding, as a frozen one does. Call it before
   * waiting for its last work, which may take any time.
   */
  expectEnd(): void {
    if (this.#cancelCheck === undefined && this.failure === undefined) this.#check();
  }

  /** Resolves when the helper has ended. */
  async exit(): Promise<void> {
    this.#helper.end();
    this.expectEnd();
    await this.#helper.ended;
  }

  #check(): void {
    if (this.#silentChecks++ >= SILENT_CHECKS_MAX) this.#helper.kill();
    else this.#pipe.send('ping');
    this.#cancelCheck = this.#clock.after(CHECK_INTERVAL_MS, () => this.#check());
  }
}
