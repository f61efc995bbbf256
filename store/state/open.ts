/** Opens a state: initializes an empty engine, or checks and loads an existing one. */
import type { Alarms } from '../alarm';
import type { AuthTable } from '../auth';
import { chunksOf, type EngineEntry, type KvEngine } from '../engine';
import { storeError } from '../errors';
import {
  corrupt,
  decodeAlarm,
  decodeApplied,
  decodeAuth,
  decodeClusterId,
  decodeDamaged,
  decodeFlushed,
  decodeInstalled,
  decodeLease,
  decodeMember,
  decodeMetaCounter,
  decodeRemovedMember,
  EMPTY_CONFIGURATION,
  emptyApplied,
  FIRST_REVISION,
  initialConfiguration,
  initialMemberTable,
  META_KEYS,
  NAMESPACE,
  namespaceBounds,
  putApplied,
  putClusterId,
  putFlushed,
  putMember,
  putMetaCounter,
  RecordWriter,
  SCHEMA_VERSION,
  SessionTable,
  TABLE_NAMESPACES,
  TableSums,
  type AppliedRecord,
  type FlushedRecord,
  type HistoryStart,
  type LeaseRecord,
  type MemberTable,
  type PeerAddress,
} from '../mvcc';
import { DEFAULT_TUNING } from '../tuning';
import type { AppliedPosition } from './apply/batch-result';
import { checkIntegrity } from './integrity/integrity';
import { openIndex, type OpenedIndex } from './open-index';
import { openRetained, type OpenedRetained } from './retained/open-retained';
import type { StateStoreOptions } from './state-options';

/** The parts of a state that are loaded into memory at open. */
export interface OpenedState extends OpenedIndex, HistoryStart {
  readonly applied: AppliedRecord;
  readonly flushed: FlushedRecord;
  readonly leases: Map<string, LeaseRecord>;
  readonly members: MemberTable;
  readonly alarms: Alarms;
  readonly auth: AuthTable;
  readonly sessions: SessionTable;
  /** See `StateStore.installedSnapshot`. */
  readonly installed: AppliedPosition | undefined;
}

/** What a state that is to serve loads too. */
export interface LoadedState extends OpenedState {
  readonly retained: OpenedRetained;
}

/** Like {@link openState}, with the retained history's record. */
export async function loadState(options: StateStoreOptions): Promise<LoadedState> {
  const { engine, clusterId, initialMembers = [], clock, tuning = DEFAULT_TUNING } = options;
  const isFounding = initialMembers.length > 0 && (await isEmpty(engine));
  const opened = await openState(engine, clusterId, initialMembers, tuning);
  return { ...opened, retained: await openRetained(engine, { ...opened, isFounding }, clock) };
}

/**
 * Opens the state in `engine`, which must be empty or hold a whole state of this cluster. An empty
 * one begins with `initialMembers`, without any if this member is to join a cluster.
 */
export async function openState(
  engine: KvEngine,
  clusterId: string,
  initialMembers: readonly PeerAddress[],
  tuning = DEFAULT_TUNING,
): Promise<OpenedState> {
  const { location } = engine;
  if (await isEmpty(engine)) await create(engine, clusterId, initialMembers);
  checkLayout(engine);
  checkOwner(engine, clusterId);
  const applied = decodeApplied(location, required(engine, 'applied'));
  const flushed = decodeFlushed(location, required(engine, 'flushed'));
  await checkIntegrity(engine, applied, flushed);
  const start = {
    compactDone: readCounter(engine, META_KEYS.compactDone) ?? 0,
    baseRevision: readCounter(engine, META_KEYS.baseRevision) ?? FIRST_REVISION,
  };
  const records = await readTables(engine);
  const sums = new TableSums();
  for (const { key, value } of records) sums.put(key, value);
  const tables = decodeTables(location, records);
  const opened = await openIndex(engine, { ...start, revision: applied.revision }, tuning);
  const mismatch = sums.mismatch(applied, opened.index.hash);
  if (mismatch !== undefined) throw corrupt(location, mismatch);
  return { ...opened, ...start, ...tables, applied, flushed, installed: readInstalled(engine) };
}

async function isEmpty(engine: KvEngine): Promise<boolean> {
  // A scan without an end fails if any table is known to be damaged.
  if (engine.getSync(META_KEYS.schema) !== undefined) return false;
  const iterator = engine.iterate({ start: new Uint8Array(0) });
  const first = await iterator.next(1);
  await iterator.close();
  return first.length === 0;
}

async function create(
  engine: KvEngine,
  clusterId: string,
  initialMembers: readonly PeerAddress[],
): Promise<void> {
  const members = initialMemberTable(initialMembers);
  const configuration =
    initialMembers.length === 0 ? EMPTY_CONFIGURATION : initialConfiguration(initialMembers);
  const writer = new RecordWriter();
  const batch = engine.batch();
  const sums = new TableSums();
  for (const member of members.members.values()) {
    for (const sink of [batch, sums]) putMember(writer, sink, member);
  }
  const applied = { ...emptyApplied(), configuration, tablesCrc: sums.crc };
  putMetaCounter(writer, batch, META_KEYS.schema, SCHEMA_VERSION);
  putClusterId(writer, batch, clusterId);
  putApplied(writer, batch, applied);
  putFlushed(writer, batch, applied);
  await batch.write({ sync: true });
}

function checkLayout(engine: KvEngine): void {
  const { location } = engine;
  const schema = decodeMetaCounter(location, META_KEYS.schema, required(engine, 'schema'));
  if (schema === SCHEMA_VERSION) return;
  throw storeError(
    'STORE_INVALID',
    `The store in ${location} has unsupported layout version ${schema} (supported: ` +
      `up to ${SCHEMA_VERSION}). Use the keelson version that wrote it, or a newer one`,
  );
}

/** Throws for a state of another cluster, or one that was found to be corrupt. */
export function checkOwner(engine: KvEngine, clusterId: string): void {
  const { location } = engine;
  const found = decodeClusterId(location, required(engine, 'clusterId'));
  if (found !== clusterId) {
    throw storeError(
      'STORE_INVALID',
      `The store in ${location} belongs to cluster ${found}, not cluster ${clusterId}. Use ` +
        "this cluster's data directory, or an empty one",
      { details: { location, found, clusterId } },
    );
  }
  refuseDamaged(engine);
}

/** Corruption found at run time must survive a restart: the open check would miss it (S7). */
function refuseDamaged(engine: KvEngine): void {
  const value = engine.getSync(META_KEYS.damaged);
  if (value === undefined) return;
  throw storeError('STORE_CORRUPT', decodeDamaged(engine.location, value), {
    details: { location: engine.location },
  });
}

function required(engine: KvEngine, name: keyof typeof META_KEYS): Uint8Array {
  const value = engine.getSync(META_KEYS[name]);
  if (value === undefined) throw corrupt(engine.location, `meta record "${name}" is missing`);
  return value;
}

function readInstalled(engine: KvEngine): AppliedPosition | undefined {
  const value = engine.getSync(META_KEYS.installed);
  if (value === undefined) return undefined;
  const { index, term, configuration } = decodeInstalled(engine.location, value);
  return { index, term, confState: configuration };
}

function readCounter(engine: KvEngine, key: Uint8Array): number | undefined {
  const value = engine.getSync(key);
  return value && decodeMetaCounter(engine.location, key, value);
}

async function readTables(engine: KvEngine): Promise<EngineEntry[]> {
  const { start } = namespaceBounds(TABLE_NAMESPACES[0] as number);
  const { end } = namespaceBounds(TABLE_NAMESPACES.at(-1) as number);
  const records: EngineEntry[] = [];
  for await (const chunk of chunksOf(engine.iterate({ start, end }))) records.push(...chunk);
  return records;
}

function decodeTables(
  location: string,
  records: readonly EngineEntry[],
): Pick<OpenedState, 'leases' | 'members' | 'alarms' | 'auth' | 'sessions'> {
  const within = (...namespaces: number[]): EngineEntry[] =>
    records.filter(({ key }) => namespaces.includes(key[0] as number));
  const decoded = <T>(
    namespace: number,
    decode: (location: string, key: Uint8Array, value: Uint8Array) => T,
  ): T[] => within(namespace).map(({ key, value }) => decode(location, key, value));
  const members = decoded(NAMESPACE.member, decodeMember);
  const removed = decoded(NAMESPACE.removedMember, decodeRemovedMember);
  return {
    leases: new Map(decoded(NAMESPACE.lease, decodeLease).map((each) => [each.leaseId, each])),
    members: {
      members: new Map(members.map((member) => [member.memberId, member])),
      removed: new Map(removed.map((member) => [member.memberId, member])),
    },
    alarms: decoded(NAMESPACE.alarm, decodeAlarm),
    auth: decodeAuth(location, within(NAMESPACE.auth, NAMESPACE.user, NAMESPACE.role)),
    sessions: SessionTable.decode(location, within(NAMESPACE.session)),
  };
}
