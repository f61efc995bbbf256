/**
 * Creates a new cluster's state from a snapshot of another. Keys and leases are kept; the cluster
 * ID, members and log position are new. The revision is above any that clients of the old cluster
 * can have seen, and everything below it is compacted. A surviving cache therefore has to relist,
 * and cannot mistake an old revision for a new one. If the old cluster ended with the snapshot, the
 * new one may instead continue at the same revision, with the history.
 */
import { assert } from '../../../base/assert';
import type { KvEngine } from '../../engine';
import { storeError } from '../../errors';
import type { Revision } from '../../kv';
import { LIFELONG_TTL_SECONDS, LOCK_TTL_SECONDS } from '../../limits';
import {
  beginJournal,
  decodeLease,
  initialConfiguration,
  initialMemberTable,
  isRestored,
  META_KEYS,
  NAMESPACE,
  putApplied,
  putClusterId,
  putFlushed,
  putLease,
  putMember,
  putMetaCounter,
  RecordWriter,
  SCHEMA_VERSION,
  TableSums,
  type AppliedRecord,
  type KeyIndex,
  type PeerAddress,
  type RecordSink,
} from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import type { AppliedPosition } from '../apply/batch-result';
import { BulkWriter } from './bulk-writer';
import { writeFirstIndex } from './first-index';
import { SnapshotCheck } from './snapshot-check';

/** The snapshot to restore, and how the new cluster begins. */
export interface StateRestoreOptions {
  /** Must be empty. */
  readonly engine: KvEngine;
  /** The snapshot's header. */
  readonly header: Uint8Array;
  readonly memberCount: number;
  /** Above the revision of the snapshot, or equal to it to keep the history. */
  readonly revision: Revision;
  readonly tuning?: StoreTuning | undefined;
}

/** The new cluster. It is needed only at the end, because its IDs may depend on the records. */
export interface RestoredCluster {
  readonly clusterId: string;
  readonly members: readonly PeerAddress[];
}

/** Writes the state that every member of the new cluster begins with. */
export class StateRestore {
  readonly #options: StateRestoreOptions;
  readonly #check: SnapshotCheck;
  readonly #writer: BulkWriter;
  /** Covers the leases and members, as far as they are written. */
  readonly #sums = new TableSums();
  readonly #summed: RecordSink = {
    put: (key, value) => {
      this.#sums.put(key, value);
      this.#writer.put(key, value);
    },
    delete: (key) => this.#writer.delete(key),
  };
  readonly #keepsHistory: boolean;

  constructor(options: StateRestoreOptions) {
    this.#options = options;
    this.#check = new SnapshotCheck(options.header, { buildsIndex: true, tuning: options.tuning });
    const { revision } = this.#check.header.applied;
    assert(options.revision >= revision, 'a restore never lowers the revision', { revision });
    this.#keepsHistory = options.revision === revision;
    this.#writer = new BulkWriter(options.engine, options.tuning);
  }

  /** Verifies a piece, and begins to write it. Pieces may be split anywhere. One at a time. */
  async write(piece: Uint8Array): Promise<void> {
    for (const { key, value } of this.#check.take(piece)) {
      if (key[0] === NAMESPACE.session) {
        throw storeError(
          'STORE_INVALID',
          'Cannot restore a snapshot with sessions: it is not a backup',
        );
      }
      if (!isRestored(key[0] as number)) continue;
      if (key[0] === NAMESPACE.lease) this.#putLease(key, value);
      else this.#writer.put(key, value);
      if (this.#writer.isDue) await this.#writer.startWrite();
    }
  }

  /** Only a sole member frees the locks of dead processes, so in a cluster they get a TTL. */
  #putLease(key: Uint8Array, value: Uint8Array): void {
    const lease = decodeLease('the snapshot', key, value);
    if (lease.ttlSeconds === LIFELONG_TTL_SECONDS && this.#options.memberCount > 1) {
      putLease(new RecordWriter(), this.#summed, {
        ...lease,
        ttlSeconds: LOCK_TTL_SECONDS,
        remainingSeconds: LOCK_TTL_SECONDS,
      });
    } else {
      this.#summed.put(key, value);
    }
  }

  /** Makes the state durable. Each member's log must start after the returned position. */
  async finish({ clusterId, members }: RestoredCluster): Promise<AppliedPosition> {
    this.#check.finish();
    const { memberCount, revision } = this.#options;
    assert(members.length === memberCount, 'the leases were written for these members');
    const { stateHash, compactRevision } = this.#check.header.applied;
    const writer = new RecordWriter();
    for (const each of initialMemberTable(members).members.values()) {
      putMember(writer, this.#summed, each);
    }
    const applied: AppliedRecord = {
      // Not 0, so that a member that joins later gets a snapshot and not only the log.
      index: 1,
      term: 1,
      revision,
      compactRevision: this.#keepsHistory ? compactRevision : revision,
      stateHash,
      tablesCrc: this.#sums.crc,
      link: 0,
      configuration: initialConfiguration(members),
    };
    // History that is not kept counts as compacted, and the first start removes it.
    const { compactDone } = this.#check.start;
    const baseRevision = this.#keepsHistory ? this.#check.start.baseRevision : revision;
    const keys = this.#check.index as KeyIndex;
    await writeFirstIndex(this.#writer, keys, { revision, compactDone }, this.#options.tuning);
    await this.#writer.finish((batch) => {
      putMetaCounter(writer, batch, META_KEYS.schema, SCHEMA_VERSION);
      putClusterId(writer, batch, clusterId);
      putMetaCounter(writer, batch, META_KEYS.compactDone, compactDone);
      putMetaCounter(writer, batch, META_KEYS.baseRevision, baseRevision);
      const begun = { ...applied, link: beginJournal(writer, batch, applied) };
      putApplied(writer, batch, begun);
      putFlushed(writer, batch, begun);
    });
    const { index, term, configuration } = applied;
    return { index, term, confState: configuration };
  }
}
