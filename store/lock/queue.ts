/**
 * The queue of a lock or an election (S47). Each client has the key `NAME/LEASE`, attached to its
 * lease, and the oldest key holds the lock. A waiter watches only its predecessor, so a release
 * wakes one client. `etcdctl lock` and `etcdctl elect` use the same layout.
 *
 * Every function may be repeated after an unknown outcome.
 */
import { childSignal } from '../../base/async/child-signal';
import {
  concatBytes,
  EMPTY_BYTES,
  equalBytes,
  prefixRangeEnd,
  utf8,
} from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { hasCode } from '../../base/error';
import type { Logger } from '../../base/ports/logger';
import { asRange } from '../key-range';
import type {
  Compare,
  KeyRange,
  Operation,
  Revision,
  TxnKv,
  WatchBatch,
  WatchEvent,
  WatchOptions,
} from '../kv';

export interface QueueStore extends Pick<TxnKv, 'get' | 'list' | 'txn'> {
  watch(range: KeyRange, options: WatchOptions): AsyncIterable<WatchBatch>;
}

/** Where a waiter reports a key that holds it up. */
export type QueueLogger = Pick<Logger, 'warn'>;

/** A client's key. */
export interface QueueEntry {
  readonly key: Uint8Array;
  readonly createRevision: Revision;
  readonly leaseId: string;
}

/** The keys of the holder and of all waiters. */
export function queueRange(name: Uint8Array): KeyRange {
  const start = concatBytes(name, utf8('/'));
  return { start, end: prefixRangeEnd(start) };
}

/** The key of a lease's entry. */
export function entryKey(name: Uint8Array, leaseId: string): Uint8Array {
  return concatBytes(name, utf8(`/${leaseId.replace(/^0+/, '')}`));
}

/** The lease that a key names, if it is the key of an entry. */
export function leaseIdOf(key: Uint8Array): string {
  const text = Buffer.from(key).toString();
  return text.slice(text.lastIndexOf('/') + 1).padStart(16, '0');
}

/** Whether a key is named after its lease, as an entry is. */
export function namesLease({ key, leaseId }: Pick<QueueEntry, 'key' | 'leaseId'>): boolean {
  if (leaseId === NO_ID) return false;
  // The etcd3 package writes the lease's ID in decimal.
  const decimal = `/${BigInt(`0x${leaseId}`)}`;
  return leaseIdOf(key) === leaseId || Buffer.from(key).toString().endsWith(decimal);
}

/** Warns if `blocker` is no client's entry, and so may never leave the queue `name`. */
export function warnOfDataKey(
  logger: QueueLogger | undefined,
  name: Uint8Array,
  blocker: Pick<QueueEntry, 'key' | 'leaseId'>,
): void {
  if (namesLease(blocker)) return;
  const key = Buffer.from(blocker.key).toString();
  logger?.warn(
    'a data key below the name of a lock counts as its holder. Give the lock a name of its own',
    { lock: Buffer.from(name).toString(), key },
  );
}

/** A comparison that holds as long as the entry exists. */
export function fenceOf({ key, createRevision: number }: QueueEntry): Compare {
  return { range: { key }, operator: 'equal', target: 'createRevision', number };
}

/** Adds the lease's entry. If it has one already, that keeps its position and takes the value. */
export async function enqueue(
  store: QueueStore,
  wanted: { readonly name: Uint8Array; readonly leaseId: string; readonly value?: Uint8Array },
): Promise<QueueEntry> {
  const { name, leaseId, value = EMPTY_BYTES } = wanted;
  const key = entryKey(name, leaseId);
  const { succeeded, revision, results } = await store.txn({
    compare: [{ range: { key }, operator: 'equal', target: 'createRevision', number: 0 }],
    success: [put(key, value, leaseId)],
    failure: [
      {
        kind: 'range',
        range: { key },
        revision: 0 as Revision,
        limit: 1,
        keysOnly: false,
        countOnly: false,
      },
    ],
  });
  if (succeeded) return { key, createRevision: revision, leaseId };
  const [found] = results;
  const present = found?.kind === 'range' ? found.keyValues[0] : undefined;
  const entry = { key, createRevision: present?.createRevision ?? revision, leaseId };
  if (present !== undefined && !equalBytes(present.value, value)) {
    await setValue(store, entry, value);
  }
  return entry;
}

/** Removes the entry if it still exists, and resolves with the store's revision. */
export async function dequeue(store: QueueStore, entry: QueueEntry): Promise<Revision> {
  const { revision } = await store.txn({
    compare: [fenceOf(entry)],
    success: [{ kind: 'deleteRange', range: { key: entry.key }, withPrevious: false }],
    failure: [],
  });
  return revision;
}

/** Changes the entry's value. Resolves with undefined if the entry no longer exists. */
export async function setValue(
  store: QueueStore,
  entry: QueueEntry,
  value: Uint8Array,
): Promise<Revision | undefined> {
  const { succeeded, revision } = await store.txn({
    compare: [fenceOf(entry)],
    success: [put(entry.key, value, entry.leaseId)],
    failure: [],
  });
  return succeeded ? revision : undefined;
}

/** Whether the entry still exists. */
export async function isQueued(store: QueueStore, entry: QueueEntry): Promise<boolean> {
  const { keyValue } = await store.get(entry.key);
  return keyValue?.createRevision === entry.createRevision;
}

/**
 * Resolves when no older entry is left. The entry itself may have expired meanwhile, so it holds
 * the lock only if {@link isQueued} is true afterwards.
 */
export async function awaitTurn(
  store: QueueStore,
  name: Uint8Array,
  entry: QueueEntry,
  signal: AbortSignal,
  logger?: QueueLogger,
): Promise<void> {
  const selection = {
    sortBy: 'createRevision',
    order: 'descending',
    maxCreateRevision: (entry.createRevision - 1) as Revision,
  } as const;
  for (;;) {
    const { revision, keyValues } = await store.list(queueRange(name), {
      limit: 1,
      selection,
      signal,
    });
    const [predecessor] = keyValues;
    if (predecessor === undefined) return;
    warnOfDataKey(logger, name, predecessor);
    await awaitChange(store, asRange(predecessor), revision, { noPuts: true, signal });
    signal.throwIfAborted();
  }
}

/** Resolves when the entry no longer exists. */
export async function awaitRemoval(
  store: QueueStore,
  entry: QueueEntry,
  signal: AbortSignal,
): Promise<void> {
  for (;;) {
    const { revision, keyValue } = await store.get(entry.key, { signal });
    if (keyValue?.createRevision !== entry.createRevision) return;
    await awaitChange(store, asRange(entry), revision, { noPuts: true, signal });
    signal.throwIfAborted();
  }
}

/** Resolves at the first event after `revision`, or when {@link eventsAfter} ends. */
export async function awaitChange(...watched: Parameters<typeof eventsAfter>): Promise<void> {
  const events = eventsAfter(...watched);
  await events.next();
  await events.return();
}

/**
 * The events after `revision`. Ends at an abort, and when history was compacted while the watch
 * was disconnected: the caller reads the current state again.
 */
export async function* eventsAfter(
  store: QueueStore,
  range: KeyRange,
  revision: Revision,
  options: WatchOptions & { readonly signal: AbortSignal },
): AsyncGenerator<WatchEvent, void> {
  // A local watch leaves its listener on the signal, and the caller's may outlive many watches.
  const { signal, end } = childSignal(options.signal);
  const startRevision = (revision + 1) as Revision;
  try {
    for await (const batch of store.watch(range, { ...options, startRevision, signal })) {
      if (batch.kind === 'events') yield* batch.events;
    }
  } catch (error) {
    if (!hasCode(error, 'STORE_COMPACTED')) throw error;
  } finally {
    end();
  }
}

/** The write of an entry. */
export function put(key: Uint8Array, value: Uint8Array, leaseId: string): Operation {
  return { kind: 'put', key, value, leaseId, withPrevious: false };
}
