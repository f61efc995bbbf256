/**
 * How a member tells the others of a claim. The log entry puts the keys under a compare that never
 * holds. So it checks the permission to write and makes no revision, and every release can replay
 * it, which a new command would prevent. Release 0.7.0 takes it for a claim on its first key.
 */
import { equalBytes, utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { Compare, Txn } from '../kv';

/** A turn lapses after this time, and so does a claim without a renewal: its owner may be gone. */
export const LAPSE_MS = 500;
/** The interval of a claim's renewals. */
export const RENEWAL_MS = 0.4 * LAPSE_MS;
/** A function that waits for a call behind it would otherwise double its claim without end. */
export const HOLD_MS_MAX = 60_000;

const HELD = utf8('keelson: claim');
const RELEASED = utf8('keelson: end of claim');

/** Makes or renews a claim on some keys, or ends it. */
export interface ClaimEntry {
  readonly keys: readonly Uint8Array[];
  readonly isHeld: boolean;
  /**
   * The log index of the claim's first entry, which itself has 0. The lower rank goes first.
   * Undefined if a client has written the entry, as in release 0.7.0.
   */
  readonly rank?: number | undefined;
}

/** Encodes an entry, which has at least one key. */
export function claimTxn({ keys, isHeld, rank }: ClaimEntry): Txn {
  const value = isHeld ? HELD : RELEASED;
  const range = { key: keys[0] as Uint8Array };
  const compare: Compare[] = [{ range, target: 'version', operator: 'less', number: 0 }];
  if (rank !== undefined)
    compare.push({ range, target: 'version', operator: 'less', number: rank });
  return {
    compare,
    success: keys.map((key) => ({ kind: 'put', key, value, leaseId: NO_ID, withPrevious: false })),
    failure: [],
  };
}

/** The entry that a failed transaction stands for, if any. */
export function claimOf({ compare: [, ranking], success }: Txn): ClaimEntry | undefined {
  const [first] = success;
  if (first?.kind !== 'put') return undefined;
  const isHeld = equalBytes(first.value, HELD);
  if (!isHeld && !equalBytes(first.value, RELEASED)) return undefined;
  const keys = success.flatMap((each) => (each.kind === 'put' ? [each.key] : []));
  return { keys, isHeld, rank: ranking?.target === 'version' ? ranking.number : undefined };
}
