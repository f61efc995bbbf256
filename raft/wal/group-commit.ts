/**
 * Group commit with one batch in flight: the next batch accumulates during the current sync. There
 * is no delay window; batching comes from load. A save is done when its last entry is durable and
 * all earlier saves are done.
 *
 * The writer may reject a batch for lack of space (R67). The queue then waits, except for saves
 * that need almost none: those that may overtake (votes), and those at its head without data.
 */
import { assert } from '../../base/assert';
import type { Entry, HardState, SnapshotMeta } from '../core';

/** One Ready's worth of work for the log. */
export interface Save {
  readonly hardState: HardState | undefined;
  readonly entries: readonly Entry[];
  /** A snapshot that the state machine has installed; then there are no entries. */
  readonly snapshot?: SnapshotMeta;
  /** If false, the save needs no sync of its own but keeps its place in the order. */
  readonly mustSync: boolean;
  /**
   * The save may overtake those that wait for space, because no message that depends on it refers
   * to their entries (a vote). Only for saves without entries.
   */
  readonly mayOvertake?: boolean;
  /** Called once, in order; must not throw. */
  readonly onDurable: () => void;
}

/** What is written and synced together. */
export interface Batch {
  /** The newest hard state of its saves. */
  readonly hardState: HardState | undefined;
  readonly entries: readonly Entry[];
  /** A snapshot gets a batch of its own, since later entries continue a different log. */
  readonly snapshot: SnapshotMeta | undefined;
  /** False if none of its saves needs a write. */
  readonly mustSync: boolean;
}

/** How large a batch may become; one larger entry forms its own. */
export interface BatchLimits {
  readonly bytesMax: number;
  readonly entriesMax: number;
}

/** Writes a batch; resolves to false, with nothing written, if there is no space. */
export type WriteBatch = (batch: Batch, finished: readonly Save[]) => Promise<boolean>;

interface Taken {
  readonly batch: Batch;
  readonly finished: readonly Save[];
}

/** Turns saves into batches. */
export class GroupCommit {
  readonly #limits: BatchLimits;
  readonly #write: WriteBatch;
  readonly #onFailure: (error: unknown) => void;
  #queue: Save[] = [];
  /** How many entries of the queue's first save are written. */
  #written = 0;
  /** The disk is full: only small saves proceed until {@link resume}. */
  #isLimited = false;
  #resumes = 0;
  #isRunning = false;
  #run: Promise<void> = Promise.resolve();
  #isFailed = false;

  constructor(limits: BatchLimits, write: WriteBatch, onFailure: (error: unknown) => void) {
    this.#limits = limits;
    this.#write = write;
    this.#onFailure = onFailure;
  }

  /** Queues a save. If the disk is idle, its write begins within the call. */
  save(save: Save): void {
    const isPlain = save.mayOvertake !== true && save.snapshot === undefined;
    assert(isPlain || save.entries.length === 0, 'only a save without entries may be special');
    if (this.#isFailed) return;
    this.#queue.push(save);
    this.#start();
  }

  /** Resumes all writes once there is space again. */
  resume(): void {
    this.#resumes += 1;
    this.#isLimited = false;
    this.#start();
  }

  /** Resolves when everything is written, or the rest waits for space. */
  async idle(): Promise<void> {
    while (this.#isRunning) await this.#run;
  }

  #start(): void {
    if (this.#isRunning || this.#isFailed || this.#queue.length === 0) return;
    this.#isRunning = true;
    this.#run = this.#writeAll();
  }

  async #writeAll(): Promise<void> {
    try {
      for (;;) {
        const before = { queue: this.#queue, written: this.#written, resumes: this.#resumes };
        const taken = this.#isLimited ? this.#takeSmall() : this.#take(this.#queue.length);
        if (taken === undefined) break;
        const restCount = this.#queue.length;
        const isWritten = await this.#write(taken.batch, taken.finished);
        if (isWritten) {
          // A callback may queue more saves; the next iteration picks them up.
          for (const save of taken.finished) save.onDurable();
          continue;
        }
        this.#queue = [...before.queue, ...this.#queue.slice(restCount)];
        this.#written = before.written;
        if (this.#resumes !== before.resumes) continue;
        if (this.#isLimited) break;
        this.#isLimited = true;
      }
    } catch (error) {
      this.#isFailed = true;
      this.#queue = [];
      this.#onFailure(error);
    } finally {
      this.#isRunning = false;
    }
  }

  /** As many of the first `count` saves as fit, or a part of one that is too large. */
  #take(count: number): Taken | undefined {
    if (count === 0) return undefined;
    const entries: Entry[] = [];
    const finished: Save[] = [];
    let hardState: HardState | undefined;
    let snapshot: SnapshotMeta | undefined;
    let size = 0;
    let mustSync = false;
    let taken = 0;
    take: for (const save of this.#queue.slice(0, count)) {
      if (save.snapshot !== undefined && taken > 0) break;
      for (let at = taken === 0 ? this.#written : 0; at < save.entries.length; at++) {
        const entry = save.entries[at] as Entry;
        size += entry.data.length;
        const isFull = size > this.#limits.bytesMax || entries.length >= this.#limits.entriesMax;
        if (isFull && entries.length > 0) {
          if (at > 0) hardState = save.hardState ?? hardState;
          this.#written = at;
          break take;
        }
        entries.push(entry);
      }
      hardState = save.hardState ?? hardState;
      mustSync ||= save.mustSync;
      finished.push(save);
      taken += 1;
      this.#written = 0;
      snapshot = save.snapshot;
      if (snapshot !== undefined) break;
    }
    this.#queue = this.#queue.slice(taken);
    mustSync ||= entries.length > 0 || snapshot !== undefined;
    return { batch: { hardState, entries, snapshot, mustSync }, finished };
  }

  /**
   * Takes what needs almost no space: votes anywhere in the queue, else a snapshot with the saves
   * that it replaces, else the saves at the head that have no data.
   */
  #takeSmall(): Taken | undefined {
    const finished = this.#queue.filter((save) => save.mayOvertake === true);
    if (finished.length > 0) {
      this.#queue = this.#queue.filter((save) => save.mayOvertake !== true);
      const hardState = newestOf(finished);
      return { batch: { hardState, entries: [], snapshot: undefined, mustSync: true }, finished };
    }
    const replacing = this.#takeReplacing();
    if (replacing !== undefined) return replacing;
    const firstLarge = this.#queue.findIndex((save) => save.entries.some(hasData));
    return this.#take(firstLarge < 0 ? this.#queue.length : firstLarge);
  }

  /** Takes a snapshot that replaces the queued entries; it may free the space that they need. */
  #takeReplacing(): Taken | undefined {
    const count = this.#queue.findIndex((save) => save.snapshot !== undefined) + 1;
    const saves = this.#queue.slice(0, count);
    const snapshot = saves.at(-1)?.snapshot;
    // If the log has the snapshot's last entry, later entries must be kept (R41).
    const isHeld = ({ index, term }: Entry): boolean =>
      index === snapshot?.index && term === snapshot.term;
    const isKept = saves.some(({ entries }) => entries.some(isHeld));
    if (snapshot === undefined || isKept) return undefined;
    this.#queue = this.#queue.slice(count);
    this.#written = 0;
    const finished = saves.map((save) => ({ ...save, entries: [] }));
    return {
      batch: { hardState: newestOf(saves), entries: [], snapshot, mustSync: true },
      finished,
    };
  }
}

function newestOf(saves: readonly Save[]): HardState | undefined {
  return saves.findLast((save) => save.hardState !== undefined)?.hardState;
}

/** Whether an entry has a payload, unlike a leader's first entry. */
export function hasData(entry: Entry): boolean {
  return entry.data.length > 0;
}
