/** Write rate and latency per second. Always on, so it has no timer and a fixed size. */
import type { Clock } from '../../../base/ports/clock';
import type { RequestContext } from '../../http';
import type { WriteSample } from './contract';

const SECONDS_KEPT = 300;
const WRITE_VERBS = new Set(['create', 'update', 'patch', 'delete', 'deletecollection']);

/** API groups whose resources are reviews, which store nothing. */
const REVIEW_GROUPS = new Set(['authentication.k8s.io', 'authorization.k8s.io']);

interface Bucket {
  readonly second: number;
  succeeded: number;
  failed: number;
  totalMs: number;
  maxMs: number;
}

/** A ring of one-second buckets. */
export class WriteStats {
  readonly #clock: Clock;
  readonly #firstSecond: number;
  readonly #buckets: Bucket[] = [];

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#firstSecond = this.#second();
  }

  /** Ignores reads, dry runs and rejected writes, which say nothing about the store. */
  add({ info, request }: RequestContext, status: number, latencyMs: number): void {
    if (info.kind !== 'resource' || !WRITE_VERBS.has(info.verb)) return;
    const isRejected = status >= 400 && status < 500;
    if (isRejected || REVIEW_GROUPS.has(info.group) || request.query.has('dryRun')) return;
    const bucket = this.#bucket(this.#second());
    if (status < 400) bucket.succeeded += 1;
    else bucket.failed += 1;
    bucket.totalMs += latencyMs;
    bucket.maxMs = Math.max(bucket.maxMs, latencyMs);
  }

  samples(): readonly WriteSample[] {
    const now = this.#second();
    const first = Math.max(this.#firstSecond, now - SECONDS_KEPT);
    return Array.from({ length: now - first }, (_, i) => sampleOf(this.#bucket(first + i)));
  }

  #second(): number {
    return Math.floor(this.#clock.wallMs() / 1000);
  }

  #bucket(second: number): Bucket {
    // One more slot holds the second that is still running.
    const slot = second % (SECONDS_KEPT + 1);
    const bucket = this.#buckets[slot];
    if (bucket?.second === second) return bucket;
    return (this.#buckets[slot] = { second, succeeded: 0, failed: 0, totalMs: 0, maxMs: 0 });
  }
}

function sampleOf({ second, succeeded, failed, totalMs, maxMs }: Bucket): WriteSample {
  const count = succeeded + failed;
  const rounded = (ms: number): number | null => (count === 0 ? null : Math.round(ms * 100) / 100);
  return {
    timeMs: second * 1000,
    succeeded,
    failed,
    latencyMeanMs: rounded(totalMs / count),
    latencyMaxMs: rounded(maxMs),
  };
}
