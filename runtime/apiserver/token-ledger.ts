/**
 * Records the service account tokens that a cluster on several machines has issued (K68). All its
 * machines hold the signing key, but one that was removed can no longer write to the store.
 *
 *   keelson/tokens/EXPIRY/SHA-256
 *
 * Until a machine has been removed, a token without a record gets one at its first use, because an
 * API server of 0.9.0 may have issued it.
 */
import { createHash } from 'node:crypto';
import type { TokenLedger } from '../../apiserver/auth';
import { translated } from '../../apiserver/storage';
import { EMPTY_BYTES, utf8 } from '../../base/encoding/bytes';
import { hasCode } from '../../base/error';
import type { Clock } from '../../base/ports/clock';
import type { Kv, Revision } from '../../store';
import type { Membership } from '../../store/membership';

const PREFIX = 'keelson/tokens/';
/** How long a record outlasts its token, in case a machine's clock is ahead. */
const KEPT_SECONDS = 24 * 60 * 60;

/** A ledger in the store of keelson's replicas. */
export function storeLedger(
  store: Pick<Kv, 'get' | 'optimisticPut' | 'txn'> & Pick<Membership, 'memberList'>,
  clock: Pick<Clock, 'wallMs'>,
): TokenLedger {
  const record = async (token: string, expirySeconds: number): Promise<void> => {
    const keptFrom = Math.floor(clock.wallMs() / 1000) - KEPT_SECONDS;
    const range = { start: utf8(PREFIX), end: utf8(folderOf(keptFrom)) };
    const success = [{ kind: 'deleteRange', range, withPrevious: false }] as const;
    // The token's holder may have come to make room in a full store.
    const options = { quotaExemption: 'upkeep' } as const;
    await Promise.all([
      store.optimisticPut(keyOf(token, expirySeconds), EMPTY_BYTES, 0 as Revision, options),
      store.txn({ compare: [], success, failure: [] }),
    ]);
  };
  const admits = async (token: string, expirySeconds: number): Promise<boolean> => {
    const key = keyOf(token, expirySeconds);
    // The first read needs no quorum. After the second, the member knows of every removal.
    for (const serializable of [true, false]) {
      if ((await store.get(key, { serializable })).keyValue !== undefined) return true;
    }
    if ((await store.memberList()).hasWithdrawals === true) return false;
    await record(token, expirySeconds).catch((error: unknown) => {
      // A member of 0.9.0 exempts no new key.
      if (!hasCode(error, 'STORE_NO_SPACE')) throw error;
    });
    return true;
  };
  return {
    record: (token, expirySeconds) => translated(record(token, expirySeconds)),
    admits: (token, expirySeconds) => translated(admits(token, expirySeconds)),
  };
}

function keyOf(token: string, expirySeconds: number): Uint8Array {
  return utf8(folderOf(expirySeconds) + createHash('sha256').update(token).digest('base64url'));
}

function folderOf(seconds: number): string {
  return `${PREFIX}${String(seconds).padStart(12, '0')}/`;
}
