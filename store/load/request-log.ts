/** Logs slow requests and large deletes at a bounded rate, and every request at level debug. */
import { TokenBucket } from '../../base/async/token-bucket';
import type { Cancel, Clock } from '../../base/ports/clock';
import type { LogFields } from '../../base/ports/logger';
import { showRange } from './key-names';
import type { RequestTrace } from './request-trace';

/** When a request is slow. The defaults are etcd's. */
export interface SlowThresholds {
  /** For a write's apply, or a read with its ReadIndex. */
  readonly applyMs?: number | undefined;
  readonly requestMs?: number | undefined;
}

const RATE = { burst: 20, perSecond: 1 / 30 };
const HOLD_MS = 5_000;

/** Whether a request has exceeded either threshold. */
export function isSlow(trace: RequestTrace, thresholds: SlowThresholds = {}): boolean {
  const { applyMs = 100, requestMs = 300 } = thresholds;
  return !trace.isOpenEnded && (trace.workMs > applyMs || trace.durationMs > requestMs);
}

/** The fields of a request's line. */
export function fieldsOf(trace: RequestTrace, outcome: string): LogFields {
  const { client, method, range, bytesIn, bytesOut, keysScanned, durationMs } = trace;
  return {
    client: client.address,
    user: client.user.slice(0, 200) || undefined,
    method,
    range: range && showRange(range),
    outcome,
    bytesIn,
    bytesOut,
    keysScanned,
    durationMs,
    ...trace.stages(),
  };
}

/**
 * Passes a burst of lines, and then the heaviest of every few seconds. One expensive request makes
 * many others slow, so the first line of an interval would rarely name the cause.
 */
export class BoundedLines {
  readonly #clock: Clock;
  readonly #write: (fields: LogFields) => void;
  readonly #bucket: TokenBucket;
  #held: { weight: number; fields: LogFields; count: number; cancel: Cancel } | undefined;

  constructor(clock: Clock, write: (fields: LogFields) => void) {
    this.#clock = clock;
    this.#write = write;
    this.#bucket = new TokenBucket(clock, RATE);
  }

  offer(weight: number, fields: () => LogFields): void {
    if (this.#held !== undefined) {
      this.#held.count += 1;
      if (weight > this.#held.weight) Object.assign(this.#held, { weight, fields: fields() });
    } else if (this.#bucket.take()) this.#write(fields());
    else {
      const cancel = this.#clock.after(HOLD_MS, () => this.flush());
      this.#held = { weight, fields: fields(), count: 0, cancel };
    }
  }

  /** Writes the line that is held back, and ends its timer. */
  flush(): void {
    if (this.#held === undefined) return;
    const { fields, count, cancel } = this.#held;
    this.#held = undefined;
    cancel();
    this.#write({ ...fields, suppressed: count });
  }
}
