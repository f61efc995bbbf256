/** The retained versions of one key of the store. */
import { assert } from '../../base/assert';
import { isStoreError, type KeyValue, type Revision } from '../../store';
import type { StoreClient } from '../../store/client';

/** A key of the store. A string is encoded as UTF-8. */
export interface KeyQuery {
  readonly key: string | Uint8Array;
}

/** One write or deletion of a key. */
export interface KeyVersion {
  readonly kind: 'put' | 'delete';
  readonly revision: number;
  /** Empty for a deletion. */
  readonly value: Buffer;
  /** 16 hex digits; all zeros for a deletion, and for a key without a lease. */
  readonly leaseId: string;
  /** Counts writes since the key's creation, from 1; 0 for a deletion. */
  readonly version: number;
}

/** What the store has of a key's past. */
export interface KeyHistory {
  /** Oldest first. The first may be older than `compactRevision`, if it was current then. */
  readonly items: readonly KeyVersion[];
  /** Versions that had ended before this revision are gone. 0 if the history is whole. */
  readonly compactRevision: number;
}

/** Reads up to the present. It starts again if a compaction overtakes it. */
export async function readKeyHistory(
  store: StoreClient,
  key: KeyQuery['key'],
): Promise<KeyHistory> {
  for (let compactRevision = 0; ;) {
    try {
      return {
        items: await versionsSince(store, key, compactRevision as Revision),
        compactRevision,
      };
    } catch (error) {
      if (!isStoreError(error) || error.code !== 'STORE_COMPACTED') throw error;
      const reported = Number(error.details['compactRevision']);
      assert(reported > compactRevision, 'a compaction says where it has cut the history');
      compactRevision = reported;
    }
  }
}

async function versionsSince(
  store: StoreClient,
  key: KeyQuery['key'],
  cut: Revision,
): Promise<KeyVersion[]> {
  const items: KeyVersion[] = [];
  const end = await store.currentRevision();
  if (cut > 0) {
    const { keyValue } = await store.get(key, { revision: cut });
    if (keyValue !== undefined && keyValue.modRevision < cut)
      items.push(versionOf('put', keyValue));
  }
  const startRevision = Math.max(cut, 1) as Revision;
  await using watch = store.watch({ key }, { startRevision, noPrevious: true });
  // Progress comes behind all earlier events, and so marks the end.
  const progress = watch.requestProgress();
  progress.catch(() => watch.close());
  for await (const batch of watch) {
    if (batch.kind === 'progress' && batch.revision >= end) return items;
    if (batch.kind === 'progress') continue;
    for (const { kind, keyValue } of batch.events) items.push(versionOf(kind, keyValue));
  }
  await progress;
  throw new Error('history: the cluster was stopped');
}

function versionOf(kind: KeyVersion['kind'], keyValue: KeyValue<Buffer>): KeyVersion {
  const { modRevision: revision, value, leaseId, version } = keyValue;
  return { kind, revision, value, leaseId, version };
}
