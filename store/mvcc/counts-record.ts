/**
 * The count index as it was at one revision, so that a start need not count the keys again (S76).
 * Snapshots do not have this record. Releases up to 0.8.0 ignore it, and leave it as it is.
 *
 *   key    00 counts
 *   body   varint revision · varint blocks · each: bytes start · varint count + 1 (0: unknown)
 *
 * `bytes` is a varint length and then the bytes.
 */
import { bytesId } from '../../base/encoding/bytes';
import type { StoreTuning } from '../tuning';
import { decodeBody, type RecordSink, type RecordWriter } from './checked-record';
import { keyOfCurrent, NAMESPACE } from './keyspace';
import { META_KEYS } from './meta';

/** The keys from `start`, a `bytesId`, up to the start of the next block. */
export interface BlockCount {
  readonly start: string;
  readonly count: number | undefined;
}

/** The blocks are in key order, and the first starts below every key. */
export interface CountsRecord {
  readonly revision: number;
  readonly blocks: readonly BlockCount[];
}

type BlockSizes = StoreTuning['countBlocks'];

/** About what a block takes beside its first key. */
const BLOCK_OVERHEAD_BYTES = 4;

/** Writes `counts`. Neighbours are joined as far as the record's size requires. */
export function putCounts(
  writer: RecordWriter,
  sink: RecordSink,
  { revision, blocks }: CountsRecord,
  { storedBytes }: BlockSizes,
): void {
  const bytes = blocks.reduce((sum, { start }) => sum + start.length + BLOCK_OVERHEAD_BYTES, 0);
  const joined = Math.ceil(bytes / storedBytes);
  writer.key(NAMESPACE.meta).raw(META_KEYS.counts.subarray(1)).body();
  writer.varint(revision).varint(Math.ceil(blocks.length / joined));
  for (let at = 0; at < blocks.length; at += joined) {
    const count = sumOfCounts(blocks.slice(at, at + joined));
    writer.lengthAndRaw(Buffer.from((blocks[at] as BlockCount).start, 'latin1'));
    writer.varint(count === undefined ? 0 : count + 1);
  }
  writer.putInto(sink);
}

/** Checks and reads `counts`. */
export function decodeCounts(location: string, value: Uint8Array): CountsRecord {
  return decodeBody(location, META_KEYS.counts, value, (body) => {
    const revision = body.next();
    const blocks = Array.from({ length: body.next() }, () => {
      const start = bytesId(body.raw(body.next()));
      const stored = body.next();
      return { start, count: stored === 0 ? undefined : stored - 1 };
    });
    return { revision, blocks };
  });
}

/** Undefined if one of the counts is. */
export function sumOfCounts(blocks: readonly BlockCount[]): number | undefined {
  let sum = 0;
  for (const { count } of blocks) {
    if (count === undefined) return undefined;
    sum += count;
  }
  return sum;
}

/** Counts the keys of a state while it is received or restored. */
export class CountsBuilder {
  readonly #sizes: BlockSizes;
  #last = { start: '', count: 0 };
  readonly #blocks = [this.#last];

  constructor(sizes: BlockSizes) {
    this.#sizes = sizes;
  }

  /** Takes the engine keys of all namespaces, in their order. */
  add(engineKey: Uint8Array): void {
    if (engineKey[0] !== NAMESPACE.current) return;
    if (this.#last.count >= this.#sizes.newKeys) {
      this.#last = { start: bytesId(keyOfCurrent(engineKey)), count: 0 };
      this.#blocks.push(this.#last);
    }
    this.#last.count += 1;
  }

  /** Writes `counts`, unless the keys are too few to be worth it. */
  put(writer: RecordWriter, sink: RecordSink, revision: number): void {
    const blocks = this.#blocks;
    if (blocks.length > 1) putCounts(writer, sink, { revision, blocks }, this.#sizes);
  }
}
