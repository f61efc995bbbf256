/**
 * The clock of a run. LevelDB's threads take real time, so the clock cannot wait for everything to
 * be idle as the simulator's does. It moves with the turns of a real timer instead, which makes
 * jobs with a period of seconds overlap a run that lasts about one.
 */
import type { Cancel } from '../../../base/ports/clock';
import type { Random } from '../../../base/ports/random';
import { ManualClock } from '../../../base/test-support/manual-clock';

const TICK_MS = 10;
/** A long wait moves the clock faster, by this much for each tick that it has lasted. */
const GROWTH_MS = 0.1;

export class DrivenClock extends ManualClock {
  /** The turns of the real timer since the owner last reset this. A busy machine has fewer. */
  ticks = 0;
  readonly #random: Random;
  readonly #stepMsMax: number;
  readonly #timer: NodeJS.Timeout;

  /** Each reading of the clock moves it by up to `stepMsMax`. */
  constructor(random: Random, stepMsMax: number, onTick: () => void) {
    super();
    this.#random = random;
    this.#stepMsMax = stepMsMax;
    this.#timer = setInterval(() => {
      this.advance(TICK_MS + GROWTH_MS * this.ticks++);
      onTick();
    }, 1);
  }

  override monotonicMs(): number {
    this.stall(this.#stepMsMax * this.#random.unit());
    return super.monotonicMs();
  }

  override after(ms: number, run: () => void): Cancel {
    if (ms > 0) return super.after(ms, run);
    const immediate = setImmediate(run);
    return () => clearImmediate(immediate);
  }

  stop(): void {
    clearInterval(this.#timer);
  }
}
