/** The page that the harness shares with the preloaded library: its `struct control`. */
import { closeSync, openSync, readFileSync, writeFileSync, writeSync } from 'node:fs';

const OFFSETS = {
  delayMs: 0,
  isFailing: 4,
  isLimited: 8,
  freeBlocks: 12,
  lock: 16,
  segment: 20,
  trap: 32,
  trapAfter: 36,
  isHanging: 40,
  hungCalls: 44,
  releasedCalls: 48,
  trapFrom: 52,
  current: 256,
} as const;
const FILE_BYTES = 4096;
const BLOCK_BYTES = 4096;
const TRAP_WAITING = 1;
const TRAP_SPRUNG = 3;

/** The faults to inject into syncs. */
export interface SyncTrouble {
  /** Extra latency per sync. */
  readonly delayMs: number;
  readonly isFailing: boolean;
}

/** Kills the process at a chosen operation, which then has no effect. */
export interface Trap {
  /** A shell pattern for an operation's kind and paths, such as `sync*.log*`. */
  readonly from: string;
  /** How many operations succeed, counted from the first match. */
  readonly after: number;
}

/** Gives orders to the processes on one disk, and reads their progress. */
export class ControlFile {
  readonly #path: string;

  constructor(path: string) {
    this.#path = path;
    writeFileSync(path, Buffer.alloc(FILE_BYTES));
  }

  /** The journal segment that is being written. Earlier ones are complete. */
  get segment(): number {
    return readFileSync(this.#path).readUInt32LE(OFFSETS.segment);
  }

  get isSprung(): boolean {
    return readFileSync(this.#path).readUInt32LE(OFFSETS.trap) === TRAP_SPRUNG;
  }

  /** The kind and paths of the operation in progress; empty if there is none. */
  get current(): readonly string[] {
    const page = readFileSync(this.#path);
    const text = page.toString('utf8', OFFSETS.current, page.indexOf(0, OFFSETS.current));
    return text.split('\t').filter((part) => part !== '');
  }

  /** Also affects syncs that are in progress. */
  trouble({ delayMs, isFailing }: SyncTrouble): void {
    this.#write(OFFSETS.delayMs, Uint32Array.of(delayMs));
    this.#write(OFFSETS.isFailing, Uint32Array.of(Number(isFailing)));
  }

  /** Leaves so much free space, or lifts the limit. */
  limitSpace(freeBytes: number | undefined): void {
    this.#write(OFFSETS.freeBlocks, Uint32Array.of((freeBytes ?? 0) / BLOCK_BYTES));
    this.#write(OFFSETS.isLimited, Uint32Array.of(Number(freeBytes !== undefined)));
  }

  /** Makes every change, sync, `open` and `stat` on the disk wait, or lets them go on. */
  hang(isHanging: boolean): void {
    this.#write(OFFSETS.isHanging, Uint32Array.of(Number(isHanging)));
  }

  /** How many calls have had to wait for that. */
  get hungCalls(): number {
    return readFileSync(this.#path).readUInt32LE(OFFSETS.hungCalls);
  }

  /** Lets the first so many of them go on. */
  release(calls: number): void {
    this.#write(OFFSETS.releasedCalls, Uint32Array.of(calls));
  }

  arm({ from, after }: Trap): void {
    this.#write(OFFSETS.trapFrom, Buffer.from(`${from}\0`));
    this.#write(OFFSETS.trapAfter, Uint32Array.of(after));
    this.#write(OFFSETS.trap, Uint32Array.of(TRAP_WAITING));
  }

  /** Clears all but the faults of syncs and space. No process may be running. */
  reset(): void {
    this.#write(OFFSETS.lock, Buffer.alloc(FILE_BYTES - OFFSETS.lock));
  }

  /** Writes in place, because the processes have this file memory-mapped. */
  #write(offset: number, bytes: NodeJS.ArrayBufferView): void {
    const file = openSync(this.#path, 'r+');
    writeSync(file, bytes, 0, bytes.byteLength, offset);
    closeSync(file);
  }
}
