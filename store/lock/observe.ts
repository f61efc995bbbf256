/** Reads and follows the oldest entry of a queue: the lock's holder, or the election's leader. */
import { asRange } from '../key-range';
import type { KeyValue, Revision } from '../kv';
import { awaitChange, eventsAfter, queueRange, type QueueStore } from './queue';

/** The order of a queue. */
export const OLDEST_FIRST = { sortBy: 'createRevision', order: 'ascending' } as const;

/** The oldest entry at `revision`; undefined if the queue is empty. */
export interface FirstEntry {
  readonly revision: Revision;
  readonly first: KeyValue | undefined;
}

/** Reads the oldest entry. */
export async function firstEntry(
  store: QueueStore,
  name: Uint8Array,
  options: { readonly signal?: AbortSignal } = {},
): Promise<FirstEntry> {
  const read = { ...options, limit: 1, selection: OLDEST_FIRST };
  const { revision, keyValues } = await store.list(queueRange(name), read);
  return { revision, first: keyValues[0] };
}

/** Yields the oldest entry, each of its new values, and then its successor. A state may repeat. */
export async function* observeFirst(
  store: QueueStore,
  name: Uint8Array,
  signal: AbortSignal,
): AsyncGenerator<FirstEntry, void> {
  while (!signal.aborted) {
    const { revision, first } = await firstEntry(store, name, { signal });
    yield { revision, first };
    if (first === undefined) {
      await awaitChange(store, queueRange(name), revision, { noDeletes: true, signal });
      continue;
    }
    for await (const event of eventsAfter(store, asRange(first), revision, { signal })) {
      if (event.kind === 'delete') break;
      yield { revision: event.keyValue.modRevision, first: event.keyValue };
    }
  }
}
