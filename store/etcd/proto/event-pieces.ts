/**
 * Encodes watch events with one copy of each value, and with none of a large one. protobufjs would
 * move a value again for each message around it.
 */
import { assert } from '../../../base/assert';
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import { hexIdToBytes, NO_ID } from '../../../base/encoding/hex-id';
import { varintLength } from '../../../base/encoding/varint';
import type { Given } from '../../../base/protobuf';
import type { Event, KeyValue } from './generated/etcd';
import { fieldBytes, leaseBytes, PAIR_TAG, writeField, writeLease } from './record-pair';

type Pair = Given<KeyValue> | undefined;

/** The first bytes of the fields that lead from a `WatchResponse` to a pair. */
const TAG = { events: 0x5a, type: 0x08, kv: 0x12, prevKv: 0x1a } as const;

/**
 * The bytes of a `WatchResponse` that has only these events. A value of more than `copiedBytesMax`
 * is a piece of its own.
 */
export function eventPieces(
  events: readonly Given<Event>[],
  copiedBytesMax: number,
): readonly Uint8Array[] {
  const sharedBytes = (pair: Pair): number => {
    const length = pair?.value?.length ?? 0;
    return length > copiedBytesMax ? length : 0;
  };
  let size = 0;
  for (const event of events) {
    size += fieldBytes(eventBytes(event)) - sharedBytes(event.kv) - sharedBytes(event.prevKv);
  }
  const writer = new EventWriter(size, copiedBytesMax);
  for (const event of events) writer.add(event);
  return writer.finish();
}

class EventWriter {
  readonly #bytes: Uint8Array;
  readonly #copiedBytesMax: number;
  readonly #pieces: Uint8Array[] = [];
  /** What has been written since the last piece. */
  #start = 0;
  #end = 0;

  constructor(size: number, copiedBytesMax: number) {
    this.#bytes = new Uint8Array(size);
    this.#copiedBytesMax = copiedBytesMax;
  }

  add(event: Given<Event>): void {
    this.#head(TAG.events, eventBytes(event));
    this.#number(TAG.type, event.type);
    this.#pair(TAG.kv, event.kv);
    this.#pair(TAG.prevKv, event.prevKv);
  }

  finish(): readonly Uint8Array[] {
    assert(this.#end === this.#bytes.length, 'events fill the size that was computed for them');
    if (this.#start === 0) return [this.#bytes];
    if (this.#end > this.#start) this.#pieces.push(this.#bytes.subarray(this.#start));
    return this.#pieces;
  }

  #pair(tag: number, pair: Pair): void {
    if (pair === undefined) return;
    const { key = EMPTY_BYTES, value = EMPTY_BYTES, leaseId = NO_ID } = pair;
    this.#head(tag, pairBytes(pair));
    this.#number(PAIR_TAG.key, key.length);
    this.#copy(key);
    this.#number(PAIR_TAG.create, pair.createRevision);
    this.#number(PAIR_TAG.mod, pair.modRevision);
    this.#number(PAIR_TAG.version, pair.version);
    this.#number(PAIR_TAG.value, value.length);
    if (value.length > this.#copiedBytesMax) {
      this.#pieces.push(this.#bytes.subarray(this.#start, this.#end), value);
      this.#start = this.#end;
    } else this.#copy(value);
    if (leaseId !== NO_ID) this.#end = writeLease(hexIdToBytes(leaseId), 0, this.#bytes, this.#end);
  }

  /** Protobuf leaves out a zero, and empty bytes with their length. */
  #number(tag: number, value = 0): void {
    if (value !== 0) this.#head(tag, value);
  }

  #head(tag: number, value: number): void {
    this.#end = writeField(this.#bytes, this.#end, tag, value);
  }

  #copy(bytes: Uint8Array): void {
    this.#bytes.set(bytes, this.#end);
    this.#end += bytes.length;
  }
}

function eventBytes({ type, kv, prevKv }: Given<Event>): number {
  const kvBytes = kv === undefined ? 0 : fieldBytes(pairBytes(kv));
  return numberBytes(type) + kvBytes + (prevKv === undefined ? 0 : fieldBytes(pairBytes(prevKv)));
}

function pairBytes(pair: Given<KeyValue>): number {
  const { key = EMPTY_BYTES, value = EMPTY_BYTES, leaseId = NO_ID } = pair;
  const heads = numberBytes(key.length) + numberBytes(value.length);
  const revisions = numberBytes(pair.createRevision) + numberBytes(pair.modRevision);
  const lease = leaseId === NO_ID ? 0 : leaseBytes(hexIdToBytes(leaseId), 0);
  return heads + key.length + value.length + revisions + numberBytes(pair.version) + lease;
}

function numberBytes(value = 0): number {
  return value === 0 ? 0 : 1 + varintLength(value);
}
