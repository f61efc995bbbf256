/**
 * Creates a new cluster's state from a snapshot of another. Keys and leases are kept; the cluster
 * ID, members and log position are new. The revision is above any that clients of the old cluster
 * can have seen, and everything below it is compacted. A surviving cache therefore has to relist,
 * and cannot mistake an old revision for a new one.
 */
import { assert } from '../../../base/assert';
import type { KvEngine } from '../../engine';
import { storeError } from '../../errors';
import type { Revision } from '../../kv';
import {
  beginJournal,
  initialConfiguration,
  initialMemberTable,
  isRestored,
  META_KEYS,
  putApplied,
  putClusterId,
  putFlushed,
  putMember,
  putMetaCounter,
  RecordWriter,
  SCHEMA_VERSION,
  type AppliedRecord,
  type NewMember,
} from '../../mvcc';
import type { AppliedPosition } from '../apply/apply-outcome';
import { BulkWriter } from './bulk-writer';
import { SnapshotCheck } from './snapshot-check';

/** The snapshot to restore, and the identity of the new cluster. */
export interface StateRestoreOptions {
  /** Must be empty. */
  readonly engine: KvEngine;
  /** The snapshot's header. */
  readonly header: Uint8Array;
  /** The new cluster's ID. */
  readonly clusterId: string;
  readonly members: readonly NewMember[];
  /** Above the revision of the snapshot. */
  readonly revision: Revision;
}

/** Writes the state that every member of the new cluster begins with. */
export class StateRestore {
  readonly #options: StateRestoreOptions;
  readonly #check: SnapshotCheck;
  readonly #writer: BulkWriter;

  constructor(options: StateRestoreOptions) {
    this.#options = options;
    this.#check = new SnapshotCheck(options.header);
    const { revision } = this.#check.header.applied;
    assert(options.revision > revision, 'a restore moves the revision forward', { revision });
    if (this.#check.header.schema !== SCHEMA_VERSION) {
      const found = `layout ${this.#check.header.schema}`;
      throw storeError(
        'STORE_INVALID',
        `Cannot restore a snapshot of ${found}: it is not a backup`,
      );
    }
    this.#writer = new BulkWriter(options.engine);
  }

  /** Writes the next piece. Pieces may be split anywhere. One call at a time. */
  async write(piece: Uint8Array): Promise<void> {
    for (const { key, value } of this.#check.take(piece)) {
      if (!isRestored(key[0] as number)) continue;
      if (this.#writer.put(key, value)) await this.#writer.write();
    }
  }

  /** Makes the state durable. Each member's log must start after the returned position. */
  async finish(): Promise<AppliedPosition> {
    this.#check.finish();
    const { clusterId, members, revision } = this.#options;
    const applied: AppliedRecord = {
      // Not 0, so that a member that joins later gets a snapshot and not only the log.
      index: 1,
      term: 1,
      revision,
      compactRevision: revision,
      stateHash: this.#check.header.applied.stateHash,
      fold: 0,
      link: 0,
      configuration: initialConfiguration(members),
    };
    await this.#writer.finish((batch) => {
      const writer = new RecordWriter();
      putMetaCounter(writer, batch, META_KEYS.schema, SCHEMA_VERSION);
      putClusterId(writer, batch, clusterId);
      putMetaCounter(writer, batch, META_KEYS.baseRevision, revision);
      putMetaCounter(writer, batch, META_KEYS.compactDone, revision);
      const begun = { ...applied, link: beginJournal(writer, batch, applied) };
      putApplied(writer, batch, begun);
      putFlushed(writer, batch, begun);
      for (const each of initialMemberTable(members).members.values()) {
        putMember(writer, batch, each);
      }
    });
    const { index, term, configuration } = applied;
    return { index, term, confState: configuration };
  }
}
