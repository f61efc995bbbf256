/**
 * Turns the collected records into a state that opens, and its holes into doubts. The state hash
 * has the last word: if the records match it, the holes held nothing current. If they do not, and
 * no hole explains that, any key may be wrong.
 */
import { bytesId, utf8 } from '../../../base/encoding/bytes';
import { hash128ToHex } from '../../../base/encoding/hash128';
import { NO_ID } from '../../../base/encoding/hex-id';
import { CommandError } from '../../../base/failure';
import type { KvEngine } from '../../engine';
import { overlapping } from '../../key-range';
import type { KeyRange, KeyValue, Revision } from '../../kv';
import { STORE_LIMITS } from '../../limits';
import {
  addToStateHash,
  beginJournal,
  decodeMetaCounter,
  isKnownSchema,
  keyOfCurrent,
  LATEST_SCHEMA_VERSION,
  leaseIdOfKey,
  META_KEYS,
  NAMESPACE,
  namespaceBounds,
  putApplied,
  putClusterId,
  putFlushed,
  putLease,
  putMetaCounter,
  RecordWriter,
} from '../../mvcc';
import { BulkWriter } from '../../state';
import type { OnProgress } from '../progress';
import type { Collected } from './collect';
import { ALL_KEYS, Doubts } from './doubts';
import { readSweeping, recordsOf, settleKeys, type Sweeping } from './settle';

const { current, shadow, sweep, lease, auth, user, role, alarm, session } = NAMESPACE;
const AUTH_SWITCH_KEY = Uint8Array.of(auth, ...utf8('meta'));

/** A state that is ready for the rest of the WAL. */
export interface Assessed {
  readonly doubts: Doubts;
  /** Leases that keys name and the state lacked. They got the longest TTL. */
  readonly missingLeases: readonly string[];
}

/** Completes the state in `engine`, at the collected position and without history. */
export async function assessState(
  engine: KvEngine,
  collected: Collected,
  clusterId: string,
  onProgress?: OnProgress,
): Promise<Assessed> {
  const { holes, meta, position, isApplied } = collected;
  checkSchema(meta.get(bytesId(META_KEYS.schema)));
  const cursor = meta.get(bytesId(META_KEYS.sweeping));
  const isCursorLost = holes.hides(META_KEYS.sweeping);
  const hasSweepHole = holes.all().overlaps(namespaceBounds(sweep));
  const areSweepsLost = hasSweepHole && (isCursorLost || cursor !== undefined);
  const sweeping = await readSweeping(engine, isCursorLost || areSweepsLost ? 'lost' : cursor);
  const leaseIds = new Set<string>();
  let { revision } = position;
  const onKey = ({ leaseId, modRevision }: KeyValue): void => {
    if (leaseId !== NO_ID) leaseIds.add(leaseId);
    revision = Math.max(revision, modRevision) as Revision;
  };
  const { before: hash } = await settleKeys(engine, sweeping, onKey, onProgress);
  for await (const { key, value } of recordsOf(engine, [auth, user, role, session])) {
    addToStateHash(hash, { engineKey: key, engineValue: value });
  }
  const isExact = isApplied && hash128ToHex(hash) === hash128ToHex(position.stateHash);
  const doubts = doubtsOf(collected, sweeping, isExact);
  if (areSweepsLost) doubts.keys.unreadable.add(ALL_KEYS);

  const bulk = new BulkWriter(engine);
  const writer = new RecordWriter();
  for await (const { key } of recordsOf(engine, [lease])) leaseIds.delete(leaseIdOfKey(key));
  for (const leaseId of leaseIds) {
    const ttlSeconds = STORE_LIMITS.leaseTtlSecondsMax;
    const granted = { ttlSeconds, remainingSeconds: ttlSeconds, grantedRevision: revision };
    putLease(writer, bulk, { leaseId, ...granted });
    doubts.leases = true;
  }
  // An outdated alarm would reject every entry.
  for await (const { key } of recordsOf(engine, doubts.commands ? [alarm] : [])) bulk.delete(key);
  const applied = { ...position, revision, logCrc: 0 };
  const begun = { ...applied, link: beginJournal(writer, bulk, applied) };
  putApplied(writer, bulk, begun);
  putFlushed(writer, bulk, begun);
  putClusterId(writer, bulk, clusterId);
  putMetaCounter(writer, bulk, META_KEYS.schema, LATEST_SCHEMA_VERSION);
  await bulk.write();
  return { doubts, missingLeases: [...leaseIds] };
}

function doubtsOf({ holes, isApplied }: Collected, sweeping: Sweeping, isExact: boolean): Doubts {
  const doubts = new Doubts();
  const lost = holes.all();
  const hasHole = (...namespaces: number[]): boolean =>
    namespaces.some((namespace) => lost.overlaps(namespaceBounds(namespace)));
  doubts.leases = hasHole(lease);
  doubts.commands = !isApplied || hasHole(alarm) || (!isExact && hasHole(session));
  if (sweeping.queue === undefined || (!isExact && hasHole(shadow))) {
    for (const { ranges } of sweeping.sweeps) {
      for (const { start, end } of ranges) doubts.keys.unreadable.add({ start, end });
    }
  }
  if (isExact) return doubts;
  // A shadow of a finished sweep may have returned, and no record tells that sweep's range.
  if (sweeping.queue === undefined && hasHole(shadow)) doubts.keys.unreadable.add(ALL_KEYS);
  for (const range of overlapping(lost.ranges, namespaceBounds(current))) {
    doubts.keys.unreadable.add(keysOf(range));
  }
  doubts.users = hasHole(user, role);
  doubts.authSwitch = holes.hides(AUTH_SWITCH_KEY);
  const isExplained = isApplied
    ? hasHole(current, shadow, auth, user, role, session)
    : holes.hides(META_KEYS.applied);
  if (holes.isUnlocated || !isExplained) {
    doubts.keys.unlocated.add(ALL_KEYS);
    doubts.loseTrack();
  }
  return doubts;
}

/** The keys of a part of the current column. */
function keysOf({ start, end }: KeyRange): KeyRange {
  return { start: keyOfCurrent(start), end: end?.[0] === current ? keyOfCurrent(end) : undefined };
}

function checkSchema(value: Uint8Array | undefined): void {
  const schema = value && decodeMetaCounter('', META_KEYS.schema, value);
  if (schema === undefined || isKnownSchema(schema)) return;
  throw new CommandError(
    `The state has unsupported layout version ${schema}. Use the keelson version that wrote it.`,
  );
}
