/** Restores a snapshot of keelson, or another store's, into the state of a new cluster. */
import { storeError } from '../../errors';
import { isRestored, KeyIndex, NAMESPACE } from '../../mvcc';
import type { AppliedPosition } from '../apply/batch-result';
import type { ForeignSnapshot } from './foreign-snapshot';
import { RestoreWriter, type RestoredCluster, type RestoreTarget } from './restore-writer';
import { SnapshotCheck } from './snapshot-check';

/** The snapshot to restore, and how the new cluster begins. */
export interface StateRestoreOptions extends RestoreTarget {
  /** The snapshot's header. */
  readonly header: Uint8Array;
}

/** Restores a stream of today's format. */
export class StateRestore {
  readonly #check: SnapshotCheck;
  readonly #writer: RestoreWriter;

  constructor(options: StateRestoreOptions) {
    this.#check = new SnapshotCheck(options.header, { buildsIndex: true, tuning: options.tuning });
    this.#writer = new RestoreWriter(options);
  }

  /** Verifies a piece, and begins to write it. Pieces may be split anywhere. One at a time. */
  async write(piece: Uint8Array): Promise<void> {
    this.#check.look(piece, (record) => {
      const { namespace } = record;
      if (namespace === NAMESPACE.session) {
        throw storeError(
          'STORE_INVALID',
          'Cannot restore a snapshot with sessions: it is not a backup',
        );
      }
      if (isRestored(namespace)) this.#writer.put(record);
    });
    if (this.#writer.isDue) await this.#writer.startWrite();
  }

  /** Makes the state durable. Each member's log must start after the returned position. */
  async finish(cluster: RestoredCluster): Promise<AppliedPosition> {
    this.#check.finish();
    const { header, start, index } = this.#check;
    return this.#writer.finish(cluster, { ...header.applied, start, index: index as KeyIndex });
  }
}

/** Writes all records of `snapshot`. `onBytes` gets their size so far, now and then. */
export async function restoreForeign(
  snapshot: ForeignSnapshot,
  target: RestoreTarget,
  onBytes?: (bytes: number) => void,
): Promise<Pick<StateRestore, 'finish'>> {
  const writer = new RestoreWriter(target);
  const index = new KeyIndex(target.tuning?.index);
  let bytes = 0;
  onBytes?.(bytes);
  for (const record of snapshot.records(index)) {
    bytes += record.key.length + record.value.length;
    writer.put(record);
    if (!writer.isDue) continue;
    await writer.startWrite();
    onBytes?.(bytes);
  }
  const { revision, compactRevision, start } = snapshot;
  const saved = { revision, compactRevision, start, index };
  return { finish: (cluster) => writer.finish(cluster, saved) };
}
