/**
 * Keeps recent and hot change records in slabs outside V8's heap. Within one state a position names
 * the same record for ever, so nothing is invalidated. Each state has its own cache (S56).
 *
 *   written ──┐ read twice
 *             ├────────────► hot ─┐ read again
 *   read ─────┘               ▲───┘
 *
 * Each of these queues is a list of slabs. When all slabs are taken, the queue that is furthest
 * over its share gives up its oldest one. So neither a scan, which reads each record once, nor a
 * flood of writes can take the share of another queue.
 *
 * Slabs are reused, so no view on one leaves this class but through a cursor, which is good for
 * one call. A record that is removed or evicted is overwritten with zeros.
 */
import { assert } from '../../base/assert';
import { copyRange } from '../../base/encoding/bytes';
import { mark } from '../../base/mark';
import type { StoreTuning } from '../tuning';
import type { ChangeCursor } from './change-cursor';

// An entry begins with its revision as a double. These words follow, and then the record's body.
const SUB = 2;
const LENGTH = 3;
/** The address of the bucket's next entry; 0 for none. */
const NEXT = 4;
/** How many more reads the entry needs to outlive its slab. */
const READS_LEFT = 5;
const HEADER_BYTES = 24;
const HOT_READS = 2;

/** An address is a slab's number, from 1, and then this many bits of an offset. */
const OFFSET_BITS = 20;
const OFFSET_MASK = (1 << OFFSET_BITS) - 1;
const SLABS_MAX = 2 ** (31 - OFFSET_BITS) - 1;
/** There is a bucket for about this much of the cache. */
const BYTES_PER_BUCKET = 256;
/** Serving a record takes as long as this many more of its bytes. */
const RECORD_WORK_BYTES = 256;

/** A slab of hot records frees nothing, so one add could otherwise move most of the cache. */
const KEEPING_ROUNDS_MAX = 4;

interface Slab {
  /** The address of its first byte. */
  readonly address: number;
  readonly bytes: Uint8Array;
  readonly words: Int32Array;
  readonly numbers: Float64Array;
  used: number;
}

/** The cache of one state. It allocates nothing before its first record, or for any later one. */
export class RecordCache {
  /** A running total of the work that reads have done here, in bytes. */
  servedBytes = 0;
  readonly #slabBytes: number;
  readonly #bucketCount: number;
  #slabsMax: number;
  /** The address of each bucket's first entry. */
  #buckets = new Int32Array(1);
  #slabs: Slab[] = [];
  readonly #written: Slab[] = [];
  readonly #read: Slab[] = [];
  readonly #hot: Slab[] = [];

  constructor({ bytes, slabBytes }: StoreTuning['recordCache']) {
    assert(slabBytes <= 1 << OFFSET_BITS, 'an offset fits its address', { slabBytes });
    this.#slabBytes = aligned(slabBytes);
    this.#bucketCount = 2 ** Math.floor(Math.log2(Math.max(1, bytes / BYTES_PER_BUCKET)));
    const slabs = Math.floor((bytes - 4 * this.#bucketCount) / this.#slabBytes);
    this.#slabsMax = Math.min(slabs, SLABS_MAX);
  }

  /** What the cache takes, which is at most its configured size. */
  get memoryBytes(): number {
    const slabs = this.#slabs.length;
    return slabs === 0 ? 0 : slabs * this.#slabBytes + this.#buckets.byteLength;
  }

  /** This does not count as a read. */
  has(main: number, sub: number): boolean {
    return this.#find(main, sub) !== 0;
  }

  /**
   * Points the cursor at a record, until the cache next changes. False if it lacks the record.
   * A watch's scan counts as 0 reads, since it meets each record again as a previous value.
   */
  read(main: number, sub: number, cursor: ChangeCursor, reads: 0 | 1 = 1): boolean {
    const address = this.#find(main, sub);
    if (address === 0) return false;
    const { bytes, words } = this.#slabOf(address);
    const word = wordOf(address);
    const length = words[word + LENGTH] as number;
    if (words[word + READS_LEFT] !== 0) (words[word + READS_LEFT] as number) -= reads;
    this.servedBytes += length + RECORD_WORK_BYTES;
    const start = (address & OFFSET_MASK) + HEADER_BYTES;
    cursor.read(main, sub, bytes, start, start + length);
    return true;
  }

  /** Copies the body of a new put or delete, which is `bytes` up to `end`. */
  addWritten(main: number, sub: number, bytes: Uint8Array, end: number): void {
    assert(!this.has(main, sub), 'a position gets one record (S56)');
    this.#add(this.#written, main, sub, bytes, 0, end, HOT_READS);
  }

  /** Copies a record that the cursor has verified. */
  addRead(cursor: ChangeCursor, reads: 0 | 1 = 1): void {
    const { kind, main, sub, bytes, start, end, isBorrowed } = cursor;
    assert(!isBorrowed, 'only a record that was checked enters the cache');
    // A range delete stands for many positions.
    if (kind === 'deleteRange' || this.has(main, sub)) return;
    this.#add(this.#read, main, sub, bytes, start, end, HOT_READS - reads);
  }

  /** Erases a record, if it is there. */
  remove(main: number, sub: number): void {
    const address = this.#find(main, sub);
    if (address === 0) return;
    mark('cached record removed');
    this.#unlink(address);
    const { bytes, words, numbers } = this.#slabOf(address);
    const start = (address & OFFSET_MASK) + HEADER_BYTES;
    bytes.fill(0, start, start + (words[wordOf(address) + LENGTH] as number));
    numbers[wordOf(address) >> 1] = 0;
  }

  /** Erases all records, and takes no more. */
  close(): void {
    for (const { bytes, used } of this.#slabs) bytes.fill(0, 0, used);
    this.#slabsMax = this.#written.length = this.#read.length = this.#hot.length = 0;
    this.#slabs = [];
    this.#buckets = new Int32Array(1);
  }

  /** Whether these bytes are anywhere in the slabs, for a check of an erasure. */
  holds(text: Uint8Array): boolean {
    return this.#slabs.some(({ bytes }) => Buffer.from(bytes.buffer).includes(text));
  }

  #add(
    queue: Slab[],
    main: number,
    sub: number,
    body: Uint8Array,
    from: number,
    to: number,
    readsLeft: number,
  ): void {
    const size = HEADER_BYTES + aligned(to - from);
    if (this.#slabsMax <= 0) return;
    // A larger one could leave much of a slab empty.
    if (size > this.#slabBytes / 4) {
      mark('record too large for the cache');
      return;
    }
    let slab = queue.at(-1);
    if (slab === undefined || slab.used + size > this.#slabBytes) {
      slab = this.#emptySlab();
      queue.push(slab);
    }
    const word = slab.used >> 2;
    slab.numbers[word >> 1] = main;
    slab.words[word + SUB] = sub;
    slab.words[word + LENGTH] = to - from;
    slab.words[word + READS_LEFT] = readsLeft;
    copyRange(body, from, to, slab.bytes, slab.used + HEADER_BYTES);
    this.#append(slab, size);
  }

  #emptySlab(): Slab {
    if (this.#slabs.length < this.#slabsMax) return this.#newSlab();
    for (let round = 0; ; round++) {
      const other = this.#read.length >= this.#written.length ? this.#read : this.#written;
      const slab = (this.#hot.length > 2 * other.length ? this.#hot : other).shift() as Slab;
      this.#evict(slab, round < KEEPING_ROUNDS_MAX);
      if (slab.used === 0) return slab;
    }
  }

  #newSlab(): Slab {
    if (this.#slabs.length === 0) this.#buckets = new Int32Array(this.#bucketCount);
    const buffer = new ArrayBuffer(this.#slabBytes);
    const slab = {
      address: (this.#slabs.length + 1) << OFFSET_BITS,
      bytes: new Uint8Array(buffer),
      words: new Int32Array(buffer),
      numbers: new Float64Array(buffer),
      used: 0,
    };
    this.#slabs.push(slab);
    return slab;
  }

  /** Moves a slab's hot records to the hot queue, which takes the slab itself if it needs room. */
  #evict(slab: Slab, keepsHot: boolean): void {
    mark('slab of the cache reused');
    const { bytes, words, numbers, used } = slab;
    slab.used = 0;
    for (let at = 0, size: number; at < used; at += size) {
      size = HEADER_BYTES + aligned(words[(at >> 2) + LENGTH] as number);
      if (numbers[at >> 3] === 0) continue;
      this.#unlink(slab.address + at);
      if (!keepsHot || words[(at >> 2) + READS_LEFT] !== 0) continue;
      mark('hot record kept');
      words[(at >> 2) + READS_LEFT] = 1;
      let target = this.#hot.at(-1);
      if (target === undefined || target.used + size > this.#slabBytes) {
        this.#hot.push((target = slab));
      }
      if (target === slab) bytes.copyWithin(slab.used, at, at + size);
      else copyRange(bytes, at, at + size, target.bytes, target.used);
      this.#append(target, size);
    }
    bytes.fill(0, slab.used, used);
  }

  /** Enters the entry that was written after a slab's last one. */
  #append(slab: Slab, size: number): void {
    const word = slab.used >> 2;
    const bucket = this.#bucketAt(slab, word);
    slab.words[word + NEXT] = this.#buckets[bucket] as number;
    this.#buckets[bucket] = slab.address + slab.used;
    slab.used += size;
  }

  #unlink(address: number): void {
    const slab = this.#slabOf(address);
    const bucket = this.#bucketAt(slab, wordOf(address));
    let links: Int32Array = this.#buckets;
    let at = bucket;
    for (let each = links[at] as number; each !== address; each = links[at] as number) {
      links = this.#slabOf(each).words;
      at = wordOf(each) + NEXT;
    }
    links[at] = slab.words[wordOf(address) + NEXT] as number;
  }

  /** The address of a record's entry; 0 for none. */
  #find(main: number, sub: number): number {
    let address = this.#buckets[this.#bucketOf(main, sub)] as number;
    while (address !== 0) {
      const { words, numbers } = this.#slabOf(address);
      const word = wordOf(address);
      if (numbers[word >> 1] === main && words[word + SUB] === sub) break;
      address = words[word + NEXT] as number;
    }
    return address;
  }

  #bucketAt({ numbers, words }: Slab, word: number): number {
    return this.#bucketOf(numbers[word >> 1] as number, words[word + SUB] as number);
  }

  /** Consecutive revisions get neighbouring buckets. */
  #bucketOf(main: number, sub: number): number {
    return ((main | 0) + Math.imul(sub, 0x9e37_79b1)) & (this.#buckets.length - 1);
  }

  #slabOf(address: number): Slab {
    return this.#slabs[(address >> OFFSET_BITS) - 1] as Slab;
  }
}

function wordOf(address: number): number {
  return (address & OFFSET_MASK) >> 2;
}

function aligned(bytes: number): number {
  return (bytes + 7) & ~7;
}
