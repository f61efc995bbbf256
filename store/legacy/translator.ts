/**
 * Turns the records of an old state into today's, and verifies that they are whole. Each version
 * becomes a put under its revision, each logged delete a delete, and the rest of each sweep a range
 * delete. What was compacted, and is not retained, is left out. It reads and writes nothing.
 */
import { addHash128, emptyHash128, type Hash128 } from '../../base/encoding/hash128';
import { NO_ID } from '../../base/encoding/hex-id';
import type { EngineEntry } from '../engine';
import type { StoreError } from '../errors';
import type { Revision } from '../kv';
import {
  addToStateHash,
  checkedBody,
  leaseIdOfKey,
  NAMESPACE,
  TABLE_NAMESPACES,
  TableSums,
  type AppliedRecord,
  type StoredChange,
} from '../mvcc';
import {
  currentKeyOfShadow,
  decodeCurrent,
  decodeHistory,
  decodeLogged,
  OLD_NAMESPACE,
  type OldVersion,
} from './records';
import { sweptAt, type Sweep } from './sweeps';

/** What the meta records say about an old state. */
export interface OldState {
  readonly location: string;
  readonly applied: AppliedRecord;
  /** The changes below this revision are left out, with the versions that they ended. */
  readonly compactDone: Revision;
  readonly baseRevision: Revision;
  readonly sweeps: readonly Sweep[];
  /** Creates the error for an inconsistency between records. */
  readonly refuse: (what: string) => StoreError;
}

/** Takes each record of one state once, in any order. Throws `STORE_CORRUPT`. */
export class Translator {
  readonly state: OldState;
  /** The live keys so far. */
  keys = 0;
  /** All changes above this revision are kept. */
  readonly #cut: number;
  /** The number of changes in each revision above the cut. */
  readonly #changeCounts: Uint32Array;
  /** The keys' share of the state hash, with and without those that a sweep has yet to remove. */
  readonly #oldHash: Hash128 = emptyHash128();
  readonly #newHash: Hash128 = emptyHash128();
  readonly #tables = new TableSums();
  readonly #leaseIds = new Set<string>();
  readonly #usedLeaseIds = new Set<string>([NO_ID]);
  /** Above the cut: the changes, the puts that lack their version, and the missing history. */
  #changes = 0;
  #missingPuts = 0;
  #missingVersions = 0;

  constructor(state: OldState) {
    this.state = state;
    this.#cut = Math.max(state.compactDone - 1, state.baseRevision);
    this.#changeCounts = new Uint32Array(Math.max(0, state.applied.revision - this.#cut));
    for (const { main, changeCount, ranges } of this.#keptSweeps()) {
      this.#changeCounts[main - this.#cut - 1] = changeCount;
      for (const { count } of ranges) this.#changes += count;
    }
  }

  /** The change that a record becomes, if any. Its `isLast` is a guess: see {@link ends}. */
  add(entry: EngineEntry): StoredChange | undefined {
    const { key, value } = entry;
    switch (key[0]) {
      case OLD_NAMESPACE.current:
        return this.#addCurrent(entry);
      case OLD_NAMESPACE.shadow:
        return this.#addCurrent({ key: currentKeyOfShadow(key), value });
      case OLD_NAMESPACE.revisionLog:
        return this.#addLogged(entry);
      case OLD_NAMESPACE.history: {
        const version = decodeHistory(this.state.location, entry);
        if (version.endedAt <= this.#cut) return undefined;
        this.#missingVersions -= 1;
        return this.#putOf(version);
      }
      default:
        this.#addOther(entry);
        return undefined;
    }
  }

  /** The changes that the unfinished sweeps become. */
  *rangeDeletes(): Generator<StoredChange> {
    for (const { main, changeCount, leaseId, ranges } of this.#keptSweeps()) {
      for (const { sub, count, ...range } of ranges) {
        const isLast = sub + count === changeCount;
        yield { kind: 'deleteRange', main, sub, isLast, range, leaseId, count };
      }
    }
  }

  /**
   * Each revision that has several changes, with the sub of its last. A version may come before the
   * revision log, so {@link add} takes the first change of a revision for its only one.
   */
  *ends(): Generator<readonly [main: number, lastSub: number]> {
    for (const [at, count] of this.#changeCounts.entries()) {
      if (count > 1) yield [this.#cut + 1 + at, count - 1];
    }
  }

  /** Runs the final checks, and returns the position of the new state. */
  finish(): AppliedRecord {
    const { applied, refuse } = this.state;
    const tablesCrc = this.#tables.crc;
    const mismatch = this.#tables.mismatch({ ...applied, tablesCrc }, this.#oldHash);
    if (mismatch !== undefined) throw refuse(mismatch);
    const gap = this.#changeCounts.indexOf(0);
    if (gap >= 0) throw refuse(`the revision log is missing revision ${this.#cut + 1 + gap}`);
    if (this.#changes !== this.#changeCounts.reduce((sum, count) => sum + count, 0)) {
      throw refuse('the revision log is missing a change');
    }
    if (this.#missingPuts !== 0 || this.#missingVersions !== 0) {
      throw refuse('the history does not match the revision log');
    }
    for (const leaseId of this.#usedLeaseIds) {
      if (leaseId === NO_ID || this.#leaseIds.has(leaseId)) continue;
      throw refuse('a key is attached to a missing lease');
    }
    const stateHash = this.#newHash.slice();
    addHash128(stateHash, this.#tables.hash);
    return { ...applied, stateHash, tablesCrc };
  }

  #addCurrent(entry: EngineEntry): StoredChange | undefined {
    const version = decodeCurrent(this.state.location, entry);
    const record = { engineKey: entry.key, engineValue: entry.value };
    addToStateHash(this.#oldHash, record);
    const endedAt = sweptAt(this.state.sweeps, version.keyValue);
    if (endedAt === Infinity) {
      addToStateHash(this.#newHash, record);
      this.#usedLeaseIds.add(version.keyValue.leaseId);
      this.keys += 1;
    }
    return endedAt > this.#cut ? this.#putOf(version) : undefined;
  }

  #addLogged(entry: EngineEntry): StoredChange | undefined {
    const logged = decodeLogged(this.state.location, entry);
    const { main, sub, key } = logged;
    if (main <= this.#cut) return undefined;
    if (sub === 0) this.#changeCounts[main - this.#cut - 1] = logged.changeCount;
    this.#changes += 1;
    if (logged.hasPrevious) this.#missingVersions += 1;
    if (logged.isDelete) return { kind: 'delete', main, sub, isLast: sub === 0, key };
    this.#missingPuts += 1;
    return undefined;
  }

  #addOther({ key, value }: EngineEntry): void {
    checkedBody(this.state.location, key, value);
    if (key[0] === NAMESPACE.lease) this.#leaseIds.add(leaseIdOfKey(key));
    if (TABLE_NAMESPACES.includes(key[0] as number)) this.#tables.put(key, value);
  }

  #putOf({ keyValue, sub }: OldVersion): StoredChange {
    const main = keyValue.modRevision;
    if (main > this.#cut) this.#missingPuts -= 1;
    return { kind: 'put', main, sub, isLast: sub === 0, keyValue };
  }

  #keptSweeps(): Sweep[] {
    return this.state.sweeps.filter(({ main }) => main > this.#cut);
  }
}
