/**
 * Load on a cluster that loses its leader: workers that put in a closed loop and go on after a
 * failure, and probes that begin at a steady rate, so that the moment at which writes work again is
 * seen even if every worker waits for something that was lost.
 */
import { performance } from 'node:perf_hooks';
import type { FaultCluster, FaultMember } from './fault-cluster';

const VALUE = new Uint8Array(256).fill(0x61);
const PROBE_INTERVAL_MS = 5;
const PROBES_MAX = 400;
/** After a failure a worker waits so long, as a client that backs off does. */
const RETRY_MS = 5;
/** A put that takes longer is given up by its worker; it may still be acknowledged. */
const GIVE_UP_MS = 2_000;

/** An acknowledged put, in milliseconds of the process's monotonic clock. */
interface Acknowledged {
  readonly startedMs: number;
  readonly endedMs: number;
}

/** What gets the load. */
export interface LoadTarget extends Pick<FaultCluster, 'put'> {
  readonly members: readonly Pick<FaultMember, 'put'>[];
}

interface LoadOptions {
  readonly inFlight: number;
  /** Also puts through each member by itself. */
  readonly isProbing: boolean;
  readonly probeIntervalMs?: number;
}

/** Runs until stopped. */
export class FaultLoad {
  readonly #cluster: LoadTarget;
  readonly #workers: Promise<void>[];
  readonly #timer: NodeJS.Timeout | undefined;
  #puts: Acknowledged[] = [];
  #isRunning = true;
  #sequence = 0;
  #probes = 0;
  #failures = 0;

  constructor(
    cluster: LoadTarget,
    { inFlight, isProbing, probeIntervalMs = PROBE_INTERVAL_MS }: LoadOptions,
  ) {
    this.#cluster = cluster;
    this.#workers = Array.from({ length: inFlight }, () => this.#work());
    if (isProbing) this.#timer = setInterval(() => this.#probe(), probeIntervalMs);
  }

  /** Puts of workers that ended with an error since the start. */
  get failures(): number {
    return this.#failures;
  }

  /** Puts acknowledged since the last `forget`. */
  get acknowledged(): number {
    return this.#puts.length;
  }

  /** Resets the measurement. */
  forget(): void {
    this.#puts = [];
  }

  /** Resolves when `count` more puts are acknowledged. */
  async flows(count = 200): Promise<void> {
    const wanted = this.#puts.length + count;
    while (this.#puts.length < wanted) await pause(10);
  }

  /** From `sinceMs` to the first acknowledgement of a put that began after it. */
  async untilAcknowledgedSince(sinceMs: number): Promise<number> {
    for (;;) {
      const first = this.#puts
        .filter(({ startedMs }) => startedMs >= sinceMs)
        .reduce((least, { endedMs }) => Math.min(least, endedMs), Infinity);
      if (first < Infinity) return first - sinceMs;
      await pause(20);
    }
  }

  /** The longest time between two acknowledgements since `forget`. */
  longestGapMs(): number {
    const ends = this.#puts.map(({ endedMs }) => endedMs).sort((a, b) => a - b);
    return ends.reduce((most, ended, i) => Math.max(most, ended - (ends[i - 1] ?? ended)), 0);
  }

  /** The latency that the share of puts since `forget` stayed within. */
  latencyMs(share: number): number {
    const all = this.#puts.map(({ startedMs, endedMs }) => endedMs - startedMs);
    all.sort((a, b) => a - b);
    return all[Math.min(all.length - 1, Math.floor(all.length * share))] ?? Number.NaN;
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    clearInterval(this.#timer);
    await Promise.all(this.#workers);
  }

  async #work(): Promise<void> {
    while (this.#isRunning) {
      try {
        await withDeadline(this.#put((key) => this.#cluster.put(key, VALUE)));
      } catch {
        this.#failures += 1;
        await pause(RETRY_MS);
      }
    }
  }

  #probe(): void {
    for (const member of this.#cluster.members) {
      if (this.#probes >= PROBES_MAX) return;
      this.#probes += 1;
      this.#put((key) => member.put(key, VALUE))
        .catch(() => undefined)
        .finally(() => (this.#probes -= 1));
    }
  }

  async #put(request: (key: Uint8Array) => Promise<void>): Promise<void> {
    const startedMs = performance.now();
    const sequence = this.#sequence++;
    await request(Buffer.from(`/bench/fault/${String(sequence % 20_000).padStart(6, '0')}`));
    this.#puts.push({ startedMs, endedMs: performance.now() });
  }
}

function withDeadline(put: Promise<void>): Promise<void> {
  let timer: NodeJS.Timeout | undefined;
  const late = new Promise<never>((_resolve, reject) => {
    timer = setTimeout(() => reject(new Error('given up')), GIVE_UP_MS);
  });
  put.catch(() => undefined);
  return Promise.race([put, late]).finally(() => clearTimeout(timer));
}

/** A pause between two looks. */
export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
