/**
 * The records of keys in layouts 1 to 4, which releases up to 0.9.0 wrote. Their other records are
 * as in today's layout.
 *
 *   10 key                                   varint create · mod · modSub · version · lease · value
 *   11 u64(main) key                         the same, with the checksum of `10 key`
 *   20 u64(main) u32(sub)                    u8 type · [sub 0: varint changeCount] · bytes key ·
 *                                            varint create · version · lease · varint prevMain · …
 *   30 esc(key) 00 01 u64(~main) u32(~sub)   varint supMain · supSub · create · version · lease ·
 *                                            value
 *   51 u64(leaseId) key                      empty
 */
import { concatBytes, viewOf } from '../../base/encoding/bytes';
import { readU64 } from '../../base/encoding/safe-integer';
import type { EngineEntry } from '../engine';
import type { KeyValue, Revision } from '../kv';
import { decodeBody } from '../mvcc';

/** The first bytes of the engine keys that today's layout lacks. */
export const OLD_NAMESPACE = {
  current: 0x10,
  /** Keys that were put into the range of an unfinished sweep. */
  shadow: 0x11,
  revisionLog: 0x20,
  history: 0x30,
  sweep: 0x40,
  leaseKey: 0x51,
} as const;

/** One version of a key. */
export interface OldVersion {
  readonly keyValue: KeyValue;
  /** Which change of its revision wrote it. */
  readonly sub: number;
}

/** A change in the revision log, which has no values. */
export interface LoggedChange {
  readonly main: Revision;
  readonly sub: number;
  readonly isDelete: boolean;
  /** The number of changes in the revision. Only its first change has it. */
  readonly changeCount: number;
  readonly key: Uint8Array;
  readonly hasPrevious: boolean;
}

const REVISION_BYTES = 12;
const SHADOW_PREFIX_BYTES = 9;

/** The `10 key` that `11 u64(main) key` stands for. */
export function currentKeyOfShadow(engineKey: Uint8Array): Uint8Array {
  return concatBytes(Uint8Array.of(OLD_NAMESPACE.current), engineKey.subarray(SHADOW_PREFIX_BYTES));
}

/** Checks and reads the newest version of a key. */
export function decodeCurrent(location: string, { key, value }: EngineEntry): OldVersion {
  return decodeBody(location, key, value, (body) => {
    const createRevision = body.next() as Revision;
    const modRevision = body.next() as Revision;
    const sub = body.next();
    const version = body.next();
    const leaseId = body.optionalId();
    const pair = { key: key.subarray(1), value: body.rest() };
    return { keyValue: { ...pair, createRevision, modRevision, version, leaseId }, sub };
  });
}

/** Checks and reads a version that the revision `endedAt` has replaced or deleted. */
export function decodeHistory(
  location: string,
  { key, value }: EngineEntry,
): OldVersion & { readonly endedAt: number } {
  return decodeBody(location, key, value, (body) => {
    const revision = viewOf(Uint8Array.from(key.subarray(-REVISION_BYTES), (byte) => ~byte));
    const modRevision = readU64(revision, 0) as Revision;
    const endedAt = body.next();
    body.next();
    const createRevision = body.next() as Revision;
    const version = body.next();
    const leaseId = body.optionalId();
    const pair = { key: unescape(key.subarray(1, -REVISION_BYTES - 2)), value: body.rest() };
    const keyValue = { ...pair, createRevision, modRevision, version, leaseId };
    return { keyValue, sub: revision.getUint32(8), endedAt };
  });
}

/** Checks and reads a record of the revision log. */
export function decodeLogged(location: string, entry: EngineEntry): LoggedChange {
  return decodeBody(location, entry.key, entry.value, (body) => {
    const view = viewOf(entry.key);
    const main = readU64(view, 1) as Revision;
    const sub = view.getUint32(9);
    const isDelete = body.u8() === 1;
    const changeCount = sub === 0 ? body.next() : 0;
    const key = body.raw(body.next());
    body.next();
    body.next();
    body.optionalId();
    return { main, sub, isDelete, changeCount, key, hasPrevious: body.next() !== 0 };
  });
}

/** Turns each `00 FF` into `00`. */
function unescape(escaped: Uint8Array): Uint8Array {
  return escaped.includes(0) ? escaped.filter((_, at) => escaped[at - 1] !== 0) : escaped;
}
