/** When the members' background work has ended, judged from outside and alike for every side. */
import { readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Member } from '../catch-up/member';
import { processUsage } from '../harness/process-usage';

const SAMPLE_MS = 500;
const QUIET_SAMPLES = 4;
/** Both are above what the probe causes. Throttled work, such as a scrub, stays below them. */
const QUIET_CORES = 0.3;
const QUIET_BYTES_PER_SECOND = 1024 * 1024;

interface Usage {
  readonly cpuSeconds: number;
  readonly writtenBytes: number;
}

/**
 * Resolves after two quiet seconds of every member, with the milliseconds until they began, or
 * with Infinity after `limitMs`.
 */
export async function settle(
  members: readonly Member[],
  limitMs: number,
  isPending: () => boolean = () => false,
): Promise<number> {
  const startMs = performance.now();
  const samples: { readonly atMs: number; readonly usages: readonly Usage[] }[] = [];
  for (;;) {
    const atMs = performance.now() - startMs;
    const usages = members.map(({ pid }) => usageOf(pid));
    const earlier = samples.at(-QUIET_SAMPLES);
    samples.push({ atMs, usages });
    if (earlier !== undefined) {
      const seconds = (atMs - earlier.atMs) / 1000;
      const areQuiet = usages.every((now, at) =>
        isQuiet(earlier.usages[at] as Usage, now, seconds),
      );
      if (areQuiet && !isPending()) return earlier.atMs;
    }
    if (atMs >= limitMs) return Infinity;
    await sleep(SAMPLE_MS);
  }
}

function isQuiet(before: Usage, after: Usage, seconds: number): boolean {
  return (
    after.cpuSeconds - before.cpuSeconds < QUIET_CORES * seconds &&
    after.writtenBytes - before.writtenBytes < QUIET_BYTES_PER_SECOND * seconds
  );
}

/** Only Linux counts the written bytes. */
function usageOf(pid: number): Usage {
  const io = process.platform === 'linux' ? readFileSync(`/proc/${pid}/io`, 'utf8') : '';
  const writtenBytes = Number(/^wchar: (\d+)/m.exec(io)?.[1] ?? 0);
  return { cpuSeconds: processUsage(pid).cpuSeconds, writtenBytes };
}
