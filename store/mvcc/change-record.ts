/**
 * The changes of keys, one record each, in the order of revisions. A record is never rewritten.
 *
 *   key          90 ‖ u64(main) ‖ u32(sub)
 *   body         u8 kind (plus 80 in the last record of a revision), and then
 *   put          bytes key · varint create · varint version · lease · value
 *   delete       key
 *   deleteRange  varint count · lease · bytes start · end (empty: none)
 *
 * `bytes` is a varint length and then the bytes. A range delete has the key of its last sub, so a
 * scan from any of its subs finds it.
 */
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import type { KeyRange, KeyValue, Revision } from '../kv';
import type { RecordWriter } from './checked-record';
import { NAMESPACE } from './keyspace';

/** The place of a change: its revision, and its number within that. */
export interface ChangePosition {
  readonly main: Revision;
  readonly sub: number;
}

interface ChangeBase extends ChangePosition {
  /** No change of the revision follows. */
  readonly isLast: boolean;
}

/** A new version of a key. */
export interface StoredPut extends ChangeBase {
  readonly kind: 'put';
  readonly keyValue: KeyValue;
}

/** The delete of one key. */
export interface StoredDelete extends ChangeBase {
  readonly kind: 'delete';
  readonly key: Uint8Array;
}

/** The deletes of `count` keys, which take the subs from `sub` on in key order (S9). */
export interface StoredRangeDelete extends ChangeBase {
  readonly kind: 'deleteRange';
  readonly range: KeyRange;
  /** If there is one, the keys of this lease are deleted, and `range` has all keys. */
  readonly leaseId: string;
  readonly count: number;
}

/** What one record holds. */
export type StoredChange = StoredPut | StoredDelete | StoredRangeDelete;

/** The first byte of a body is one of these, plus {@link LAST} in a revision's last record. */
export const KINDS = { put: 0, delete: 1, deleteRange: 2 } as const;
export const LAST = 0x80;

/** How many subs a change takes. */
export function subsOf(
  change: { kind: 'put' | 'delete' } | Pick<StoredRangeDelete, 'kind' | 'count'>,
): number {
  return change.kind === 'deleteRange' ? change.count : 1;
}

/** The record as views on the writer's slab. */
export function encodeChange(
  writer: RecordWriter,
  change: StoredChange,
): { readonly key: Uint8Array; readonly value: Uint8Array } {
  const lastSub = change.sub + subsOf(change) - 1;
  writer.key(NAMESPACE.change).u64(change.main).u32(lastSub).body();
  writer.u8(KINDS[change.kind] | (change.isLast ? LAST : 0));
  if (change.kind === 'put') {
    const { key, createRevision, version, leaseId, value } = change.keyValue;
    writer.lengthAndRaw(key).varint(createRevision).varint(version);
    writer.optionalId(leaseId).raw(value);
  } else if (change.kind === 'delete') {
    writer.raw(change.key);
  } else {
    const { start, end = EMPTY_BYTES } = change.range;
    writer.varint(change.count).optionalId(change.leaseId).lengthAndRaw(start).raw(end);
  }
  return writer.finish();
}
