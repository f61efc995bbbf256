/**
 * The deadlines of a shared store's leases, in a file that each host leaves to the next. The first
 * line is `TERM BOOT_ID`. Each other is `LEASE MONOTONIC_MS WALL_MS`, or `LEASE` alone to forget
 * it.
 *
 * The file is never synced, so it counts only until the machine restarts. It also counts only in
 * the next term, since a leader without `shared` renews leases without recording that. A lease
 * that it does not know restarts its TTL, which is always safe.
 */
import { spawnSync } from 'node:child_process';
import { appendFileSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { systemCode } from '../../../../base/node';
import type { LeaseJournal } from '../../../../store/replica';

/** The file is rewritten once it has this many lines more than twice its leases. */
const SPARE_LINES = 10_000;
const LINE = /^(\S+)(?: (\d+) (\d+))?$/;

/** On both clocks, because one may jump, and the other may differ between containers. */
interface Moment {
  readonly monotonicMs: number;
  readonly wallMs: number;
}

/** The machine that all hosts run on. */
export interface Machine {
  /** Empty if the system has none. */
  readonly bootId: string;
  now(): Moment;
}

/** Only the holder of the directory's lock may have one. */
export class DeadlineFile implements LeaseJournal {
  /** Resolves once the leases that were overdue at the start have had their turn to expire. */
  readonly caughtUp: Promise<void>;
  onExpiry: () => void = () => undefined;
  readonly #path: string;
  readonly #machine: Machine;
  readonly #deadlines = new Map<string, Moment>();
  #header: string;
  /** Undefined if the next change must rewrite the file. */
  #lines: number | undefined;

  constructor(path: string, machine: Machine = realMachine()) {
    this.#path = path;
    this.#machine = machine;
    // What follows the last newline was not acknowledged.
    const [header = '', ...lines] = readIfPossible(path).split('\n').slice(0, -1);
    this.#header = header;
    for (const line of lines) {
      const [, leaseId, monotonic, wall] = LINE.exec(line) ?? [];
      if (leaseId === undefined) this.#deadlines.clear();
      else if (wall === undefined) this.#deadlines.delete(leaseId);
      else this.#deadlines.set(leaseId, { monotonicMs: Number(monotonic), wallMs: Number(wall) });
    }
    this.caughtUp = new Promise((resolve) => (this.onExpiry = resolve));
  }

  recover(term: number): ReadonlyMap<string, number> {
    const leftMs = new Map<string, number>();
    if (this.#machine.bootId === '' || this.#header !== this.#headerOf(term - 1)) return leftMs;
    const now = this.#machine.now();
    for (const [leaseId, { monotonicMs, wallMs }] of this.#deadlines) {
      leftMs.set(leaseId, Math.max(0, monotonicMs - now.monotonicMs, wallMs - now.wallMs));
    }
    return leftMs;
  }

  begin(term: number, leftMs: ReadonlyMap<string, number>): void {
    this.#header = this.#headerOf(term);
    this.#deadlines.clear();
    const now = this.#machine.now();
    for (const [leaseId, ms] of leftMs) this.#deadlines.set(leaseId, later(now, ms));
    this.#write(() => this.#rewrite());
    if (![...leftMs.values()].includes(0)) this.onExpiry();
  }

  extend(leaseId: string, leftMs: number): void {
    const deadline = later(this.#machine.now(), leftMs);
    this.#deadlines.set(leaseId, deadline);
    this.#append(lineOf([leaseId, deadline]));
  }

  forget(leaseId: string): void {
    if (this.#deadlines.delete(leaseId)) this.#append(`${leaseId}\n`);
  }

  #headerOf(term: number): string {
    return `${term} ${this.#machine.bootId}`;
  }

  #append(line: string): void {
    this.#write(() => {
      if (this.#lines === undefined || ++this.#lines > 2 * this.#deadlines.size + SPARE_LINES) {
        this.#rewrite();
      } else appendFileSync(this.#path, line, { mode: 0o600 });
    });
  }

  #rewrite(): void {
    const text = `${this.#header}\n${[...this.#deadlines].map(lineOf).join('')}`;
    writeFileSync(`${this.#path}.new`, text, { mode: 0o600 });
    renameSync(`${this.#path}.new`, this.#path);
    this.#lines = this.#deadlines.size;
  }

  /** A file that lacks a renewal must go. Even a full disk allows that. */
  #write(write: () => void): void {
    try {
      write();
    } catch (error) {
      if (systemCode(error) === undefined) throw error;
      this.#lines = undefined;
      rmSync(this.#path, { force: true });
    }
  }
}

function lineOf([leaseId, { monotonicMs, wallMs }]: readonly [string, Moment]): string {
  return `${leaseId} ${monotonicMs} ${wallMs}\n`;
}

/** One more millisecond, because the wall clock is rounded down. */
function later({ monotonicMs, wallMs }: Moment, ms: number): Moment {
  return { monotonicMs: Math.ceil(monotonicMs + ms), wallMs: Math.ceil(wallMs + ms) + 1 };
}

function realMachine(): Machine {
  return {
    bootId: readBootId().trim(),
    // Unlike `performance.now`, it has the same origin in all processes.
    now: () => ({ monotonicMs: Number(process.hrtime.bigint()) / 1e6, wallMs: Date.now() }),
  };
}

function readBootId(): string {
  if (process.platform !== 'darwin') return readIfPossible('/proc/sys/kernel/random/boot_id');
  const args = ['-n', 'kern.bootsessionuuid'];
  const { status, stdout } = spawnSync('/usr/sbin/sysctl', args, { encoding: 'utf8' });
  return status === 0 ? stdout : '';
}

function readIfPossible(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch (error) {
    if (systemCode(error) === undefined) throw error;
    return '';
  }
}
