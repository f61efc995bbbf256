/**
 * The queue of a Web Lock. A request is the key `/web-locks/NAME/MODE/LEASE`, whose value is its
 * client's id. An exclusive request waits for the older keys under `NAME/`, and a shared one for
 * those under `NAME/exclusive/`. So both wait as in `queue.ts`, and neither overtakes the other.
 */
import { assert } from '../../base/assert';
import { utf8 } from '../../base/encoding/bytes';
import type { Compare, KeyRange, KeyValue, Txn } from '../kv';
import { entryKey, put, queueRange, type QueueEntry, type QueueStore } from './queue';

/** Any number of shared locks of one name can be held at once, or one exclusive lock. */
export type WebLockMode = 'exclusive' | 'shared';

/** A lock that is held or requested. */
export interface WebLockInfo {
  readonly name: string;
  readonly mode: WebLockMode;
  /** Identifies the client that made the request. */
  readonly clientId: string;
}

/** The locks of all clients at one revision, in the order of their requests. */
export interface WebLockSnapshot {
  readonly held: WebLockInfo[];
  readonly pending: WebLockInfo[];
}

/** A request that is about to join its queue. */
interface WebLockRequest extends WebLockInfo {
  readonly leaseId: string;
  readonly ifAvailable: boolean;
}

const ROOT = '/web-locks';
const KEY = new RegExp(`^${ROOT}/([^/]*)/(exclusive|shared)/[0-9a-f]+$`);

/** The keys of all Web Locks. */
export const WEB_LOCKS_RANGE: KeyRange = queueRange(utf8(ROOT));

/** The name of the queue whose older entries a request waits for. */
export function blockersOf(name: string, mode: WebLockMode): Uint8Array {
  return utf8(mode === 'shared' ? `${pathOf(name)}/exclusive` : pathOf(name));
}

/**
 * Adds the request, and tells whether it is known to hold the lock. With `ifAvailable` it adds none
 * that would wait, since others would take that for a holder. It may be repeated.
 */
export async function enqueueWebLock(
  store: QueueStore,
  request: WebLockRequest,
): Promise<{ readonly entry: QueueEntry; readonly isGranted: boolean } | undefined> {
  const { name, mode, clientId, leaseId, ifAvailable } = request;
  const key = entryKey(utf8(`${pathOf(name)}/${mode}`), leaseId);
  const add = [put(key, utf8(clientId), leaseId)];
  const txn: Txn = {
    compare: [isAbsent(queueRange(blockersOf(name, mode)))],
    success: add,
    failure: ifAvailable ? [] : add,
  };
  const { succeeded, revision, results } = await store.txn({
    compare: [isAbsent({ key })],
    success: [{ kind: 'txn', txn }],
    failure: [],
  });
  if (!succeeded) {
    // An earlier attempt has added it. If it is gone again, the caller's wait finds that out.
    const createRevision = (await store.get(key)).keyValue?.createRevision ?? revision;
    return { entry: { key, createRevision, leaseId }, isGranted: false };
  }
  assert(results[0]?.kind === 'txn', 'a transaction has its result');
  const isGranted = results[0].result.succeeded;
  if (ifAvailable && !isGranted) return undefined;
  return { entry: { key, createRevision: revision, leaseId }, isGranted };
}

/** Divides the keys of {@link WEB_LOCKS_RANGE} into holders and waiters. */
export function snapshotOf(keyValues: readonly KeyValue[]): WebLockSnapshot {
  const snapshot: WebLockSnapshot = { held: [], pending: [] };
  /** Whether all requests so far were shared, for each name that has any. */
  const isShared = new Map<string, boolean>();
  for (const { key, value } of keyValues.toSorted((a, b) => a.createRevision - b.createRevision)) {
    const [, escaped, found] = KEY.exec(Buffer.from(key).toString()) ?? [];
    if (escaped === undefined) continue;
    const name = nameOf(escaped);
    const mode = found as WebLockMode;
    const staysShared = mode === 'shared' && isShared.get(name) !== false;
    const list = staysShared || !isShared.has(name) ? snapshot.held : snapshot.pending;
    list.push({ name, mode, clientId: Buffer.from(value).toString() });
    isShared.set(name, staysShared);
  }
  return snapshot;
}

function isAbsent(range: Compare['range']): Compare {
  return { range, operator: 'equal', target: 'createRevision', number: 0 };
}

/** A lock's key prefix. Escapes slashes, which would enter another queue, and lone surrogates. */
function pathOf(name: string): string {
  const escape = (unit: string): string => `%${unit.charCodeAt(0).toString(16).padStart(4, '0')}`;
  return `${ROOT}/${name.replace(/[%/\p{Surrogate}]/gu, escape)}`;
}

function nameOf(escaped: string): string {
  return escaped.replace(/%([0-9a-f]{4})/g, (_, hex: string) =>
    String.fromCharCode(Number.parseInt(hex, 16)),
  );
}
