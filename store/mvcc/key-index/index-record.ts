/**
 * The stored index (S76): one meta record, and parts that it counts. The parts hold the index's
 * arrays as they are in memory, so a machine of the other byte order finds a wrong hash.
 *
 *   key    00 index
 *   body   varint generation · varint parts · varint bytes · varint revision ·
 *          varint compactDone · 16 bytes hash · varint largestBytes · varint first · varint end ·
 *          varint removedBytes · varint chunkEntries
 *
 *   key    88 ‖ u64(generation) ‖ u32(part)
 *   body   items, each one of: 00 · bytes prefix · bytes suffixes · bytes entries    (a page)
 *                              01 · bytes chunk                            (of the history queue)
 *                              02 · lease                                  (of the next slot)
 */
import type { Hash128 } from '../../../base/encoding/hash128';
import { decodeBody, type BodyReader, type RecordSink, type RecordWriter } from '../checked-record';
import { NAMESPACE } from '../keyspace';
import { META_KEYS } from '../meta';
import type { HistoryImage } from './history-queue';
import type { IndexImage } from './key-index';
import type { PageImage } from './key-page';

/** The meta record `index`. */
export interface IndexRecord {
  readonly generation: number;
  readonly parts: number;
  /** The size of the parts. */
  readonly bytes: number;
  /** The index has the changes up to this revision. */
  readonly revision: number;
  /** As it was stored then. */
  readonly compactDone: number;
  readonly hash: Hash128;
  readonly largestBytes: number;
  readonly history: Omit<HistoryImage, 'chunks'>;
}

/** What the parts hold. */
export interface IndexItems {
  readonly pages: PageImage[];
  readonly chunks: Uint8Array[];
  readonly leaseIds: string[];
}

const ITEMS = { page: 0, chunk: 1, lease: 2 } as const;

/** Writes `index`. */
export function putIndexRecord(writer: RecordWriter, sink: RecordSink, record: IndexRecord): void {
  writer.key(NAMESPACE.meta).raw(META_KEYS.index.subarray(1)).body();
  writer.varint(record.generation).varint(record.parts).varint(record.bytes);
  writer.varint(record.revision).varint(record.compactDone);
  for (const lane of record.hash) writer.u32(lane >>> 0);
  const { first, end, removedBytes, chunkEntries } = record.history;
  writer.varint(record.largestBytes).varint(first).varint(end).varint(removedBytes);
  writer.varint(chunkEntries).putInto(sink);
}

/** Checks and reads `index`. */
export function decodeIndexRecord(location: string, value: Uint8Array): IndexRecord {
  return decodeBody(location, META_KEYS.index, value, (body) => ({
    generation: body.next(),
    parts: body.next(),
    bytes: body.next(),
    revision: body.next(),
    compactDone: body.next(),
    hash: Int32Array.from({ length: 4 }, () => body.u32()),
    largestBytes: body.next(),
    history: {
      first: body.next(),
      end: body.next(),
      removedBytes: body.next(),
      chunkEntries: body.next(),
    },
  }));
}

/**
 * Encodes an image in parts of about `partBytes`, one at a time, and releases each page that it has
 * copied. The writer must be its own.
 */
export function* encodeIndexParts(
  writer: RecordWriter,
  { pages, history, leaseIds }: IndexImage,
  generation: number,
  partBytes: number,
): Generator<{ readonly key: Uint8Array; readonly value: Uint8Array }> {
  let part = 0;
  const begin = (): void => {
    writer.key(NAMESPACE.index).u64(generation).u32(part++).body().reserve(partBytes);
  };
  function* add<Item>(
    items: readonly Item[],
    write: (item: Item) => void,
  ): Generator<ReturnType<RecordWriter['finish']>> {
    for (const item of items) {
      write(item);
      if (writer.bodySoFar().length < partBytes) continue;
      yield writer.finish();
      begin();
    }
  }
  begin();
  yield* add(pages, ({ prefix, suffixes, entries, release }) => {
    writer.u8(ITEMS.page).lengthAndRaw(prefix).lengthAndRaw(suffixes).lengthAndRaw(entries);
    release?.();
  });
  yield* add(history.chunks, (chunk) => writer.u8(ITEMS.chunk).lengthAndRaw(chunk));
  yield* add(leaseIds, (leaseId) => writer.reserve().u8(ITEMS.lease).optionalId(leaseId));
  yield writer.finish();
}

/** Checks a part, and adds copies of its items to `items`. */
export function decodeIndexPart(
  location: string,
  engineKey: Uint8Array,
  engineValue: Uint8Array,
  items: IndexItems,
): void {
  decodeBody(location, engineKey, engineValue, (body) => {
    while (body.offset < body.bytes.length) readItem(body, items);
  });
}

function readItem(body: BodyReader, { pages, chunks, leaseIds }: IndexItems): void {
  const bytes = (): Uint8Array => new Uint8Array(body.raw(body.next()));
  const kind = body.u8();
  if (kind === ITEMS.page) pages.push({ prefix: bytes(), suffixes: bytes(), entries: bytes() });
  else if (kind === ITEMS.chunk) chunks.push(bytes());
  else if (kind === ITEMS.lease) leaseIds.push(body.optionalId());
  else throw new RangeError('Unknown item of the index');
}
