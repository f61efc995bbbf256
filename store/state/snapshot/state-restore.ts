/**
 * Creates a new cluster's state from a snapshot of another. Keys and leases are kept; the cluster
 * ID, members and log position are new. The revision is above any that clients of the old cluster
 * can have seen, and everything below it is compacted. A surviving cache therefore has to relist,
 * and cannot mistake an old revision for a new one. If the old cluster ended with the snapshot, the
 * new one may instead continue at the same revision, with the history.
 */
import { assert } from '../../../base/assert';
import { equalBytes } from '../../../base/encoding/bytes';
import type { KvEngine } from '../../engine';
import { storeError } from '../../errors';
import type { Revision } from '../../kv';
import { LIFELONG_TTL_SECONDS, LOCK_TTL_SECONDS, STORE_LIMITS } from '../../limits';
import {
  beginJournal,
  CountsBuilder,
  decodeLease,
  initialConfiguration,
  initialMemberTable,
  isRestored,
  LATEST_SCHEMA_VERSION,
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
  USUAL_SCHEMA_VERSION,
  type AppliedRecord,
  type PeerAddress,
} from '../../mvcc';
import { DEFAULT_TUNING, type StoreTuning } from '../../tuning';
import type { AppliedPosition } from '../apply/batch-result';
import { BulkWriter } from './bulk-writer';
import { SnapshotCheck } from './snapshot-check';

/** The meta records that say where the history begins. */
const HISTORY_META = [META_KEYS.baseRevision, META_KEYS.compactDone];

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
  readonly #counts: CountsBuilder;
  readonly #keepsHistory: boolean;
  #schema = USUAL_SCHEMA_VERSION;

  constructor(options: StateRestoreOptions) {
    this.#options = options;
    this.#check = new SnapshotCheck(options.header);
    const { revision } = this.#check.header.applied;
    assert(options.revision >= revision, 'a restore never lowers the revision', { revision });
    this.#keepsHistory = options.revision === revision;
    if (this.#check.header.schema !== SCHEMA_VERSION) {
      const found = `layout ${this.#check.header.schema}`;
      throw storeError(
        'STORE_INVALID',
        `Cannot restore a snapshot of ${found}: it is not a backup`,
      );
    }
    this.#writer = new BulkWriter(options.engine, options.tuning);
    this.#counts = new CountsBuilder((options.tuning ?? DEFAULT_TUNING).countBlocks);
  }

  /** Verifies a piece, and begins to write it. Pieces may be split anywhere. One at a time. */
  async write(piece: Uint8Array): Promise<void> {
    for (const { key, value } of this.#check.take(piece)) {
      if (!isRestored(key[0] as number) && !(this.#keepsHistory && isHistory(key))) continue;
      if (value.length > STORE_LIMITS.requestBytesMax) this.#schema = LATEST_SCHEMA_VERSION;
      this.#counts.add(key);
      if (key[0] === NAMESPACE.lease) this.#putLease(key, value);
      else this.#writer.put(key, value);
      if (this.#writer.isDue) await this.#writer.startWrite();
    }
  }

  /** Only a sole member frees the locks of dead processes, so in a cluster they get a TTL. */
  #putLease(key: Uint8Array, value: Uint8Array): void {
    const lease = decodeLease('the snapshot', key, value);
    if (lease.ttlSeconds === LIFELONG_TTL_SECONDS && this.#options.memberCount > 1) {
      putLease(new RecordWriter(), this.#writer, {
        ...lease,
        ttlSeconds: LOCK_TTL_SECONDS,
        remainingSeconds: LOCK_TTL_SECONDS,
      });
    } else {
      this.#writer.put(key, value);
    }
  }

  /** Makes the state durable. Each member's log must start after the returned position. */
  async finish({ clusterId, members }: RestoredCluster): Promise<AppliedPosition> {
    this.#check.finish();
    const { memberCount, revision } = this.#options;
    assert(members.length === memberCount, 'the leases were written for these members');
    const { stateHash, compactRevision, logCrc } = this.#check.header.applied;
    const applied: AppliedRecord = {
      // Not 0, so that a member that joins later gets a snapshot and not only the log.
      index: 1,
      term: 1,
      revision,
      compactRevision: revision,
      stateHash,
      logCrc: 0,
      ...(this.#keepsHistory && { compactRevision, logCrc }),
      link: 0,
      configuration: initialConfiguration(members),
    };
    await this.#writer.finish((batch) => {
      const writer = new RecordWriter();
      putMetaCounter(writer, batch, META_KEYS.schema, this.#schema);
      putClusterId(writer, batch, clusterId);
      if (!this.#keepsHistory) {
        for (const key of HISTORY_META) putMetaCounter(writer, batch, key, revision);
      }
      const begun = { ...applied, link: beginJournal(writer, batch, applied) };
      putApplied(writer, batch, begun);
      putFlushed(writer, batch, begun);
      this.#counts.put(writer, batch, revision);
      for (const each of initialMemberTable(members).members.values()) {
        putMember(writer, batch, each);
      }
    });
    const { index, term, configuration } = applied;
    return { index, term, confState: configuration };
  }
}

function isHistory(key: Uint8Array): boolean {
  if (key[0] === NAMESPACE.revisionLog || key[0] === NAMESPACE.history) return true;
  return HISTORY_META.some((each) => equalBytes(each, key));
}
