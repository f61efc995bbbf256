/**
 * Creates a new cluster's state from a snapshot of another. Keys and leases are kept; the cluster
 * ID, members and log position are new. The revision is above any that clients of the old cluster
 * can have seen, and everything below it is compacted. A surviving cache therefore has to relist,
 * and cannot mistake an old revision for a new one. If the old cluster ended with the snapshot, the
 * new one may instead continue at the same revision, with the history.
 */
import { assert } from '../../../base/assert';
import { addHash128 } from '../../../base/encoding/hash128';
import type { EngineEntry, KvEngine } from '../../engine';
import type { Revision } from '../../kv';
import { LIFELONG_TTL_SECONDS, LOCK_TTL_SECONDS } from '../../limits';
import {
  beginJournal,
  decodeLease,
  emptyRoleRecord,
  initialConfiguration,
  initialMemberTable,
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
  type HistoryStart,
  type KeyIndex,
  type PeerAddress,
  type RecordSink,
} from '../../mvcc';
import type { StoreTuning } from '../../tuning';
import type { AppliedPosition } from '../apply/batch-result';
import { BulkWriter } from './bulk-writer';
import { writeFirstIndex } from './first-index';

/** Where to restore, and how the new cluster begins. */
export interface RestoreTarget {
  /** Must be empty. */
  readonly engine: KvEngine;
  readonly memberCount: number;
  /** Whether `openStore` will run the members. */
  readonly isEmbedded?: boolean | undefined;
  /** Above the revision of the snapshot, or equal to it to keep the history. */
  readonly revision: Revision;
  /** The entry after which the log begins, for a member that has had one before. */
  readonly position?: Pick<AppliedRecord, 'index' | 'term'> | undefined;
  readonly tuning?: StoreTuning | undefined;
}

/** The new cluster. It is needed only at the end, because its IDs may depend on the records. */
export interface RestoredCluster {
  readonly clusterId: string;
  readonly members: readonly PeerAddress[];
  /** A role to add, without permissions. Its name has `clusterId`, so the snapshot lacks it. */
  readonly addedRole?: string | undefined;
}

/** The state that the records are from. */
export interface SavedState {
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly start: HistoryStart;
  /** The index of all its changes. */
  readonly index: KeyIndex;
}

/** Writes the state that every member of the new cluster begins with. One call at a time. */
export class RestoreWriter {
  readonly #options: RestoreTarget;
  readonly #writer: BulkWriter;
  /** Covers the tables, as far as they are written. */
  readonly #sums = new TableSums();
  readonly #summed: RecordSink = {
    put: (key, value) => {
      this.#sums.put(key, value);
      this.#writer.put(key, value);
    },
    delete: (key) => this.#writer.delete(key),
  };

  constructor(options: RestoreTarget) {
    this.#options = options;
    this.#writer = new BulkWriter(options.engine, options.tuning);
  }

  /** Whether {@link startWrite} is due. */
  get isDue(): boolean {
    return this.#writer.isDue;
  }

  /** Adds a change, lease, user or role. */
  put({ key, value }: EngineEntry): void {
    if (key[0] === NAMESPACE.change) this.#writer.put(key, value);
    else if (key[0] === NAMESPACE.lease) this.#putLease(key, value);
    else this.#summed.put(key, value);
  }

  /** Waits only for the batch before. */
  startWrite(): Promise<void> {
    return this.#writer.startWrite();
  }

  /** Only a sole `openStore` frees the locks of dead processes, so elsewhere they get a TTL. */
  #putLease(key: Uint8Array, value: Uint8Array): void {
    const lease = decodeLease('the snapshot', key, value);
    const { memberCount, isEmbedded = false } = this.#options;
    if (lease.ttlSeconds === LIFELONG_TTL_SECONDS && (memberCount > 1 || !isEmbedded)) {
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
  async finish(
    { clusterId, members, addedRole }: RestoredCluster,
    saved: SavedState,
  ): Promise<AppliedPosition> {
    const { memberCount, revision } = this.#options;
    assert(members.length === memberCount, 'the leases were written for these members');
    assert(revision >= saved.revision, 'a restore never lowers the revision', { revision });
    const keepsHistory = revision === saved.revision;
    if (addedRole !== undefined) {
      assert(addedRole.includes(clusterId), 'no record is summed twice', { addedRole });
      const { engineKey, engineValue } = emptyRoleRecord(addedRole);
      this.#summed.put(engineKey, engineValue);
    }
    const stateHash = saved.index.hash.slice();
    addHash128(stateHash, this.#sums.hash);
    const writer = new RecordWriter();
    for (const each of initialMemberTable(members).members.values()) {
      putMember(writer, this.#summed, each);
    }
    const applied: AppliedRecord = {
      // Not 0, so that a member that joins later gets a snapshot and not only the log.
      index: 1,
      term: 1,
      ...this.#options.position,
      revision,
      compactRevision: keepsHistory ? saved.compactRevision : revision,
      stateHash,
      tablesCrc: this.#sums.crc,
      link: 0,
      configuration: initialConfiguration(members),
    };
    // History that is not kept counts as compacted, and the first start removes it.
    const { compactDone } = saved.start;
    const baseRevision = keepsHistory ? saved.start.baseRevision : revision;
    await writeFirstIndex(
      this.#writer,
      saved.index,
      { revision, compactDone },
      this.#options.tuning,
    );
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
