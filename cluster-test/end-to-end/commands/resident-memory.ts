/** Measures the peak memory of processes, on Linux. */
import { readFileSync } from 'node:fs';

/** The most that one process has used, in MiB. */
export interface MemoryPeak {
  /** What a memory limit cannot reclaim. */
  readonly anonymous: number;
  /** With the mapped pages of files, which the kernel drops under a limit. */
  readonly resident: number;
}

const INTERVAL_MS = 20;

/** Samples processes until it is stopped. */
export class ResidentMemory {
  readonly #timer: NodeJS.Timeout;
  #peak: MemoryPeak = { anonymous: 0, resident: 0 };

  constructor(pids: () => readonly number[]) {
    this.#timer = setInterval(() => pids().forEach((pid) => this.#sample(pid)), INTERVAL_MS);
  }

  /** The peak since the last call. */
  take(): MemoryPeak {
    const peak = this.#peak;
    this.#peak = { anonymous: 0, resident: 0 };
    return peak;
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #sample(pid: number): void {
    const status = statusOf(pid);
    const mib = (field: string): number =>
      Number(new RegExp(`${field}:\\s+(\\d+)`).exec(status)?.[1] ?? 0) >> 10;
    this.#peak = {
      anonymous: Math.max(this.#peak.anonymous, mib('RssAnon')),
      resident: Math.max(this.#peak.resident, mib('VmRSS')),
    };
  }
}

/** Empty for a process that has ended. */
function statusOf(pid: number): string {
  try {
    return readFileSync(`/proc/${pid}/status`, 'utf8');
  } catch {
    return '';
  }
}
