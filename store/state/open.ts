/** Opens a state: initializes an empty engine, or checks and loads an existing one. */
import type { Alarms } from '../alarm';
import { EMPTY_AUTH_TABLE, type AuthTable } from '../auth';
import { readAll, type KvEngine } from '../engine';
import { storeError } from '../errors';
import type { Revision } from '../kv';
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
  decodeSweep,
  decodeSweeping,
  EMPTY_CONFIGURATION,
  emptyApplied,
  initialConfiguration,
  initialMemberTable,
  isKnownSchema,
  LATEST_SCHEMA_VERSION,
  META_KEYS,
  NAMESPACE,
  namespaceBounds,
  putApplied,
  putClusterId,
  putFlushed,
  putMember,
  putMetaCounter,
  RecordWriter,
  SessionTable,
  SweepQueue,
  USUAL_SCHEMA_VERSION,
  type AppliedRecord,
  type FlushedRecord,
  type LeaseRecord,
  type MemberTable,
  type PeerAddress,
} from '../mvcc';
import { DEFAULT_TUNING } from '../tuning';
import type { AppliedPosition } from './apply/batch-result';
import { checkIntegrity } from './integrity/integrity';
import { openCounts, type OpenedCounts } from './read/open-counts';
import { openRetained, type OpenedRetained } from './retained/open-retained';
import type { StateStoreOptions } from './state-options';

/** The parts of a state that are loaded into memory at open. */
export interface OpenedState {
  readonly schema: number;
  readonly sweeps: SweepQueue;
  readonly applied: AppliedRecord;
  readonly flushed: FlushedRecord;
  readonly compactDone: Revision;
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
  readonly counts: OpenedCounts;
}

/** Like {@link openState}, with the retained history's record and the count index. */
export async function loadState(options: StateStoreOptions): Promise<LoadedState> {
  const { engine, clusterId, initialMembers = [], clock, tuning = DEFAULT_TUNING } = options;
  const isFounding = initialMembers.length > 0 && (await isEmpty(engine));
  const opened = await openState(engine, clusterId, initialMembers);
  const retained = await openRetained(engine, { ...opened, isFounding }, clock);
  return { ...opened, retained, counts: await openCounts(engine, opened, tuning) };
}

/**
 * Opens the state in `engine`, which must be empty or hold a whole state of this cluster. An empty
 * one begins with `initialMembers`, without any if this member is to join a cluster.
 */
export async function openState(
  engine: KvEngine,
  clusterId: string,
  initialMembers: readonly PeerAddress[],
): Promise<OpenedState> {
  if (await isEmpty(engine)) return create(engine, clusterId, initialMembers);
  const schema = checkIdentity(engine, clusterId);
  refuseDamaged(engine);
  const sweeps = await readSweeps(engine);
  const applied = decodeApplied(engine.location, required(engine, 'applied'));
  const flushed = decodeFlushed(engine.location, required(engine, 'flushed'));
  await checkIntegrity(engine, applied, flushed, sweeps);
  const done = engine.getSync(META_KEYS.compactDone);
  const compactDone =
    done === undefined ? 0 : decodeMetaCounter(engine.location, META_KEYS.compactDone, done);
  const leases = await readLeases(engine);
  const members = await readMembers(engine);
  const alarms = await readAlarms(engine);
  const auth = await readAuth(engine);
  const installed = readInstalled(engine);
  const records = await readAll(engine, namespaceBounds(NAMESPACE.session));
  const sessions = SessionTable.decode(engine.location, records);
  return {
    schema,
    applied,
    flushed,
    compactDone: compactDone as Revision,
    leases,
    members,
    alarms,
    auth,
    sessions,
    sweeps,
    installed,
  };
}

async function isEmpty(engine: KvEngine): Promise<boolean> {
  const iterator = engine.iterate({ start: new Uint8Array(0) }, { keysOnly: true });
  const first = await iterator.next(1);
  await iterator.close();
  return first.length === 0;
}

async function create(
  engine: KvEngine,
  clusterId: string,
  initialMembers: readonly PeerAddress[],
): Promise<OpenedState> {
  const members = initialMemberTable(initialMembers);
  const configuration =
    initialMembers.length === 0 ? EMPTY_CONFIGURATION : initialConfiguration(initialMembers);
  const applied = { ...emptyApplied(), configuration };
  const { index, term, revision, logCrc, link } = applied;
  const flushed = { index, term, revision, logCrc, link };
  const writer = new RecordWriter();
  const batch = engine.batch();
  putMetaCounter(writer, batch, META_KEYS.schema, USUAL_SCHEMA_VERSION);
  putClusterId(writer, batch, clusterId);
  putApplied(writer, batch, applied);
  putFlushed(writer, batch, flushed);
  for (const member of members.members.values()) putMember(writer, batch, member);
  await batch.write({ sync: true });
  const compactDone = 0 as Revision;
  const leases = new Map<string, LeaseRecord>();
  const sessions = new SessionTable();
  return {
    schema: USUAL_SCHEMA_VERSION,
    sweeps: SweepQueue.EMPTY,
    applied,
    flushed,
    compactDone,
    leases,
    members,
    alarms: [],
    auth: EMPTY_AUTH_TABLE,
    sessions,
    installed: undefined,
  };
}

/** Returns the layout on disk. */
function checkIdentity(engine: KvEngine, clusterId: string): number {
  const { location } = engine;
  const schema = decodeMetaCounter(location, META_KEYS.schema, required(engine, 'schema'));
  if (!isKnownSchema(schema)) {
    throw storeError(
      'STORE_INVALID',
      `The store in ${location} has unsupported layout version ${String(schema)} (supported: ` +
        `up to ${String(LATEST_SCHEMA_VERSION)}). Use the keelson version that wrote it, or a newer one`,
    );
  }
  const found = decodeClusterId(location, required(engine, 'clusterId'));
  if (found !== clusterId) {
    throw storeError(
      'STORE_INVALID',
      `The store in ${location} belongs to cluster ${found}, not cluster ${clusterId}. Use ` +
        "this cluster's data directory, or an empty one",
      { details: { location, found, clusterId } },
    );
  }
  return schema;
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

async function readSweeps(engine: KvEngine): Promise<SweepQueue> {
  const { location } = engine;
  const position = engine.getSync(META_KEYS.sweeping);
  if (position === undefined) return SweepQueue.EMPTY;
  const records = await readAll(engine, namespaceBounds(NAMESPACE.sweep));
  const sweeps = records.map(({ key, value }) => decodeSweep(location, key, value));
  return decodeSweeping(location, position, sweeps);
}

async function readLeases(engine: KvEngine): Promise<Map<string, LeaseRecord>> {
  const leases = new Map<string, LeaseRecord>();
  for (const { key, value } of await readAll(engine, namespaceBounds(NAMESPACE.lease))) {
    const lease = decodeLease(engine.location, key, value);
    leases.set(lease.leaseId, lease);
  }
  return leases;
}

async function readAlarms(engine: KvEngine): Promise<Alarms> {
  const entries = await readAll(engine, namespaceBounds(NAMESPACE.alarm));
  return entries.map(({ key, value }) => decodeAlarm(engine.location, key, value));
}

async function readAuth(engine: KvEngine): Promise<AuthTable> {
  const { auth, user, role } = NAMESPACE;
  const parts = await Promise.all(
    [auth, user, role].map((namespace) => readAll(engine, namespaceBounds(namespace))),
  );
  return decodeAuth(engine.location, parts.flat());
}

async function readMembers(engine: KvEngine): Promise<MemberTable> {
  const { location } = engine;
  const present = await readAll(engine, namespaceBounds(NAMESPACE.member));
  const gone = await readAll(engine, namespaceBounds(NAMESPACE.removedMember));
  const members = present.map(({ key, value }) => decodeMember(location, key, value));
  const removed = gone.map(({ key, value }) => decodeRemovedMember(location, key, value));
  return {
    members: new Map(members.map((member) => [member.memberId, member])),
    removed: new Map(removed.map((member) => [member.memberId, member])),
  };
}
