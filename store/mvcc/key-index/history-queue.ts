/**
 * The versions that were overwritten or deleted, in the order in which they ended. Compaction
 * removes them in that order too, so it reads nothing. An entry takes 41 bytes, and has an ID that
 * counts up from 1. Each links to the key's version before it, and by a jump to an older one. The
 * jumps form a skew-binary list (Myers, 1983), so a search takes logarithmic time.
 */
import { assert } from '../../../base/assert';
import { firstWhere } from '../../../base/collections/binary-search';
import type { Revision } from '../../kv';
import type { ChangePosition } from '../change-record';

// The fields of an entry as doubles.
const MAIN = 0;
const END_MAIN = 1;
/** The bytes of all entries so far. */
const TOTAL_BYTES = 2;
const NUMBERS = 5;
// Its fields as words. A link is the difference of the IDs, and 0 for none.
const SUB = 6;
const END_SUB = 7;
const PREVIOUS = 8;
const JUMP = 9;
const WORDS = 10;
/** In an entry's byte, beside the height of its jump: the record of its end is a delete. */
const HAS_DELETE = 0x80;

/** What an entry takes. */
export const HISTORY_ENTRY_BYTES: number = 8 * NUMBERS + 1;

/** Where the record of a version is. */
export interface RecordName extends ChangePosition {
  /** The record's size. For a deleted version, it includes the record of the delete. */
  readonly bytes: number;
}

/** A queue as it was. Its chunks only gain entries afterwards. */
export interface HistoryImage {
  readonly first: number;
  readonly end: number;
  readonly removedBytes: number;
  readonly chunkEntries: number;
  readonly chunks: readonly Uint8Array[];
}

interface Chunk {
  readonly numbers: Float64Array;
  readonly words: Uint32Array;
  readonly flags: Uint8Array;
}

/** The superseded versions of all keys. */
export class HistoryQueue {
  #first = 1;
  #end = 1;
  #removedBytes = 0;
  #totalBytes = 0;
  readonly #chunkEntries: number;
  readonly #chunks: Chunk[] = [];
  /** The ID of the first entry of the first chunk. */
  #base = 0;

  constructor(chunkEntries: number) {
    this.#chunkEntries = chunkEntries;
  }

  /** Takes over an image whose chunks have buffers of their own. */
  static from(image: HistoryImage): HistoryQueue {
    const queue = new HistoryQueue(image.chunkEntries);
    queue.#first = image.first;
    queue.#end = image.end;
    queue.#base = image.first - (image.first % image.chunkEntries);
    queue.#removedBytes = image.removedBytes;
    for (const bytes of image.chunks) queue.#addChunk(bytes.buffer as ArrayBuffer);
    queue.#totalBytes = queue.#bytesBefore(image.end);
    return queue;
  }

  /** The ID of the oldest entry. A lower one stands for no version. */
  get first(): number {
    return this.#first;
  }

  get length(): number {
    return this.#end - this.#first;
  }

  /** The revision that ended the oldest entry; Infinity without one. */
  get firstEnd(): number {
    return this.length > 0 ? this.endOf(this.#first) : Infinity;
  }

  /** The size of the records that were removed, since an arbitrary start. */
  get removedBytes(): number {
    return this.#removedBytes;
  }

  get memoryBytes(): number {
    return this.#chunks.length * this.#chunkEntries * HISTORY_ENTRY_BYTES;
  }

  /**
   * Adds a version that the change `endMain`, `endSub` has ended, and returns its ID. `previous`
   * is the ID of the key's version before it. With a `main` of 0, the version itself is unknown.
   */
  push(version: RecordName, endMain: number, endSub: number, previous: number): number {
    const id = this.#end;
    if (id - this.#base >= this.#chunks.length * this.#chunkEntries) {
      this.#addChunk(new ArrayBuffer(this.#chunkEntries * HISTORY_ENTRY_BYTES));
    }
    const { numbers, words, flags } = this.#chunkOf(id);
    const at = this.#placeOf(id);
    this.#totalBytes += version.bytes;
    numbers[at * NUMBERS + MAIN] = version.main;
    numbers[at * NUMBERS + END_MAIN] = endMain;
    numbers[at * NUMBERS + TOTAL_BYTES] = this.#totalBytes;
    words[at * WORDS + SUB] = version.sub;
    words[at * WORDS + END_SUB] = endSub;
    const isLinked = previous >= this.#first;
    const beyond = isLinked ? this.#doubleJump(previous) : 0;
    words[at * WORDS + PREVIOUS] = isLinked ? id - previous : 0;
    words[at * WORDS + JUMP] = isLinked ? id - (beyond || previous) : 0;
    flags[at] = beyond === 0 ? 0 : this.#heightOf(previous) + 1;
    this.#end += 1;
    return id;
  }

  /** Makes the record of a delete, at the newest entry's revision, go when that entry does. */
  addDelete(sub: number, recordBytes: number): void {
    const { numbers, words, flags } = this.#chunkOf(this.#end - 1);
    const at = this.#placeOf(this.#end - 1);
    this.#totalBytes += recordBytes;
    numbers[at * NUMBERS + TOTAL_BYTES] = this.#totalBytes;
    words[at * WORDS + END_SUB] = sub;
    flags[at] = (flags[at] as number) | HAS_DELETE;
  }

  nameOf(id: number): RecordName {
    return { main: this.mainOf(id), sub: this.subOf(id), bytes: this.bytesOf(id) };
  }

  mainOf(id: number): Revision {
    return this.#number(id, MAIN) as Revision;
  }

  subOf(id: number): number {
    return this.#word(id, SUB);
  }

  bytesOf(id: number): number {
    return this.#bytesBefore(id + 1) - this.#bytesBefore(id);
  }

  /** The revision that overwrote or deleted a version. */
  endOf(id: number): Revision {
    return this.#number(id, END_MAIN) as Revision;
  }

  /** The key's version before this one; 0 for none. */
  previousOf(id: number): number {
    return this.#follow(id, PREVIOUS);
  }

  /** From the version `newest` back, the first that was written by `revision`; 0 for none. */
  writtenBy(newest: number, revision: number): number {
    let id = newest >= this.#first ? newest : 0;
    while (id !== 0 && this.#number(id, MAIN) > revision) {
      const jump = this.#follow(id, JUMP);
      id = jump !== 0 && this.#number(jump, MAIN) > revision ? jump : this.#follow(id, PREVIOUS);
    }
    return id;
  }

  /** The version that a change has overwritten or deleted, if there is one. */
  endedBy(main: number, sub: number): RecordName | undefined {
    const id = this.#firstFrom(main, sub);
    const isFound = id < this.#end && this.endOf(id) === main && this.#word(id, END_SUB) === sub;
    return isFound && this.#number(id, MAIN) !== 0 ? this.nameOf(id) : undefined;
  }

  /** The size of the versions that ended at `revision` or later, with their deletes. */
  bytesFrom(revision: number): number {
    return this.#totalBytes - this.#bytesBefore(this.#firstFrom(revision, 0));
  }

  /** How many versions ended at `revision` or later. */
  countFrom(revision: number): number {
    return this.#end - this.#firstFrom(revision, 0);
  }

  /** The lowest revision whose {@link bytesFrom} is at most `bytes`, which must not be negative. */
  revisionLeaving(bytes: number): number {
    const kept = this.#search((id) => this.#totalBytes - this.#bytesBefore(id) <= bytes);
    return kept === this.#first ? 0 : this.endOf(kept - 1) + 1;
  }

  /** The records of the oldest `count` entries, and the revision that ended the last of those. */
  oldest(count: number): { readonly records: ChangePosition[]; readonly lastEnd: Revision } {
    assert(count > 0 && count <= this.length, 'the queue has these entries', { count });
    const records: ChangePosition[] = [];
    for (let id = this.#first; id < this.#first + count; id++) {
      const main = this.#number(id, MAIN) as Revision;
      if (main !== 0) records.push({ main, sub: this.#word(id, SUB) });
      if (this.#flagsOf(id) < HAS_DELETE) continue;
      records.push({ main: this.endOf(id), sub: this.#word(id, END_SUB) });
    }
    return { records, lastEnd: this.endOf(this.#first + count - 1) };
  }

  /** Forgets the oldest entries. */
  shift(count: number): void {
    assert(count <= this.length, 'the queue has these entries', { count });
    this.#removedBytes = this.#bytesBefore(this.#first + count);
    this.#first += count;
    const passed = Math.floor((this.#first - this.#base) / this.#chunkEntries);
    this.#chunks.splice(0, passed);
    this.#base += passed * this.#chunkEntries;
  }

  image(): HistoryImage {
    return {
      first: this.#first,
      end: this.#end,
      removedBytes: this.#removedBytes,
      chunkEntries: this.#chunkEntries,
      chunks: this.#chunks.map(({ words }) => new Uint8Array(words.buffer)),
    };
  }

  /** Where two jumps of equal height lead from this entry; 0 if they differ. */
  #doubleJump(id: number): number {
    const jump = this.#follow(id, JUMP);
    return jump !== 0 && this.#heightOf(jump) === this.#heightOf(id) ? this.#follow(jump, JUMP) : 0;
  }

  #firstFrom(main: number, sub: number): number {
    return this.#search((id) => {
      const endMain = this.endOf(id);
      return endMain > main || (endMain === main && this.#word(id, END_SUB) >= sub);
    });
  }

  /** The first ID from which on `holds` is true, or the end. */
  #search(holds: (id: number) => boolean): number {
    return firstWhere(this.#first, this.#end, holds);
  }

  #bytesBefore(id: number): number {
    return id === this.#first ? this.#removedBytes : this.#number(id - 1, TOTAL_BYTES);
  }

  #follow(id: number, link: number): number {
    const target = id - this.#word(id, link);
    return target === id || target < this.#first ? 0 : target;
  }

  #heightOf(id: number): number {
    return this.#flagsOf(id) & ~HAS_DELETE;
  }

  #flagsOf(id: number): number {
    return this.#chunkOf(id).flags[this.#placeOf(id)] as number;
  }

  #number(id: number, field: number): number {
    return this.#chunkOf(id).numbers[this.#placeOf(id) * NUMBERS + field] as number;
  }

  #word(id: number, field: number): number {
    return this.#chunkOf(id).words[this.#placeOf(id) * WORDS + field] as number;
  }

  // Memory limits the queue to fewer than 2^31 entries, which makes these integer operations.
  #chunkOf(id: number): Chunk {
    return this.#chunks[(((id - this.#base) | 0) / this.#chunkEntries) | 0] as Chunk;
  }

  #placeOf(id: number): number {
    return ((id - this.#base) | 0) % this.#chunkEntries;
  }

  #addChunk(buffer: ArrayBuffer): void {
    const entries = this.#chunkEntries;
    this.#chunks.push({
      numbers: new Float64Array(buffer, 0, entries * NUMBERS),
      words: new Uint32Array(buffer, 0, entries * WORDS),
      flags: new Uint8Array(buffer, 8 * entries * NUMBERS),
    });
  }
}
