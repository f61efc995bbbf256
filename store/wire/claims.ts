/**
 * A claim asks all members to start no new turn on a key. It is a put under a compare that never
 * holds. So the log takes it to every member and checks the permission to write, while it makes no
 * revision, and means nothing to releases up to 0.6.0.
 */
import { equalBytes, utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import type { Txn } from '../kv';

/** A turn or a claim lapses after this time, since its client may be paused or gone. */
export const LAPSE_MS = 500;

const HELD = utf8('keelson: claim');
const RELEASED = utf8('keelson: end of claim');

/** Makes or renews a claim, or ends it. */
export function claimTxn(key: Uint8Array, isHeld: boolean): Txn {
  const value = isHeld ? HELD : RELEASED;
  return {
    compare: [{ range: { key }, target: 'version', operator: 'less', number: 0 }],
    success: [{ kind: 'put', key, value, leaseId: NO_ID, withPrevious: false }],
    failure: [],
  };
}

/** The claim that a failed transaction stands for, if any. */
export function claimOf({ success: [put] }: Txn): { key: Uint8Array; isHeld: boolean } | undefined {
  if (put?.kind !== 'put') return undefined;
  const isHeld = equalBytes(put.value, HELD);
  return isHeld || equalBytes(put.value, RELEASED) ? { key: put.key, isHeld } : undefined;
}
