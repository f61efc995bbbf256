/** Counts repetitions of a request in windows of time, for a bounded number of keys. */
import { LRUCache } from '../../../base/bundled/lru-cache';
import { evidenceLine } from '../../../base/findings/wording';

/** The repetitions of one key since its window began. */
export interface Burst {
  readonly startMs: number;
  count: number;
  readonly evidence: string[];
}

/** Two a second: more than a heartbeat, a resync or a retry with backoff makes. */
export const STORM = { count: 20, windowMs: 10_000 } as const;

/** The requests that a healthy client may repeat in reaction to each change in the cluster. */
export const REPEATS_PER_CHANGE = 2;

/** How many keys each table of the detectors holds. The least recently used is dropped. */
export const KEYS_MAX = 2000;

const EVIDENCE_LINES_MAX = 4;

/** A window begins with the first repetition after the previous window has ended. */
export class Bursts {
  readonly #windowMs: number;
  readonly #bursts = new LRUCache<string, Burst>({ max: KEYS_MAX });

  constructor(windowMs: number) {
    this.#windowMs = windowMs;
  }

  /** Counts one repetition, which `text` describes. */
  add(key: string, timeMs: number, text: string): Burst {
    let burst = this.#bursts.get(key);
    if (burst === undefined || timeMs - burst.startMs > this.#windowMs) {
      burst = { startMs: timeMs, count: 0, evidence: [] };
      this.#bursts.set(key, burst);
    }
    burst.count += 1;
    if (burst.evidence.push(evidenceLine(timeMs, text)) > EVIDENCE_LINES_MAX)
      burst.evidence.shift();
    return burst;
  }

  /** Takes back one repetition, if there is one. */
  forgive(key: string): void {
    const burst = this.#bursts.get(key);
    if (burst !== undefined && burst.count > 0) burst.count -= 1;
  }
}
