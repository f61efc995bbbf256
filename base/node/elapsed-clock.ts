/**
 * The clock of TTLs, which counts the time that the machine sleeps. On Linux, `performance.now` and
 * timers stand still meanwhile. The uptime runs on, but is slow to read and may be coarse. So it
 * is read only when the wall clock has moved by a second, which it does during a sleep.
 */
import os from 'node:os';
import { UPTIME_STEP_MS } from '../ports/machine';
import { RealClock } from './real-clock';

/** The clocks of the machine, in milliseconds. */
export interface SystemClocks {
  awakeMs(): number;
  wallMs(): number;
  /** Since the boot, sleep included. It has the same origin in all processes. */
  uptimeMs(): number;
}

/** gVisor reports this fixed version of its kernel. */
const GVISOR_VERSION = '#1 SMP Sun Jan 10 15:06:54 PST 2016';

/**
 * The real clocks of a system. gVisor derives its uptime from the wall clock, so that setting the
 * clock would pass for sleep and end TTLs early. Its monotonic clock stands in, which counts none.
 */
export function systemClocks(kernelVersion: () => string): SystemClocks {
  let isGvisor: boolean | undefined;
  return {
    awakeMs: () => performance.now(),
    wallMs: () => Date.now(),
    uptimeMs: () => {
      isGvisor ??= kernelVersion() === GVISOR_VERSION;
      return isGvisor ? Number(process.hrtime.bigint()) / 1e6 : os.uptime() * 1_000;
    },
  };
}

/** The real clocks of this machine. */
export const SYSTEM_CLOCKS: SystemClocks = systemClocks(() =>
  // Bun and Deno count `hrtime` from the start of the process, so processes could not share it.
  'Bun' in globalThis || 'Deno' in globalThis ? '' : os.version(),
);

/** A `Clock` that includes sleep. A timer that falls due during one is up to a second late. */
export class ElapsedClock extends RealClock {
  protected override readonly timerMsMax: number = 1_000;
  readonly #system: SystemClocks;
  #last: { readonly awakeMs: number; readonly wallMs: number; readonly uptimeMs: number };
  #sleptMs = 0;

  constructor(system = SYSTEM_CLOCKS) {
    super();
    this.#system = system;
    this.#last = {
      awakeMs: system.awakeMs(),
      wallMs: system.wallMs(),
      uptimeMs: system.uptimeMs(),
    };
  }

  override monotonicMs(): number {
    const system = this.#system;
    const last = this.#last;
    const awakeMs = system.awakeMs();
    const wallMs = system.wallMs();
    if (Math.abs(wallMs - last.wallMs) < UPTIME_STEP_MS) return awakeMs + this.#sleptMs;
    const uptimeMs = system.uptimeMs();
    this.#last = { awakeMs, wallMs, uptimeMs };
    // Read again, or a pause of the process between the readings would count twice.
    const nowMs = system.awakeMs();
    const byUptimeMs = uptimeMs - last.uptimeMs - (nowMs - last.awakeMs);
    const byWallMs = wallMs - last.wallMs - (nowMs - last.awakeMs);
    if (byUptimeMs > UPTIME_STEP_MS) {
      // The wall clock is finer, but may have been set.
      this.#sleptMs += Math.max(byUptimeMs - UPTIME_STEP_MS, Math.min(byUptimeMs, byWallMs));
    }
    return nowMs + this.#sleptMs;
  }

  protected override timerNowMs(): number {
    return this.monotonicMs();
  }
}
