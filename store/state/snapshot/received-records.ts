/**
 * Verifies a whole state that is being received or scrubbed: each record (checksum, namespace,
 * order) and their consistency (log CRCs, state hash, cross-references). It writes nothing.
 */
import { compareBytes, copyBytes, equalBytes } from '../../../base/encoding/bytes';
import { emptyHash128, type Hash128 } from '../../../base/encoding/hash128';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { StoreError } from '../../errors';
import type { Revision } from '../../kv';
import {
  addToStateHash,
  checkedBody,
  decodeCurrent,
  decodeMetaCounter,
  decodeRevisionLog,
  FIRST_REVISION,
  leaseIdOfKey,
  META_KEYS,
  NAMESPACE,
  snapshotMetaKeys,
  snapshotParts,
  type AppliedRecord,
} from '../../mvcc';
import { RevisionLogCheck, startOfLog } from '../integrity/revision-log-check';
import { snapshotDamage, type RecordCounts } from './snapshot-format';

/** The source of the records, for error messages. */
export interface RecordsOrigin {
  readonly location: string;
  /** Creates the error for an inconsistency between records. */
  readonly refuse: (what: string) => StoreError;
}

const SNAPSHOT: RecordsOrigin = { location: 'a snapshot', refuse: snapshotDamage };

/** Checks the records of a stream in order, and throws `STORE_CORRUPT` on any mismatch. */
export class ReceivedRecords {
  /** The state hash of the records so far. */
  readonly stateHash: Hash128 = emptyHash128();
  readonly #applied: AppliedRecord;
  readonly #origin: RecordsOrigin;
  readonly #namespaces: ReadonlySet<number>;
  readonly #metaKeys = snapshotMetaKeys();
  readonly #counts = new Map<number, number>([[NAMESPACE.meta, 0]]);
  readonly #leaseIds = new Set<string>();
  /** The first revision that must be in the log, and the log from there on. */
  #first = 0;
  #log: RevisionLogCheck | undefined;
  #baseRevision = FIRST_REVISION;
  #lastKey: Uint8Array = new Uint8Array(0);
  #leasedKeys = 0;
  #supersededVersions = 0;

  constructor(applied: AppliedRecord, origin = SNAPSHOT) {
    this.#applied = applied;
    this.#origin = origin;
    const parts = snapshotParts();
    this.#namespaces = new Set(parts.map(({ namespace }) => namespace));
    for (const { namespace, isOptional } of parts) if (!isOptional) this.#counts.set(namespace, 0);
  }

  add(key: Uint8Array, value: Uint8Array): void {
    const { refuse } = this.#origin;
    const namespace = key[0] as number;
    const isMeta = namespace === NAMESPACE.meta;
    const isKnown = isMeta
      ? this.#metaKeys.some((each) => compareBytes(each, key) === 0)
      : this.#namespaces.has(namespace);
    if (!isKnown) throw refuse(`unexpected record in namespace ${namespace}`);
    if (compareBytes(this.#lastKey, key) >= 0) throw refuse('records are not in key order');
    this.#lastKey = copyBytes(key);
    this.#counts.set(namespace, (this.#counts.get(namespace) ?? 0) + 1);
    this.#look(namespace, key, value);
  }

  /** Runs the final checks. `counts` is what the source reports having sent. */
  end(counts: RecordCounts): void {
    const { refuse } = this.#origin;
    for (const [namespace, count] of this.#counts) {
      if (counts.get(namespace) === count) continue;
      const expected = counts.get(namespace) ?? 'none';
      throw refuse(`namespace ${namespace} has ${count} records instead of ${expected}`);
    }
    if (counts.size !== this.#counts.size) throw refuse("namespaces differ from the source's");
    this.#startLog().end(this.#applied);
    if (this.#counts.get(NAMESPACE.history) !== this.#supersededVersions) {
      throw refuse('the history does not match the revision log');
    }
    if (this.#counts.get(NAMESPACE.leaseKey) !== this.#leasedKeys) {
      throw refuse('leased keys do not match the lease attachments');
    }
  }

  /** How many records there were of a namespace. */
  count(namespace: number): number {
    return this.#counts.get(namespace) ?? 0;
  }

  /** Meta records come first, so where the log begins is known by now. */
  #startLog(): RevisionLogCheck {
    if (this.#log !== undefined) return this.#log;
    const start = startOfLog(this.#applied.compactRevision, this.#baseRevision);
    this.#first = start.first;
    this.#log = new RevisionLogCheck({ location: this.#origin.location, ...start });
    return this.#log;
  }

  #look(namespace: number, key: Uint8Array, value: Uint8Array): void {
    const { location, refuse } = this.#origin;
    switch (namespace) {
      case NAMESPACE.current: {
        const record = decodeCurrent(location, key, value);
        addToStateHash(this.stateHash, record);
        if (record.keyValue.leaseId !== NO_ID) this.#leasedKeys += 1;
        return;
      }
      case NAMESPACE.revisionLog: {
        // Compaction may have stopped anywhere below `#first`, and those records are never read.
        const record = decodeRevisionLog(location, key, value);
        if (record.previousMain !== 0) this.#supersededVersions += 1;
        const log = this.#startLog();
        if (record.main >= this.#first) log.add(record);
        return;
      }
      case NAMESPACE.lease:
        checkedBody(location, key, value);
        this.#leaseIds.add(leaseIdOfKey(key));
        return;
      case NAMESPACE.leaseKey:
        checkedBody(location, key, value);
        if (!this.#leaseIds.has(leaseIdOfKey(key)))
          throw refuse('a key is attached to a missing lease');
        return;
      case NAMESPACE.auth:
      case NAMESPACE.user:
      case NAMESPACE.role:
      case NAMESPACE.session:
        checkedBody(location, key, value);
        addToStateHash(this.stateHash, { engineKey: key, engineValue: value });
        return;
      case NAMESPACE.meta:
        checkedBody(location, key, value);
        if (!equalBytes(key, META_KEYS.baseRevision)) return;
        this.#baseRevision = decodeMetaCounter(location, key, value) as Revision;
        return;
      default:
        checkedBody(location, key, value);
    }
  }
}
