/** Prefetches the ranges and lease keys that a batch reads, so that evaluation is synchronous. */
import { bytesId } from '../../../base/encoding/bytes';
import type { AuthTable } from '../../auth';
import { leasesOfRights, type Command } from '../../command';
import { chunksOf, type KvEngine } from '../../engine';
import type { KeyRange, KeyValue, Operation, Revision, Txn } from '../../kv';
import {
  checkReadRevision,
  decodeCurrent,
  joinRanges,
  ReadSet,
  type AppliedRecord,
  type CurrentRecord,
  type RangeNeed,
  type StateSource,
  type SweepQueue,
} from '../../mvcc';
import { iterateCurrent, readCurrent } from '../read/current-column';
import type { RangeReader } from '../read/range-reader';
import type { BatchLimits } from './batch-result';
import { attachedKeyChunks } from './attached-keys';
import { needsOfCommand } from './evaluate';

const LATEST = 0 as Revision;
/** Fewer single keys are not measured: their values cannot be much larger than a batch. */
const MEASURED_KEYS_MIN = 8;

/** The state before a batch. It does not change while the batch is prepared. */
export interface FetchSource {
  readonly engine: KvEngine;
  readonly source: StateSource;
  readonly ranges: RangeReader;
  readonly applied: AppliedRecord;
  readonly sweeps: SweepQueue;
  readonly auth: AuthTable;
  readonly limits: BatchLimits;
}

interface KeyNeed {
  readonly key: Uint8Array;
  readonly isPut: boolean;
}

interface Needs {
  /** By the revision to read them at; 0 for the present. */
  readonly ranges: Map<Revision, KeyRange[]>;
  readonly leaseIds: Set<string>;
  /** Single keys that evaluation looks up, and that count against the limits. */
  readonly keys: KeyNeed[];
}

/**
 * Collects and fetches the read set of `commands`; undefined if it exceeds the limits. A range at
 * a revision that only an earlier command of the batch will make is read as the present, and
 * overlaid later.
 */
export async function fetchReadSet(
  commands: readonly (Command | undefined)[],
  source: FetchSource,
): Promise<ReadSet | undefined> {
  const needs = needsOf(commands, source);
  const fetch = new Fetch(source);
  for (const key of needs.keys) if (!fetch.measure(key)) return undefined;
  for (const [revision, wanted] of needs.ranges) {
    for (const range of joinRanges(wanted)) {
      const fits = revision === LATEST ? fetch.current(range) : fetch.past(range, revision);
      if (!(await fits)) return undefined;
    }
  }
  for (const leaseId of needs.leaseIds) if (!(await fetch.attached(leaseId))) return undefined;
  return fetch.readSet;
}

function needsOf(commands: readonly (Command | undefined)[], source: FetchSource): Needs {
  const { applied, auth } = source;
  const needs: Needs = { ranges: new Map(), leaseIds: new Set(), keys: [] };
  const collect = {
    range: ({ range, revision }: RangeNeed): void => {
      const at = revision > applied.revision ? LATEST : revision;
      if (at !== LATEST && checkReadRevision(at, applied) !== undefined) return;
      const wanted = needs.ranges.get(at);
      if (wanted === undefined) needs.ranges.set(at, [range]);
      else wanted.push(range);
    },
    attached: (leaseId: string): void => void needs.leaseIds.add(leaseId),
  };
  for (const command of commands) {
    if (command === undefined) continue;
    needsOfCommand(command, collect);
    if (command.caller !== undefined) leasesOfRights(auth, command, collect.attached);
    if (command.kind !== 'txn') continue;
    const keys = singleKeys(command.txn, []);
    if (keys.length >= MEASURED_KEYS_MIN) needs.keys.push(...keys);
  }
  return needs;
}

function singleKeys({ compare, success, failure }: Txn, keys: KeyNeed[]): KeyNeed[] {
  const add = (operation: Operation): void => {
    if (operation.kind === 'txn') singleKeys(operation.txn, keys);
    else if (operation.kind === 'put') keys.push({ key: operation.key, isPut: true });
    else if ('key' in operation.range) keys.push({ key: operation.range.key, isPut: false });
  };
  for (const { range } of compare) if ('key' in range) keys.push({ key: range.key, isPut: false });
  success.forEach(add);
  failure.forEach(add);
  return keys;
}

/** Fills a read set. Each method returns false as soon as the limits are exceeded. */
class Fetch {
  readonly readSet = new ReadSet();
  readonly #source: FetchSource;
  #keys = 0;
  #bytes = 0;

  constructor(source: FetchSource) {
    this.#source = source;
  }

  /** Only the size of what a put overwrites counts, since the command itself holds its key. */
  measure({ key, isPut }: KeyNeed): boolean {
    const id = bytesId(key);
    if (this.readSet.keys.has(id)) return true;
    const record = this.#source.source.current(key, id);
    this.readSet.keys.set(id, record);
    return record === undefined || this.#fits(record.keyValue, isPut ? 0 : 1);
  }

  async current(range: KeyRange): Promise<boolean> {
    const { engine, sweeps } = this.#source;
    const records: CurrentRecord[] = [];
    for await (const chunk of chunksOf(iterateCurrent(engine, sweeps, range))) {
      for (const { key, value } of chunk) {
        const record = decodeCurrent(engine.location, key, value);
        if (!this.#fits(record.keyValue)) return false;
        records.push(record);
      }
    }
    this.readSet.addCurrent(range, records);
    return true;
  }

  async past(range: KeyRange, revision: Revision): Promise<boolean> {
    const keyValues: KeyValue[] = [];
    const fits = await this.#source.ranges.walk(range, revision, (keyValue) => {
      keyValues.push(keyValue);
      return this.#fits(keyValue);
    });
    this.readSet.addPast(range, revision, keyValues);
    return fits;
  }

  async attached(leaseId: string): Promise<boolean> {
    const { engine, sweeps } = this.#source;
    const records: CurrentRecord[] = [];
    for await (const keys of attachedKeyChunks(engine, sweeps, leaseId)) {
      for (const key of keys) {
        const record = readCurrent(engine, sweeps, key);
        if (record?.keyValue.leaseId !== leaseId) continue;
        if (!this.#fits(record.keyValue)) return false;
        records.push(record);
      }
    }
    this.readSet.addAttached(leaseId, records);
    return true;
  }

  #fits({ key, value }: KeyValue, keys = 1): boolean {
    const { keysMax, bytesMax } = this.#source.limits;
    this.#keys += keys;
    this.#bytes += key.length + value.length;
    return this.#keys <= keysMax && this.#bytes <= bytesMax;
  }
}
