/**
 * Rebuilds the log from its batches and checks the invariants between them. A violation is damage
 * that the checksums missed, so the member must not start.
 */
import type { HardState, Index, Term } from '../core';
import { raftError } from '../errors';
import { isPositionMark, recordEntry, type LogEnd } from './batch';
import { decodeConfState, decodeHardState, type Seal } from './payload';
import { RECORD_TYPE } from './record';
import { REPLACE_MEMBER } from './remedy';
import type { ScannedBatch, ScannedRecord } from './segment';
import type { StableLog } from './stable-log';

/** Applies batches to a log, oldest first. */
export class Replay {
  readonly #log: StableLog;
  #hardState: HardState | undefined;
  #isStarted = false;

  constructor(log: StableLog) {
    this.#log = log;
  }

  get hardState(): HardState | undefined {
    return this.#hardState;
  }

  /** Where the log ends now. */
  get end(): LogEnd {
    const lastIndex = this.#log.lastIndex();
    return { lastIndex, lastTerm: this.#log.termAt(lastIndex) ?? 0 };
  }

  /** Applies one batch of the file `name`; throws `RAFT_LOG_DAMAGED` if it does not follow. */
  apply(name: string, batch: ScannedBatch): void {
    const refuse = (what: string): never => {
      throw raftError(
        'RAFT_LOG_DAMAGED',
        `The WAL is corrupt: the batch at byte ${String(batch.start)} of ${name} ${what}. ` +
          REPLACE_MEMBER,
      );
    };
    for (const record of batch.records) {
      const problem = this.#applyRecord(record, batch.seal);
      if (problem !== undefined) refuse(problem);
    }
    const { seal } = batch;
    const { lastIndex, lastTerm } = this.end;
    if (seal.lastIndex !== lastIndex || seal.lastTerm !== lastTerm) {
      refuse(`ends at index ${String(lastIndex)}, its seal says ${String(seal.lastIndex)}`);
    }
    const before = this.#hardState;
    if (before !== undefined && seal.hardState.term < before.term) refuse('lowers the term');
    if (seal.hardState.term < lastTerm) refuse('has an entry above its term');
    if (seal.hardState.commitIndex > lastIndex) refuse('commits beyond its end');
    this.#hardState = seal.hardState;
  }

  /** Applies one record; returns a description of the problem if it is invalid. */
  #applyRecord(record: ScannedRecord, seal: Seal): string | undefined {
    const log = this.#log;
    const index = record.index as Index;
    switch (record.type) {
      case RECORD_TYPE.entry: {
        if (index < 1) return 'has an entry without an index';
        if (index > log.lastIndex() + 1) return `leaves a gap before index ${String(index)}`;
        const before = log.termAt((index - 1) as Index);
        if (before !== undefined && record.term < before) {
          return `lowers the term of its entries at index ${String(index)}`;
        }
        log.append([recordEntry(record)]);
        return undefined;
      }
      case RECORD_TYPE.truncate:
        log.truncateFrom(index);
        return undefined;
      case RECORD_TYPE.snapshotMark:
        return this.#applyMark(record, seal);
      case RECORD_TYPE.hardState:
        decodeHardState(record.payload);
        return undefined;
      case RECORD_TYPE.pad:
        return undefined;
      default:
        return `has a record of unknown type ${String(record.type)}`;
    }
  }

  /**
   * A position mark records where the log ended before its segment. A snapshot mark changes the log
   * as the installation did (R41).
   */
  #applyMark(record: ScannedRecord, seal: Seal): string | undefined {
    const index = record.index as Index;
    const term = record.term as Term;
    if (!isPositionMark(record)) {
      decodeConfState(record.payload);
      // If replay began in a tail that the snapshot discarded, its index precedes the log's start.
      const isCut = index < this.#log.firstIndex() - 1 && seal.lastIndex === index;
      if (isCut && seal.lastTerm === term) this.#log.reset(index, term);
      else this.#log.install(index, term);
      return undefined;
    }
    const isHeld = this.#log.termAt(index) === term;
    if (this.#isStarted && !isHeld) {
      return `follows index ${String(index)}, which is not the end of the preceding log`;
    }
    if (!isHeld) this.#log.reset(index, term);
    this.#isStarted = true;
    return undefined;
  }
}
