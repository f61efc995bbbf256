/** The rate of a load, and its cost with the background work that it leaves behind. */
import { execFileSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { sumUsage } from '../harness/process-usage';
import { runLoad } from '../harness/workload';
import { IN_FLIGHT, type StoreLoad } from './store-loads';

/** CPU time and bytes are those of one request, as the mean of the members. */
export interface Cost {
  readonly rate: number;
  readonly cpuMicros: number;
  readonly deviceBytes: number;
  /** The share of one CPU that this process took during the load. */
  readonly clientShare: number;
}

/** Members are idle once each takes less than this share of a CPU for an interval. */
const IDLE = { share: 0.05, intervalMs: 1_000, intervalsMax: 30 };

/** Warms the members up, and measures for `seconds`. */
export async function measureStoreLoad(
  pids: readonly number[],
  { request, verify, valueBytes }: StoreLoad,
  { inFlight, seconds }: { readonly inFlight: number; readonly seconds: number },
): Promise<Cost> {
  // Single writes alone are too few for V8 to optimize the code.
  if (valueBytes !== undefined) await runLoad(request, { inFlight: IN_FLIGHT, seconds });
  if (inFlight < IN_FLIGHT) await runLoad(request, { inFlight, seconds: seconds / 2 });
  await verify?.();
  const cpuBefore = await cpuSecondsOnceIdle(pids);
  const bytesBefore = deviceBytes();
  const clientBefore = process.cpuUsage();
  const startMs = performance.now();
  const { operations } = await runLoad(request, { inFlight, seconds });
  await verify?.();
  const elapsedSeconds = (performance.now() - startMs) / 1_000;
  const { user, system } = process.cpuUsage(clientBefore);
  const cpuSeconds = (await cpuSecondsOnceIdle(pids)) - cpuBefore;
  return {
    rate: operations / elapsedSeconds,
    cpuMicros: (cpuSeconds * 1e6) / operations,
    deviceBytes: (deviceBytes() - bytesBefore) / pids.length / operations,
    clientShare: (user + system) / 1e6 / elapsedSeconds,
  };
}

async function cpuSecondsOnceIdle(pids: readonly number[]): Promise<number> {
  const mean = (): number => sumUsage(pids).cpuSeconds / pids.length;
  for (let i = 0; i < IDLE.intervalsMax; i++) {
    const before = mean();
    await sleep(IDLE.intervalMs);
    if (mean() - before < (IDLE.share * IDLE.intervalMs) / 1_000) return mean();
  }
  console.error('The members did not become idle, so the next costs are inexact.');
  return mean();
}

/**
 * What the whole machine has written to its disks; NaN except on Linux. A process's own count
 * includes the clean pages of each large folio, and can be many times too high.
 */
function deviceBytes(): number {
  if (process.platform !== 'linux') return NaN;
  execFileSync('sync');
  return Number(/^pgpgout (\d+)/m.exec(readFileSync('/proc/vmstat', 'utf8'))?.[1]) * 1024;
}
