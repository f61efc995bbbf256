/** Prefetches the ranges and lease keys that a batch reads, so that evaluation is synchronous. */
import { bytesId } from '../../../base/encoding/bytes';
import { EMPTY_AUTH_TABLE, type AuthTable, type Caller } from '../../auth';
import { leasesOfRights, type CommandBody } from '../../command';
import { readAll, type EngineSnapshot, type KvEngine } from '../../engine';
import type { KeyRange, KeyValue, Revision } from '../../kv';
import {
  checkReadRevision,
  currentBounds,
  decodeCurrent,
  joinRanges,
  ReadSet,
  type AppliedRecord,
  type CurrentRecord,
  type RangeNeed,
} from '../../mvcc';
import { readAttachedKeys } from './attached-keys';
import { needsOfCommand } from './evaluate';
import type { RangeReader } from '../read/range-reader';

const LATEST = 0 as Revision;

/** Where the commands read. */
export interface FetchSource {
  readonly engine: KvEngine;
  readonly ranges: RangeReader;
  /** Required if the engine may change during the fetch. */
  readonly snapshot?: EngineSnapshot;
}

/**
 * Collects and fetches the read set of `commands` on the state `applied`. A range at a revision
 * that only an earlier command of the batch will make is read as the present, and overlaid later.
 */
export async function fetchReadSet(
  commands: readonly ((CommandBody & { readonly caller?: Caller }) | undefined)[],
  source: FetchSource,
  applied: AppliedRecord,
  auth: AuthTable = EMPTY_AUTH_TABLE,
): Promise<ReadSet> {
  const { engine, ranges } = source;
  const readSet = new ReadSet();
  /** By the revision to read them at; 0 for the present. */
  const needs = new Map<Revision, KeyRange[]>();
  const leaseIds = new Set<string>();
  const collect = {
    range: ({ range, revision }: RangeNeed): void => {
      const at = revision > applied.revision ? LATEST : revision;
      if (at !== LATEST && checkReadRevision(at, applied) !== undefined) return;
      const wanted = needs.get(at);
      if (wanted === undefined) needs.set(at, [range]);
      else wanted.push(range);
    },
    attached: (leaseId: string): void => void leaseIds.add(leaseId),
  };
  for (const command of commands) {
    if (command === undefined) continue;
    needsOfCommand(command, collect);
    if (command.caller !== undefined) leasesOfRights(auth, command, collect.attached);
  }
  /** A version appears at many revisions, but is kept in memory once. */
  const versions = new Map<string, KeyValue>();
  const shared = (keyValue: KeyValue): KeyValue => {
    const id = `${keyValue.modRevision} ${bytesId(keyValue.key)}`;
    const known = versions.get(id);
    if (known === undefined) versions.set(id, keyValue);
    return known ?? keyValue;
  };
  for (const [revision, wanted] of needs) {
    for (const range of joinRanges(wanted)) {
      if (revision === LATEST) readSet.addCurrent(range, await readCurrent(source, range));
      else readSet.addPast(range, revision, (await listAll(ranges, range, revision)).map(shared));
    }
  }
  for (const leaseId of leaseIds) {
    readSet.addAttached(leaseId, await readAttachedKeys(engine, leaseId));
  }
  return readSet;
}

async function readCurrent(
  { engine, snapshot }: FetchSource,
  range: KeyRange,
): Promise<readonly CurrentRecord[]> {
  const pairs = await readAll(engine, currentBounds(range), { snapshot });
  return pairs.map(({ key, value }) => decodeCurrent(engine.location, key, value));
}

async function listAll(
  ranges: RangeReader,
  range: KeyRange,
  revision: Revision,
): Promise<readonly KeyValue[]> {
  const { keyValues } = await ranges.list(range, { revision, bytesMax: Infinity });
  return keyValues;
}
