/** What an index must answer, kept in plain lists, and the records from which it is replayed. */
import { bytesId, EMPTY_BYTES } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { isInRange } from '../../key-range';
import type { KeyRange, KeyValue, Revision } from '../../kv';
import type { ChangePosition, StoredChange, StoredPut } from '../change-record';
import { RecordWriter } from '../checked-record';
import { decodeIndexPart, encodeIndexParts, type IndexItems } from './index-record';
import type { IndexImage } from './key-index';

/** One version of a key. */
export interface ModelVersion {
  readonly put: StoredPut;
  /** With the record of its delete, if that goes with it. */
  bytes: number;
  end: ChangePosition | undefined;
  /** The record that goes with it. */
  delete: StoredChange | undefined;
}

/** An arbitrary size of a change's record. */
export function bytesOf(change: StoredChange): number {
  return change.kind === 'put' ? 30 + change.keyValue.value.length : 17;
}

/** All versions that were not removed. */
export class IndexModel {
  revision = 1;
  /** In the order of revisions. */
  records: StoredChange[] = [];
  /** In the order in which they ended. */
  readonly ended: ModelVersion[] = [];
  readonly live = new Map<string, ModelVersion>();
  #sub = 0;

  /** Starts the next revision. */
  begin(): void {
    this.revision += 1;
    this.#sub = 0;
  }

  put(key: Uint8Array, value: Uint8Array, leaseId: string, isLast: boolean): StoredPut {
    const position = this.#next();
    const old = this.live.get(bytesId(key));
    const keyValue: KeyValue = {
      key,
      value,
      createRevision: old?.put.keyValue.createRevision ?? position.main,
      modRevision: position.main,
      version: (old?.put.keyValue.version ?? 0) + 1,
      leaseId,
    };
    const put = { kind: 'put', ...position, isLast, keyValue } as const;
    if (old !== undefined) this.#end(old, position);
    this.live.set(bytesId(key), { put, bytes: bytesOf(put), end: undefined, delete: undefined });
    this.records.push(put);
    return put;
  }

  delete(version: ModelVersion, isLast: boolean): StoredChange {
    const position = this.#next();
    this.#end(version, position);
    return this.#addDelete({ kind: 'delete', ...position, isLast, key: version.put.keyValue.key });
  }

  /** `versions` are the live ones of the range and the lease, in key order. */
  deleteRange(versions: readonly ModelVersion[], range: KeyRange, leaseId = NO_ID): StoredChange {
    const first = { main: this.revision as Revision, sub: this.#sub, isLast: true };
    for (const version of versions) this.#end(version, this.#next());
    return this.#addDelete({
      kind: 'deleteRange',
      ...first,
      range,
      leaseId,
      count: versions.length,
    });
  }

  /** Removes the oldest versions, and returns the positions of their records. */
  remove(count: number): ChangePosition[] {
    const gone = this.ended
      .splice(0, count)
      .flatMap((each) => [each.put, each.delete ?? []].flat());
    this.records = this.records.filter((each) => !gone.includes(each));
    return gone.map((each) => {
      return {
        main: each.main,
        sub: each.sub + (each.kind === 'deleteRange' ? each.count - 1 : 0),
      };
    });
  }

  /** The versions of a range at a revision, in key order. */
  at(range: KeyRange, revision: number): ModelVersion[] {
    return [...this.ended, ...this.live.values()]
      .filter(({ put, end }) => put.main <= revision && revision < (end?.main ?? Infinity))
      .filter(({ put }) => isInRange(put.keyValue.key, range))
      .sort(byKey);
  }

  #next(): ChangePosition {
    return { main: this.revision as Revision, sub: this.#sub++ };
  }

  #end(version: ModelVersion, position: ChangePosition): void {
    version.end = position;
    this.live.delete(bytesId(version.put.keyValue.key));
    this.ended.push(version);
  }

  #addDelete(change: StoredChange): StoredChange {
    const last = this.ended.at(-1) as ModelVersion;
    last.bytes += bytesOf(change);
    last.delete = change;
    this.records.push(change);
    return change;
  }
}

/** Compares the keys of two versions. */
export function byKey(a: ModelVersion, b: ModelVersion): number {
  return Buffer.compare(a.put.keyValue.key, b.put.keyValue.key);
}

/** A put of a key's first version, as the only change of its revision. */
export function firstPut(key: Uint8Array, revision: number, leaseId = NO_ID): KeyValue {
  const main = revision as Revision;
  return { key, value: EMPTY_BYTES, createRevision: main, modRevision: main, version: 1, leaseId };
}

/** An image after its way through the records of a stored index. */
export function throughRecords(image: IndexImage, partBytes: number): IndexImage {
  const items: IndexItems = { pages: [], chunks: [], leaseIds: [] };
  for (const { key, value } of encodeIndexParts(new RecordWriter(), image, 1, partBytes)) {
    decodeIndexPart('memory', key, value, items);
  }
  return { ...image, ...items, history: { ...image.history, chunks: items.chunks } };
}
