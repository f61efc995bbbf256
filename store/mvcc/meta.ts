/**
 * The meta records of a replica's state. `applied` is written with every batch, so that data and
 * applied index move together or not at all (R60, S1).
 *
 *   00 schema      varint version
 *   00 clusterId   id
 *   00 applied     varint index · varint term · varint revision · varint compactRevision ·
 *                  16 bytes state hash · u32 tablesCrc · u32 link · configuration
 *   00 flushed     varint index · varint term · varint revision · u32 tablesCrc · u32 link
 *   00 compactDone varint revision: removal has touched only revisions below it
 *   00 baseRevision varint revision: the initial revision of a cluster restored from a backup;
 *                  it has no events up to that
 *   00 installed   varint index · varint term · configuration: the snapshot that this state was
 *                  received as, until Raft's log has its mark (R44)
 *   00 damaged     text: the error that revealed corruption while this state was in use (S7)
 *   00 retention   see `retained-record.ts`
 *   00 grants      see `grants-record.ts`
 *   00 newGrants   see `grants-record.ts`
 *   00 untimed     see `untimed-record.ts`
 *   00 index       see `key-index/index-record.ts`
 *   00 unchecked   varint index: the state came as files then, and awaits its check (S75)
 *
 *   configuration  four lists of ids (varint count, 8 bytes each): voters, votersOutgoing,
 *                  learners, learnersNext; then u8 autoLeave
 */
import { copyBytes, fromUtf8, utf8 } from '../../base/encoding/bytes';
import { emptyHash128, type Hash128 } from '../../base/encoding/hash128';
import type { Revision } from '../kv';
import { decodeBody, type BodyReader, type RecordSink, type RecordWriter } from './checked-record';
import { metaKey, NAMESPACE } from './keyspace';

/** The layout of every state and snapshot that this release writes (S60). */
export const SCHEMA_VERSION = 5;

/** Keys of the meta records. */
export const META_KEYS = {
  schema: metaKey('schema'),
  clusterId: metaKey('clusterId'),
  applied: metaKey('applied'),
  flushed: metaKey('flushed'),
  compactDone: metaKey('compactDone'),
  baseRevision: metaKey('baseRevision'),
  installed: metaKey('installed'),
  damaged: metaKey('damaged'),
  retention: metaKey('retention'),
  unchecked: metaKey('unchecked'),
  index: metaKey('index'),
  grants: metaKey('grants'),
  newGrants: metaKey('newGrants'),
  untimed: metaKey('untimed'),
  walId: metaKey('walId'),
} as const;

/** The membership, as Raft's `ConfState` has it; the store only keeps it. */
export interface Configuration {
  readonly voters: readonly string[];
  readonly votersOutgoing: readonly string[];
  readonly learners: readonly string[];
  readonly learnersNext: readonly string[];
  readonly autoLeave: boolean;
}

/** A configuration without members. */
export const EMPTY_CONFIGURATION: Configuration = {
  voters: [],
  votersOutgoing: [],
  learners: [],
  learnersNext: [],
  autoLeave: false,
};

/** The state's applied position, hashes and configuration. */
export interface AppliedRecord {
  readonly index: number;
  readonly term: number;
  readonly revision: Revision;
  readonly compactRevision: Revision;
  readonly stateHash: Hash128;
  /** See `TableSums.crc`. */
  readonly tablesCrc: number;
  readonly link: number;
  readonly configuration: Configuration;
}

/** The last position that survives a power failure. The check at open starts here. */
export interface FlushedRecord {
  readonly index: number;
  readonly term: number;
  readonly revision: Revision;
  readonly tablesCrc: number;
  readonly link: number;
}

/** Identifies the snapshot from which a state was installed. */
export type InstalledRecord = Pick<AppliedRecord, 'index' | 'term' | 'configuration'>;

/** The revision of an empty store, and of `baseRevision` where there is no such record. */
export const FIRST_REVISION = 1 as Revision;

/** The state of an empty store: revision 1, nothing compacted. */
export function emptyApplied(): AppliedRecord {
  return {
    index: 0,
    term: 0,
    revision: FIRST_REVISION,
    compactRevision: 0 as Revision,
    stateHash: emptyHash128(),
    tablesCrc: 0,
    link: 0,
    configuration: EMPTY_CONFIGURATION,
  };
}

/** Writes `applied`. */
export function putApplied(writer: RecordWriter, sink: RecordSink, applied: AppliedRecord): void {
  startMeta(writer, META_KEYS.applied);
  writer.varint(applied.index).varint(applied.term);
  writer.varint(applied.revision).varint(applied.compactRevision);
  for (const lane of applied.stateHash) writer.u32(lane >>> 0);
  writer.u32(applied.tablesCrc).u32(applied.link);
  writeConfiguration(writer, applied.configuration);
  writer.putInto(sink);
}

/** Checks and reads `applied`. */
export function decodeApplied(location: string, value: Uint8Array): AppliedRecord {
  return decodeBody(location, META_KEYS.applied, value, (body) => {
    const index = body.next();
    const term = body.next();
    const revision = body.next() as Revision;
    const compactRevision = body.next() as Revision;
    const stateHash = Int32Array.from({ length: 4 }, () => body.u32());
    const tablesCrc = body.u32();
    const link = body.u32();
    const configuration = readConfiguration(body);
    return { index, term, revision, compactRevision, stateHash, tablesCrc, link, configuration };
  });
}

/** Writes `flushed`. */
export function putFlushed(writer: RecordWriter, sink: RecordSink, flushed: FlushedRecord): void {
  startMeta(writer, META_KEYS.flushed);
  writer.varint(flushed.index).varint(flushed.term).varint(flushed.revision);
  writer.u32(flushed.tablesCrc).u32(flushed.link).putInto(sink);
}

/** Checks and reads `flushed`. */
export function decodeFlushed(location: string, value: Uint8Array): FlushedRecord {
  return decodeBody(location, META_KEYS.flushed, value, (body) => {
    const index = body.next();
    const term = body.next();
    const revision = body.next() as Revision;
    return { index, term, revision, tablesCrc: body.u32(), link: body.u32() };
  });
}

/** Writes `installed`. */
export function putInstalled(
  writer: RecordWriter,
  sink: RecordSink,
  { index, term, configuration }: InstalledRecord,
): void {
  startMeta(writer, META_KEYS.installed);
  writer.varint(index).varint(term);
  writeConfiguration(writer, configuration);
  writer.putInto(sink);
}

/** Checks and reads `installed`. */
export function decodeInstalled(location: string, value: Uint8Array): InstalledRecord {
  return decodeBody(location, META_KEYS.installed, value, (body) => {
    const index = body.next();
    return { index, term: body.next(), configuration: readConfiguration(body) };
  });
}

/** Writes a meta record that is one counter. */
export function putMetaCounter(
  writer: RecordWriter,
  sink: RecordSink,
  key: Uint8Array,
  value: number,
): void {
  startMeta(writer, key);
  writer.varint(value).putInto(sink);
}

/** Checks and reads a meta record that is one counter. */
export function decodeMetaCounter(location: string, key: Uint8Array, value: Uint8Array): number {
  return decodeBody(location, key, value, (body) => body.next());
}

/** Writes the cluster's id. */
export function putClusterId(writer: RecordWriter, sink: RecordSink, clusterId: string): void {
  startMeta(writer, META_KEYS.clusterId);
  writer.id(clusterId).putInto(sink);
}

/** Checks and reads the cluster's id. */
export function decodeClusterId(location: string, value: Uint8Array): string {
  return decodeBody(location, META_KEYS.clusterId, value, (body) => body.id());
}

/** Writes the ID of the WAL that a sole voter's state belongs to. */
export function putWalId(writer: RecordWriter, sink: RecordSink, logId: string): void {
  startMeta(writer, META_KEYS.walId);
  writer.id(logId).putInto(sink);
}

/** Checks and reads `walId`. */
export function decodeWalId(location: string, value: Uint8Array): string {
  return decodeBody(location, META_KEYS.walId, value, (body) => body.id());
}

/** Writes `damaged`. */
export function putDamaged(writer: RecordWriter, sink: RecordSink, failure: string): void {
  startMeta(writer, META_KEYS.damaged);
  writer.raw(utf8(failure)).putInto(sink);
}

/** Checks and reads `damaged`. */
export function decodeDamaged(location: string, value: Uint8Array): string {
  return decodeBody(location, META_KEYS.damaged, value, (body) => fromUtf8(body.rest()));
}

function startMeta(writer: RecordWriter, key: Uint8Array): void {
  writer.key(NAMESPACE.meta).raw(key.subarray(1)).body();
}

/** Every batch stores the configuration, which seldom changes. */
const encodedConfigurations = new WeakMap<Configuration, Uint8Array>();

function writeConfiguration(writer: RecordWriter, configuration: Configuration): void {
  const encoded = encodedConfigurations.get(configuration);
  if (encoded !== undefined) {
    writer.raw(encoded);
    return;
  }
  const start = writer.bodySoFar().length;
  const { voters, votersOutgoing, learners, learnersNext, autoLeave } = configuration;
  for (const ids of [voters, votersOutgoing, learners, learnersNext]) {
    writer.varint(ids.length);
    for (const id of ids) writer.id(id);
  }
  writer.u8(autoLeave ? 1 : 0);
  encodedConfigurations.set(configuration, copyBytes(writer.bodySoFar().subarray(start)));
}

function readConfiguration(body: BodyReader): Configuration {
  return {
    voters: readIds(body),
    votersOutgoing: readIds(body),
    learners: readIds(body),
    learnersNext: readIds(body),
    autoLeave: body.u8() === 1,
  };
}

function readIds(body: BodyReader): string[] {
  return Array.from({ length: body.next() }, () => body.id());
}
