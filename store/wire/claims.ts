/**
 * How a member tells the others of a claim. The log entry puts the keys under a compare that never
 * holds. So it checks the permission to write, and makes no revision.
 */
import { bytesId, equalBytes, utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { Compare, Operation, Txn } from '../kv';
import type { ClaimedKeys } from './messages';

/** A turn lapses after this time, and so does a claim without a renewal: its owner may be gone. */
export const LAPSE_MS = 500;
/** The interval of a claim's renewals. */
export const RENEWAL_MS = 0.4 * LAPSE_MS;
/** A function that waits for a call behind it would otherwise double its claim without end. */
export const HOLD_MS_MAX = 60_000;

const HELD = utf8('keelson: claim');
const SHARED = utf8('keelson: shared claim');
const RELEASED = utf8('keelson: end of claim');

/** Claims that only read a key may have it at the same time. */
export type Mode = 'read' | 'update';
/** By the `bytesId` of each key, which unlike its bytes does not keep a whole frame in memory. */
export type KeyModes = ReadonlyMap<string, Mode>;

/** Removes duplicates. A key that is in both lists is updated. */
export function modesOf({ keys, readKeys = [] }: ClaimedKeys): KeyModes {
  const modes = new Map<string, Mode>(keys.map((key) => [bytesId(key), 'update']));
  for (const id of readKeys.map(bytesId)) if (!modes.has(id)) modes.set(id, 'read');
  return modes;
}

/** Makes or renews a claim on some keys, or ends it. */
export interface ClaimEntry extends ClaimedKeys {
  readonly isHeld: boolean;
  /** The log index of the claim's first entry, which itself has 0. The lower rank goes first. */
  readonly rank: number;
}

/** Encodes an entry, which has at least one key. */
export function claimTxn({ keys, readKeys = [], isHeld, rank }: ClaimEntry): Txn {
  const range = { key: (keys[0] ?? readKeys[0]) as Uint8Array };
  const compare: Compare[] = [
    { range, target: 'version', operator: 'less', number: 0 },
    { range, target: 'version', operator: 'less', number: rank },
  ];
  const success = [
    ...keys.map((key) => putOf(key, isHeld ? HELD : RELEASED)),
    ...readKeys.map((key) => putOf(key, isHeld ? SHARED : RELEASED)),
  ];
  return { compare, success, failure: [] };
}

function putOf(key: Uint8Array, value: Uint8Array): Operation {
  return { kind: 'put', key, value, leaseId: NO_ID, withPrevious: false };
}

/** The entry that a failed transaction stands for, if any. */
export function claimOf({ compare: [, ranking], success }: Txn): ClaimEntry | undefined {
  const [first] = success;
  if (first?.kind !== 'put') return undefined;
  const isHeld = equalBytes(first.value, HELD) || equalBytes(first.value, SHARED);
  if (!isHeld && !equalBytes(first.value, RELEASED)) return undefined;
  const keys: Uint8Array[] = [];
  const readKeys: Uint8Array[] = [];
  for (const each of success) {
    if (each.kind === 'put') (equalBytes(each.value, SHARED) ? readKeys : keys).push(each.key);
  }
  // A stored entry of 0.7.0 has no rank. It counts as a claim's first, and lapses.
  const rank = ranking?.target === 'version' ? ranking.number : 0;
  return { keys, readKeys, isHeld, rank };
}
