/**
 * Records the service account tokens that a cluster on several machines has issued (K68). All its
 * machines hold the signing key, but one that was removed can no longer write to the store.
 *
 *   keelson/tokens/EXPIRY/SHA-256
 *   keelson/tokens/full/EXPIRY/SHA-256    written to a full store, and limited in number
 *
 * Until a machine has been removed, a token without a record gets one at its first use, because an
 * API server of 0.9.0 may have issued it.
 */
import { createHash } from 'node:crypto';
import type { TokenLedger } from './service-account-tokens';
import { translated } from '../storage';
import { EMPTY_BYTES, prefixRangeEnd, utf8 } from '../../base/encoding/bytes';
import { hasCode } from '../../base/error';
import type { Clock } from '../../base/ports/clock';
import {
  storeError,
  type Kv,
  type Membership,
  type OptimisticPutOptions,
  type Revision,
} from '../../store';

const WITHIN_QUOTA = 'keelson/tokens/';
const BEYOND_QUOTA = 'keelson/tokens/full/';
/** How long a record outlasts its token, in case a machine's clock is ahead. */
const KEPT_SECONDS = 24 * 60 * 60;
/** About 2 MB, or hourly tokens for 400 Pods. Only the requests in flight can exceed it. */
const BEYOND_QUOTA_MAX = 10_000;

type LedgerStore = Pick<Kv, 'get' | 'count' | 'optimisticPut' | 'txn'> &
  Pick<Membership, 'memberList'>;

/** A ledger in the store of keelson's replicas. */
export function storeLedger(
  store: LedgerStore,
  clock: Pick<Clock, 'wallMs'>,
  beyondQuotaMax = BEYOND_QUOTA_MAX,
): TokenLedger {
  const dropExpired = async (): Promise<void> => {
    const keptFrom = folderOf(Math.floor(clock.wallMs() / 1000) - KEPT_SECONDS);
    const success = [WITHIN_QUOTA, BEYOND_QUOTA].map((prefix) => {
      const range = { start: utf8(prefix), end: utf8(prefix + keptFrom) };
      return { kind: 'deleteRange', range, withPrevious: false } as const;
    });
    await store.txn({ compare: [], success, failure: [] });
  };
  const create = (key: string, options?: OptimisticPutOptions): Promise<unknown> =>
    store.optimisticPut(utf8(key), EMPTY_BYTES, 0 as Revision, options);
  const record = async (name: string): Promise<void> => {
    const [isRecorded] = await Promise.all([fits(create(WITHIN_QUOTA + name)), dropExpired()]);
    if (isRecorded) return;
    // The token's holder may have come to make room in the full store.
    const start = utf8(BEYOND_QUOTA);
    const { count } = await store.count({ start, end: prefixRangeEnd(start) });
    if (count >= beyondQuotaMax) throw noRoom(count);
    await create(BEYOND_QUOTA + name, { quotaExemption: 'upkeep' });
  };
  const admits = async (name: string): Promise<boolean> => {
    // The first reads need no quorum. After the others, the member knows of every removal.
    for (const serializable of [true, false]) {
      for (const prefix of [WITHIN_QUOTA, BEYOND_QUOTA]) {
        const { keyValue } = await store.get(utf8(prefix + name), { serializable });
        if (keyValue !== undefined) return true;
      }
    }
    if ((await store.memberList()).hasWithdrawals === true) return false;
    // Before a removal, a token is valid even if there is no room for its record.
    await fits(record(name));
    return true;
  };
  return {
    record: (token, expirySeconds) => translated(record(nameOf(token, expirySeconds))),
    admits: (token, expirySeconds) => translated(admits(nameOf(token, expirySeconds))),
  };
}

/** Resolves with false if the store is too full for the write. */
async function fits(write: Promise<unknown>): Promise<boolean> {
  try {
    await write;
    return true;
  } catch (error) {
    if (!hasCode(error, 'STORE_NO_SPACE')) throw error;
    return false;
  }
}

function noRoom(count: number): Error {
  return storeError(
    'STORE_NO_SPACE',
    `Cannot issue a token: the store is full (NOSPACE alarm), and already records ${count} ` +
      'tokens beyond its quota. Delete data, with a client certificate or an earlier token, or ' +
      'raise --quota-bytes. keelson du shows what fills the store',
  );
}

function nameOf(token: string, expirySeconds: number): string {
  return folderOf(expirySeconds) + createHash('sha256').update(token).digest('base64url');
}

function folderOf(seconds: number): string {
  return `${String(seconds).padStart(12, '0')}/`;
}
