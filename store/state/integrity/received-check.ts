/**
 * Runs the checks of a received snapshot over a state that came as files, while it is in use (S75).
 * `meta.unchecked` stays in the state until they have passed, so a restart begins them again.
 */
import { abortable } from '../../../base/async/abortable';
import { hasCode } from '../../../base/error';
import { mark } from '../../../base/mark';
import type { KvEngine } from '../../engine';
import { META_KEYS } from '../../mvcc';
import type { ChoreQueue } from '../chore-queue';

type Pause = (bytes: number) => Promise<void>;

/** The parts of a state that it works on. */
export interface ReceivedCheckOptions {
  readonly engine: KvEngine;
  readonly serial: ChoreQueue;
  readonly isClosed: () => boolean;
  /** Verifies all records. */
  readonly check: (pause: Pause) => Promise<unknown>;
}

/** The check of one state. Its callers share a pass. */
export class ReceivedCheck {
  readonly #options: ReceivedCheckOptions;
  #isUnchecked: boolean;
  /** A pass that has found corruption stays, and so fails every later call. */
  #pass: Promise<void> | undefined;
  #hasFailed = false;
  #isAwaited = false;

  constructor(options: ReceivedCheckOptions) {
    this.#options = options;
    this.#isUnchecked = options.engine.getSync(META_KEYS.unchecked) !== undefined;
  }

  /** While this holds, the state must not be sent to anyone. */
  get isUnchecked(): boolean {
    return this.#isUnchecked;
  }

  /** Whether {@link run} has work to do. */
  get isDue(): boolean {
    return this.#isUnchecked && !this.#hasFailed;
  }

  /** Fails with `STORE_CORRUPT`, or as `pause` does. */
  run(pause: Pause): Promise<void> {
    if (!this.#isUnchecked) return Promise.resolve();
    const pauseUnlessAwaited: Pause = async (bytes) => {
      if (this.#isAwaited) return;
      await pause(bytes).catch((error: unknown) => {
        if (!this.#isAwaited) throw error;
      });
    };
    return (this.#pass ??= this.#check(pauseUnlessAwaited));
  }

  /** Finishes the check without pauses. `signal` ends only the wait. */
  async finish(signal?: AbortSignal): Promise<void> {
    signal?.throwIfAborted();
    mark('state awaits its check');
    this.#isAwaited = true;
    await abortable(
      this.run(() => Promise.resolve()),
      signal,
    );
  }

  async #check(pause: Pause): Promise<void> {
    const { engine, serial, isClosed, check } = this.#options;
    try {
      await check(pause);
    } catch (error) {
      this.#hasFailed = hasCode(error, 'STORE_CORRUPT');
      if (!this.#hasFailed) this.#pass = undefined;
      throw error;
    }
    await serial.run(async () => {
      if (isClosed()) return;
      const batch = engine.batch();
      batch.delete(META_KEYS.unchecked);
      await batch.write();
    });
    mark('received files checked');
    this.#isUnchecked = false;
  }
}
