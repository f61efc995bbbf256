/**
 * The clock of a shared store's client. It is paused while a host starts or stops, which on a
 * busy machine takes longer than any request timeout. Meanwhile the host keeps touching its lock
 * file, or the directory until there is one. A host that is frozen does not, so the clock runs
 * again and requests time out.
 */
import { stat, utimes } from 'node:fs/promises';
import { join } from 'node:path';
import type { Cancel, Clock } from '../../../../base/ports/clock';

const TOUCH_INTERVAL_MS = 250;
/** How long one touch stops the clock. Some file systems store only whole seconds. */
const PAUSE_MS = 1_500;

/** Timers run as usual; only `monotonicMs` pauses. */
export class TakeoverClock implements Clock {
  readonly #clock: Clock;
  readonly #directory: string;
  readonly #lockFile: string;
  #nowMs = 0;
  /** The real time from which time counts again. */
  #countsFromMs: number;
  #touchedMs: number | undefined;
  #isEnabled = true;

  constructor(clock: Clock, directory: string) {
    this.#clock = clock;
    this.#directory = directory;
    this.#lockFile = join(directory, 'lock');
    this.#countsFromMs = clock.monotonicMs();
  }

  monotonicMs(): number {
    const passedMs = Math.max(0, this.#clock.monotonicMs() - this.#countsFromMs);
    this.#countsFromMs += passedMs;
    return (this.#nowMs += passedMs);
  }

  wallMs(): number {
    return this.#clock.wallMs();
  }

  after(ms: number, run: () => void): Cancel {
    return this.#clock.after(ms, run);
  }

  /** Pauses the clocks of all processes until `work` settles. The caller is the host, or next. */
  async pauseDuring<T>(work: Promise<T>): Promise<T> {
    let cancel: Cancel;
    const touch = (): void => {
      this.#pause(PAUSE_MS);
      const now = new Date(this.wallMs());
      // At worst the others time out.
      void this.#atMark((path) => utimes(path, now, now));
      cancel = this.after(TOUCH_INTERVAL_MS, touch);
    };
    touch();
    return work.finally(() => cancel());
  }

  /** Pauses if the lock's holder has touched the file since the last call. */
  async checkHolder(): Promise<void> {
    const touchedMs = (await this.#atMark((path) => stat(path)))?.mtimeMs;
    if (touchedMs !== this.#touchedMs) this.#pause(PAUSE_MS);
    this.#touchedMs = touchedMs;
  }

  /** Ends the pause. After a failure none follows until a host serves: starts may fail for ever. */
  resume(outcome: 'serving' | 'failed'): void {
    this.#pause(0);
    this.#isEnabled = outcome === 'serving';
  }

  #atMark<T>(use: (path: string) => Promise<T>): Promise<T | undefined> {
    return use(this.#lockFile)
      .catch(() => use(this.#directory))
      .catch(() => undefined);
  }

  #pause(ms: number): void {
    this.monotonicMs();
    if (this.#isEnabled) this.#countsFromMs = this.#clock.monotonicMs() + ms;
  }
}
