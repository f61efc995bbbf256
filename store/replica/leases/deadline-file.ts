/**
 * The deadlines of a sole member's leases, in a file that each start leaves to the next:
 *
 *   TERM BOOT_ID
 *   uptime:ORIGIN             absent from a file of 0.6.0
 *   LEASE UPTIME_MS WALL_MS   a deadline
 *   LEASE                     forgets one
 *
 * The file counts only in the next term, since another leader may have renewed leases without
 * recording that. A lease that it does not know restarts its TTL, which is always safe.
 *
 * Until a reboot the uptime decides, so setting the clock has no effect. After one, only the wall
 * clock is left, and a power cut may have lost the last lines. So the file is synced before a
 * deadline gets more than `UNSYNCED_MS` ahead of what it would then show, and the reader adds that.
 */
import {
  UPTIME_STEP_MS,
  type Machine,
  type Moment,
  type TextFile,
} from '../../../base/ports/machine';
import type { LeaseJournal } from './lease-journal';

/** The file is rewritten once it has this many lines more than twice its leases. */
const SPARE_LINES = 10_000;
const LINE = /^(\S+)(?: (\d+) (\d+))?$/;

/** Steady renewals cost one sync in this time. Part of the format: readers rely on it. */
const UNSYNCED_MS = 300_000;

/** Only the holder of the directory's lock may have one. */
export class DeadlineFile implements LeaseJournal {
  /** Resolves once the leases that were overdue at the start have had their turn to expire. */
  readonly caughtUp: Promise<void>;
  readonly #file: TextFile;
  readonly #machine: Machine;
  #deadlines = new Map<string, Moment>();
  /** For each lease that has changed since the last sync, the least that a power cut may leave. */
  readonly #unsyncedWallMs = new Map<string, number>();
  #overdue = new Set<string>();
  readonly #caughtUp: PromiseWithResolvers<void> = Promise.withResolvers();
  #header: string;
  /** The second line; empty in a file of 0.6.0. */
  #origin: string;
  /** Undefined if the next change must rewrite the file. */
  #lines: number | undefined;

  constructor(file: TextFile, machine: Machine) {
    this.#file = file;
    this.#machine = machine;
    // What follows the last newline was not acknowledged.
    const [header = '', ...lines] = file.read().split('\n').slice(0, -1);
    this.#header = header;
    this.#origin = lines.find((line) => line.startsWith('uptime:')) ?? '';
    for (const line of lines) {
      const [, leaseId, uptime, wall] = LINE.exec(line) ?? [];
      if (leaseId === undefined) this.#deadlines.clear();
      else if (wall === undefined) this.#deadlines.delete(leaseId);
      else this.#deadlines.set(leaseId, { uptimeMs: Number(uptime), wallMs: Number(wall) });
    }
    this.caughtUp = this.#caughtUp.promise;
  }

  recover(term: number): ReadonlyMap<string, number> {
    const isSameBoot = this.#header === this.#headerOf(term - 1);
    // 0.6.0 never synced its file.
    const isAfterReboot = this.#header.startsWith(`${term - 1} `) && this.#origin !== '';
    if (!isSameBoot && !isAfterReboot) return new Map();
    const now = this.#machine.now();
    const leftOf = ({ uptimeMs, wallMs }: Moment): number => {
      const byUptimeMs = uptimeMs - now.uptimeMs;
      const byWallMs = wallMs - now.wallMs;
      if (!isSameBoot) return byWallMs + UNSYNCED_MS;
      // The wall clock is finer than the uptime, but counts only while the two agree.
      const isWallSet =
        this.#hasOwnUptime(term) && Math.abs(byWallMs - byUptimeMs) > UPTIME_STEP_MS;
      return isWallSet ? byUptimeMs + UPTIME_STEP_MS : Math.max(byUptimeMs, byWallMs);
    };
    return new Map([...this.#deadlines].map(([id, end]) => [id, Math.max(0, leftOf(end))]));
  }

  begin(term: number, leftMs: ReadonlyMap<string, number>): void {
    const before = this.#hasOwnUptime(term) ? this.#deadlines : undefined;
    this.#header = this.#headerOf(term);
    this.#origin = `uptime:${this.#machine.uptimeOrigin}`;
    this.#deadlines = new Map();
    this.#unsyncedWallMs.clear();
    const now = this.#machine.now();
    for (const [leaseId, ms] of leftMs) {
      const { uptimeMs, wallMs } = later(now, ms);
      // Derived again from a coarse uptime, a deadline would recede with every start.
      this.#deadlines.set(leaseId, {
        uptimeMs: before?.get(leaseId)?.uptimeMs ?? uptimeMs,
        wallMs,
      });
    }
    this.#rewrite();
    this.#overdue = new Set([...leftMs].filter(([, ms]) => ms <= 0).map(([leaseId]) => leaseId));
    this.onExpiry();
  }

  extend(leaseId: string, leftMs: number): void {
    const deadline = later(this.#machine.now(), leftMs);
    const leastMs = this.#noteChange(leaseId, deadline.wallMs);
    this.#deadlines.set(leaseId, deadline);
    this.#overdue.delete(leaseId);
    this.#append(lineOf([leaseId, deadline]));
    if (deadline.wallMs > leastMs + UNSYNCED_MS || this.#unsyncedWallMs.size > SPARE_LINES) {
      this.#sync();
    }
  }

  forget(leaseId: string): void {
    this.#overdue.delete(leaseId);
    // A power cut may bring the deadline back, for another lease with this id.
    this.#noteChange(leaseId, Infinity);
    if (this.#deadlines.delete(leaseId)) this.#append(`${leaseId}\n`);
  }

  onExpiry(): void {
    if (this.#overdue.size === 0) this.#caughtUp.resolve();
  }

  #headerOf(term: number): string {
    return `${term} ${this.#machine.bootId}`;
  }

  /** Whether the deadlines are those of the term before `term`, on this process's uptime. */
  #hasOwnUptime(term: number): boolean {
    const isSameOrigin = this.#origin === `uptime:${this.#machine.uptimeOrigin}`;
    return isSameOrigin && this.#header === this.#headerOf(term - 1);
  }

  #noteChange(leaseId: string, wallMs: number): number {
    const beforeMs = this.#unsyncedWallMs.get(leaseId) ?? this.#deadlines.get(leaseId)?.wallMs;
    const leastMs = Math.min(wallMs, beforeMs ?? Infinity);
    this.#unsyncedWallMs.set(leaseId, leastMs);
    return leastMs;
  }

  #append(line: string): void {
    if (this.#lines === undefined || ++this.#lines > 2 * this.#deadlines.size + SPARE_LINES) {
      this.#rewrite();
    } else if (!this.#file.append(line)) this.#lines = undefined;
  }

  #rewrite(): void {
    const text = `${this.#header}\n${this.#origin}\n${[...this.#deadlines].map(lineOf).join('')}`;
    this.#lines = this.#file.replace(text) ? this.#deadlines.size : undefined;
  }

  #sync(): void {
    if (this.#file.sync()) this.#unsyncedWallMs.clear();
    else this.#lines = undefined;
  }
}

function lineOf([leaseId, { uptimeMs, wallMs }]: readonly [string, Moment]): string {
  return `${leaseId} ${uptimeMs} ${wallMs}\n`;
}

/** The moment `ms` later. The wall time gets one more millisecond, because it is rounded down. */
function later({ uptimeMs, wallMs }: Moment, ms: number): Moment {
  return { uptimeMs: Math.ceil(uptimeMs + ms), wallMs: Math.ceil(wallMs + ms) + 1 };
}
