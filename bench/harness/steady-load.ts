/** Writes at a fixed rate, which does not yield to a slow member. */
import { setTimeout as sleep } from 'node:timers/promises';
import { percentile } from './workload';

/** Sends one write to one member. */
type Writer = () => Promise<unknown>;

/** What the clients saw. */
export interface LoadResult {
  readonly p99Ms: number;
  /** The longest time in which one member acknowledged no put. */
  readonly stallMs: number;
  readonly failures: number;
}

/** Calls the members in turn while `work` runs. */
export async function writeDuring(
  writers: readonly Writer[],
  putsPerSecond: number,
  work: Promise<unknown>,
): Promise<LoadResult> {
  const startMs = performance.now();
  const lastMs = new Map(writers.map((writer) => [writer, startMs]));
  const latencies: number[] = [];
  let stallMs = 0;
  let failures = 0;
  const endStall = (writer: Writer): void => {
    stallMs = Math.max(stallMs, performance.now() - (lastMs.get(writer) ?? startMs));
    lastMs.set(writer, performance.now());
  };
  const put = async (writer: Writer): Promise<void> => {
    const sentMs = performance.now();
    await writer().then(
      () => endStall(writer),
      () => (failures += 1),
    );
    latencies.push(performance.now() - sentMs);
  };
  const stop = new AbortController();
  const puts: Promise<void>[] = [];
  const send = async (): Promise<void> => {
    while (!stop.signal.aborted) {
      puts.push(put(writers[puts.length % writers.length] as Writer));
      const waitMs = startMs + (1000 * puts.length) / putsPerSecond - performance.now();
      if (waitMs > 0) await sleep(waitMs);
    }
  };
  await Promise.all([work.finally(() => stop.abort()), send()]);
  await Promise.all(puts);
  // A member may have failed every put up to the end.
  writers.forEach(endStall);
  latencies.sort((a, b) => a - b);
  return { p99Ms: percentile(latencies, 0.99), stallMs, failures };
}
