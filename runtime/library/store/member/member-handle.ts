/** The program's handle on the helper that runs its member. */
import { abortable, onAbort } from '../../../../base/async/abortable';
import { KeelsonError } from '../../../../base/error';
import { keepOwner } from '../../../../base/node/disk/keep-owner';
import type { Helper } from '../../../../base/node/process/offload/contract';
import { HelperCalls } from '../../../../base/node/process/offload/helper-calls';
import type { Clock } from '../../../../base/ports/clock';
import type { LogFields, Logger } from '../../../../base/ports/logger';
import type { Link, LinkHandler } from '../../../../base/ports/network';
import type { RaftLogger } from '../../raft/options';
import { crashError } from './crash-error';
import type { Failure } from './failure';
import type { MemberHost } from './member-host';
import type { MemberPlan } from './plan';
import type { FirstStartWatch, MemberIdentity } from './start-embedded';

/** A store without peers logs this as information, because a stall costs it no election. */
const STALL_WARNING = 'the event loop was stalled';

/** A member that listens. */
export interface RunningMember extends MemberIdentity, Pick<MemberHandle, 'dial' | 'stop'> {
  /** Resolves with the cause if the member stops by itself. */
  readonly failed: Promise<unknown>;
}

/** A helper that runs one member. The owner calls `stop`, unless `open` has failed. */
export class MemberHandle {
  readonly #helper: Helper;
  readonly #calls: HelperCalls<MemberHost>;
  readonly #logger: Logger;
  #hasPeers = false;
  #hasEnded = false;
  #giveBack: (() => void) | undefined;

  constructor(helper: Helper, clock: Clock, logger: Logger) {
    this.#helper = helper;
    this.#logger = logger;
    this.#calls = new HelperCalls(helper, clock, (line) => this.#log(line));
    void helper.fellBack.then(({ message: error }) =>
      logger.warn('failed to start a process for the store, so it runs in a thread', { error }),
    );
  }

  /** Lets the member lock a shared directory. Resolves with the holder if another one has it. */
  async lock(directory: string, directoryId: string): Promise<string | undefined> {
    const result = await this.#calls.call('lock', directory, directoryId);
    if (typeof result === 'object') throw errorOf(result.failure);
    return result;
  }

  /** Starts the member. If that fails, its helper has ended. */
  async open(plan: MemberPlan, watch?: FirstStartWatch): Promise<RunningMember> {
    const { directory } = plan;
    this.#hasPeers = plan.network !== undefined;
    // The member's own handler does not run when the program exits.
    this.#giveBack = keepOwner(directory);
    const opening = this.#calls.call('open', plan).then(
      (result) => ('failure' in result ? Promise.reject(errorOf(result.failure)) : result),
      async (error: unknown) => {
        // The helper lives on if the plan could not be sent, or its own call has thrown.
        if (this.#calls.failure === undefined) throw error;
        throw crashError(directory, await this.#helper.ended);
      },
    );
    if (watch && plan.first) void this.#followFirstStart(opening, watch);
    const stopListening = onAbort(watch?.signal, () => {
      this.#calls.expectEnd();
      // The call fails only with the helper, which `opening` reports.
      this.#calls.call('cancelOpen').catch(() => undefined);
    });
    const identity = await opening.finally(stopListening).catch(async (error: unknown) => {
      await this.#exit();
      throw error;
    });
    return { ...identity, failed: this.#whenFailed(directory), dial: this.dial, stop: this.stop };
  }

  /** Starts a link of the client. During `open`, it waits for the member. */
  readonly dial = (handler: LinkHandler): Link => this.#calls.dial(handler);

  /** From now on, the helper is killed if it stops responding. */
  expectEnd(): void {
    this.#calls.expectEnd();
  }

  /** Closes the member, unless it has failed, and ends the helper. */
  readonly stop = async (): Promise<void> => {
    this.#calls.expectEnd();
    try {
      if (!this.#hasEnded && this.#calls.failure === undefined) await this.#calls.call('close');
    } finally {
      await this.#exit();
    }
  };

  #exit(): Promise<void> {
    return this.#calls.exit().finally(this.#giveBack);
  }

  async #whenFailed(directory: string): Promise<Error> {
    const error = await this.#calls.call('ended').then(
      (failure) => failure && errorOf(failure),
      async () => crashError(directory, await this.#helper.ended),
    );
    this.#hasEnded = true;
    if (error === undefined) return new Promise(() => undefined);
    this.#logger.error('the store has stopped', { error: error.message });
    return error;
  }

  async #followFirstStart(opening: Promise<unknown>, { onWait }: FirstStartWatch): Promise<void> {
    const over = new AbortController();
    void Promise.allSettled([opening]).then(() => over.abort());
    for (;;) {
      const next = this.#calls.call('nextWait');
      const wait = await abortable(next, over.signal).catch(() => undefined);
      onWait(wait);
      if (wait === undefined) break;
    }
  }

  #log(line: string): void {
    const [level, message, fields] = JSON.parse(line) as [keyof RaftLogger, string, LogFields?];
    const isHarmless = !this.#hasPeers && message === STALL_WARNING;
    // A program that has passed no logger would get each warning on its stderr.
    this.#logger[isHarmless || message === 'slow request' ? 'info' : level](message, fields ?? {});
  }
}

function errorOf(failure: Failure): Error {
  return new KeelsonError(failure.code, failure.message, failure);
}
