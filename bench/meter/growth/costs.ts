/** The CPU time and memory of a subject, whose processes come and go. */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { processUsage, sumUsage } from '../../harness/process-usage';

const IS_LINUX = process.platform === 'linux';

/** Adds up running and ended processes. */
export class Cost {
  #pids: readonly number[];
  #endedSeconds = 0;
  #endedPeakBytes = 0;

  constructor(pids: readonly number[]) {
    this.#pids = pids;
  }

  cpuSeconds(): number {
    return this.#pids.reduce((sum, pid) => sum + cpuSecondsOf(pid), this.#endedSeconds);
  }

  /** The highest resident memory since `resetPeak`. */
  peakBytes(): number {
    return sumUsage(this.#pids).residentPeakBytes + this.#endedPeakBytes;
  }

  resetPeak(): void {
    this.#endedPeakBytes = 0;
    if (IS_LINUX) for (const pid of this.#pids) writeFileSync(`/proc/${pid}/clear_refs`, '5');
  }

  /** Counts a command that has run. */
  addEnded({ userCPUTime, systemCPUTime, maxRSS }: NodeJS.ResourceUsage): void {
    this.#endedSeconds += (userCPUTime + systemCPUTime) / 1e6;
    this.#endedPeakBytes = Math.max(this.#endedPeakBytes, maxRSS * 1024);
  }

  /** Goes on with the processes that `restart` returns. The end of the old ones is not counted. */
  async across(restart: () => Promise<readonly number[]>): Promise<void> {
    const before = this.cpuSeconds();
    const own = this.#pids.includes(process.pid) ? cpuSecondsOf(process.pid) : 0;
    this.#pids = await restart();
    this.#endedSeconds = before - own;
  }
}

/** Finer than the ticks of `processUsage`, but without the threads of a server that have ended. */
function cpuSecondsOf(pid: number): number {
  if (pid === process.pid) {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1e6;
  }
  if (!IS_LINUX) return processUsage(pid).cpuSeconds;
  const nanosecondsOf = (thread: string): number => {
    try {
      return parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, 'utf8'));
    } catch {
      // It has ended since the listing.
      return 0;
    }
  };
  return readdirSync(`/proc/${pid}/task`).reduce((sum, each) => sum + nanosecondsOf(each), 0) / 1e9;
}
