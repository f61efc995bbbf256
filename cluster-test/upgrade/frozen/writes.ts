/** What a release writes before its directory is frozen. */

/** How the release's run ended. */
export type Ending = 'stopped' | 'killed' | 'killed-in-delete';

/** Writes to a store through one of its interfaces. */
export interface Writer {
  /** Resolves with the revision. */
  put(key: string | Buffer, value: string | Buffer, leaseId?: string): Promise<number>;
  /** Puts all keys in one transaction. */
  putAll(keys: readonly string[], value: string): Promise<void>;
  deletePrefix(prefix: string): Promise<void>;
  grant(ttlSeconds: number): Promise<string>;
  revoke(leaseId: string): Promise<void>;
  compact(revision: number): Promise<void>;
}

/** The keys of the large delete. */
export const BULK_PREFIX = '/bulk/';

/** The last write that was acknowledged before a kill. */
export const LAST_KEY = '/last';

/** A lease of `openStore` runs out while the store is closed, so these last a century. */
export const TTL_SECONDS = 100 * 365 * 24 * 3600;

/** A delete of more than 2,000 keys is stored as one range delete. */
const BULK_TRANSACTIONS = 20;
const TRANSACTION_KEYS = 125;

/** Enough for a flush, and for the release of the WAL's first segment. */
const FILLER_MEGABYTES = 40;

/**
 * Whether the WAL has lost its start, so that a member must read its state and cannot replay the
 * log instead. After `killed`, it is the reverse: the log has what the state lacks.
 */
export function needsState(ending: Ending): boolean {
  return ending !== 'killed';
}

/** Writes keys of every shape, compacted and live history, and leases. */
export async function fill(writer: Writer, ending: Ending): Promise<void> {
  await writer.put('/changed', 'first');
  const fillers = needsState(ending) ? FILLER_MEGABYTES : 1;
  for (let i = 0; i < fillers; i++) await writer.put('/compacted', 'x'.repeat(1_000_000));
  await writer.deletePrefix('/compacted');
  await writer.compact(await writer.put('/changed', 'second'));

  await writer.put('/changed', 'third');
  await writer.put('/empty', '');
  await writer.put('/grüße', 'grüß dich');
  await writer.put(Buffer.of(0x2f, 0, 0xff, 0, 1), Buffer.of(0, 0xff, 0xa5));
  await writer.put('/large', 'large value '.repeat(20_000));
  await writer.putAll(['/group/a', '/group/b', '/group/c'], 'together');
  await writer.deletePrefix('/group/');
  await writer.put('/group/b', 'again');

  const kept = await writer.grant(TTL_SECONDS);
  const revoked = await writer.grant(TTL_SECONDS + 1);
  await writer.grant(TTL_SECONDS + 2);
  await writer.put('/leased/kept', 'value', kept);
  await writer.put('/leased/moved', 'value', revoked);
  await writer.put('/leased/moved', 'value', kept);
  await writer.put('/leased/revoked', 'value', revoked);
  await writer.revoke(revoked);
}

/** Writes so little that only the WAL has it when a kill follows at once. */
export async function writeLast(writer: Writer): Promise<void> {
  await writer.put('/changed', 'fourth');
  await writer.deletePrefix('/empty');
  await writer.put(LAST_KEY, 'acknowledged');
}

/** Writes the keys of the large delete. */
export async function fillBulk(writer: Writer): Promise<void> {
  for (let group = 0; group < BULK_TRANSACTIONS; group++) {
    const keys = Array.from({ length: TRANSACTION_KEYS }, (_, i) => `${BULK_PREFIX}${group}/${i}`);
    await writer.putAll(keys, 'bulk');
  }
}
