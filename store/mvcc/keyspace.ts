/**
 * The namespaces of the engine and their keys (docs/internals/keyspace.md): the one place that
 * knows the first byte. Numbers in keys are big-endian, so that byte order is numeric order.
 *
 *   00 name                                   meta
 *   01 u64(lastIndex)                         journal
 *   50 u64(leaseId)                           leases
 *   60 meta   61 name   62 name              authentication, its users and its roles
 *   70 u64(memberId)   71 u64(memberId)       members, and those that were removed
 *   78 u8(kind) u64(memberId)                 alarms
 *   80 u64(sessionId)                         client sessions
 *   88 u64(generation) u32(part)              the stored index
 *   90 u64(main) u32(sub)                     the changes of keys
 */
import { assert } from '../../base/assert';
import { utf8 } from '../../base/encoding/bytes';
import { hexIdFromBytes, writeHexId } from '../../base/encoding/hex-id';
import { isCounter } from '../../base/encoding/safe-integer';
import type { Revision } from '../kv';

/** First bytes of engine keys. */
export const NAMESPACE = {
  meta: 0x00,
  journal: 0x01,
  lease: 0x50,
  auth: 0x60,
  user: 0x61,
  role: 0x62,
  member: 0x70,
  removedMember: 0x71,
  alarm: 0x78,
  session: 0x80,
  index: 0x88,
  change: 0x90,
} as const;

/** A range of engine keys. The same shape as `EngineRange`, which is in a higher layer. */
export interface Bounds {
  readonly start: Uint8Array;
  readonly end: Uint8Array | undefined;
}

/** The length of a change's key. */
export const CHANGE_KEY_BYTES = 13;

const TWO_32 = 2 ** 32;

/** `00 name`. */
export function metaKey(name: string): Uint8Array {
  return prefixed(NAMESPACE.meta, utf8(name));
}

/** `01 u64(lastIndex)`. */
export function journalKey(lastIndex: number): Uint8Array {
  return counterKey(NAMESPACE.journal, lastIndex);
}

/** `90 u64(main) u32(sub)`. */
export function changeKey(main: number, sub: number): Uint8Array {
  return revisionKey(NAMESPACE.change, main, sub);
}

/** Writes a {@link changeKey} at `at`. */
export function writeChangeKey(target: Uint8Array, at: number, main: number, sub: number): void {
  target[at] = NAMESPACE.change;
  writeU64(target, at + 1, main);
  writeU32(target, at + 9, sub);
}

/** The changes with `from` <= main < `to`; without `to`, all later ones. */
export function changeBounds(from: number, to?: number): Bounds {
  const end = to === undefined ? after(NAMESPACE.change) : changeKey(to, 0);
  return { start: changeKey(from, 0), end };
}

/** `88 u64(generation) u32(part)`. */
export function indexPartKey(generation: number, part: number): Uint8Array {
  return revisionKey(NAMESPACE.index, generation, part);
}

/** The revision in the key of a change. */
export function revisionOfKey(engineKey: Uint8Array): { main: Revision; sub: number } {
  assert(engineKey.length === CHANGE_KEY_BYTES, 'a revision key has 13 bytes', {
    length: engineKey.length,
  });
  return { main: mainOfKey(engineKey, 0), sub: subOfKey(engineKey, 0) };
}

/** The revision in the key of a change, which begins at `at`. */
export function mainOfKey(bytes: Uint8Array, at: number): Revision {
  const main = readU32(bytes, at + 1) * TWO_32 + readU32(bytes, at + 5);
  assert(isCounter(main), 'a stored revision is a safe integer', { main });
  return main as Revision;
}

/** The sub in the key of a change, which begins at `at`. */
export function subOfKey(bytes: Uint8Array, at: number): number {
  return readU32(bytes, at + 9);
}

/** `50 u64(leaseId)`. */
export function leaseKey(leaseId: string): Uint8Array {
  return idKey(NAMESPACE.lease, leaseId);
}

/** The id in a lease's key. */
export function leaseIdOfKey(engineKey: Uint8Array): string {
  return hexIdFromBytes(engineKey, 1);
}

/** The name in `60 meta`, `61 name` or `62 name`. */
export function nameOfAuthKey(engineKey: Uint8Array): Uint8Array {
  return engineKey.subarray(1);
}

/** `70 u64(memberId)`. */
export function memberKey(memberId: string): Uint8Array {
  return idKey(NAMESPACE.member, memberId);
}

/** The id in the key of a member, present or removed. */
export function memberIdOfKey(engineKey: Uint8Array): string {
  return hexIdFromBytes(engineKey, 1);
}

/** `78 u8(kind) u64(memberId)`. */
export function alarmKey(number: number, memberId: string): Uint8Array {
  const key = Uint8Array.of(NAMESPACE.alarm, number, 0, 0, 0, 0, 0, 0, 0, 0);
  writeHexId(key, 2, memberId);
  return key;
}

/** The parts of an alarm's key. */
export function alarmOfKey(engineKey: Uint8Array): { number: number; memberId: string } {
  return { number: engineKey[1] ?? 0, memberId: hexIdFromBytes(engineKey, 2) };
}

/** `80 u64(sessionId)`. */
export function sessionKey(sessionId: number): Uint8Array {
  return counterKey(NAMESPACE.session, sessionId);
}

/** A whole namespace. */
export function namespaceBounds(namespace: number): Bounds {
  return { start: Uint8Array.of(namespace), end: after(namespace) };
}

/**
 * Allocated from Node's buffer pool, since every read needs one: a small typed array gets a backing
 * buffer only when native code accesses it, which costs as much as the lookup.
 */
function revisionKey(namespace: number, main: number, sub: number): Uint8Array {
  const key = Buffer.allocUnsafe(CHANGE_KEY_BYTES);
  key[0] = namespace;
  writeU64(key, 1, main);
  writeU32(key, 9, sub);
  return key;
}

function counterKey(namespace: number, counter: number): Uint8Array {
  const key = new Uint8Array(9);
  key[0] = namespace;
  writeU64(key, 1, counter);
  return key;
}

function idKey(namespace: number, id: string): Uint8Array {
  const key = new Uint8Array(9);
  key[0] = namespace;
  writeHexId(key, 1, id);
  return key;
}

function prefixed(namespace: number, rest: Uint8Array): Uint8Array {
  const key = new Uint8Array(1 + rest.length);
  key[0] = namespace;
  key.set(rest, 1);
  return key;
}

function after(namespace: number): Uint8Array {
  return Uint8Array.of(namespace + 1);
}

/** Writes byte by byte: creating a `DataView` for each key costs more than writing the key. */
function writeU32(bytes: Uint8Array, at: number, value: number): void {
  bytes[at] = value >>> 24;
  bytes[at + 1] = value >>> 16;
  bytes[at + 2] = value >>> 8;
  bytes[at + 3] = value;
}

function writeU64(bytes: Uint8Array, at: number, value: number): void {
  assert(isCounter(value), 'a stored counter is a safe integer', { value });
  writeU32(bytes, at, Math.floor(value / TWO_32));
  writeU32(bytes, at + 4, value % TWO_32);
}

function readU32(bytes: Uint8Array, at: number): number {
  const high = ((bytes[at] as number) << 8) | (bytes[at + 1] as number);
  const low = ((bytes[at + 2] as number) << 8) | (bytes[at + 3] as number);
  return high * 2 ** 16 + low;
}
