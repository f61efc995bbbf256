/** Opens a state: initializes an empty engine, or checks and loads an existing one. */
import type { KvEngine } from '../engine';
import { storeError } from '../errors';
import {
  corrupt,
  decodeApplied,
  decodeClusterId,
  decodeDamaged,
  decodeFlushed,
  decodeInstalled,
  decodeMetaCounter,
  EMPTY_CONFIGURATION,
  emptyApplied,
  FIRST_REVISION,
  initialConfiguration,
  initialMemberTable,
  META_KEYS,
  putApplied,
  putClusterId,
  putFlushed,
  putMember,
  putMetaCounter,
  RecordWriter,
  SCHEMA_VERSION,
  TableSums,
  type AppliedRecord,
  type FlushedRecord,
  type HistoryStart,
  type PeerAddress,
} from '../mvcc';
import { DEFAULT_TUNING, type StoreTuning } from '../tuning';
import type { AppliedPosition } from './apply/batch-result';
import { checkIntegrity } from './integrity/integrity';
import { openIndex, type IndexOptions, type OpenedIndex } from './open-index';
import { checkTables, openTables, type OpenedTables } from './open-tables';
import { openRetained, type OpenedRetained } from './retained/open-retained';
import type { StateStoreOptions } from './state-options';

/** Where a state and its history are. */
interface Position extends HistoryStart {
  readonly applied: AppliedRecord;
  readonly flushed: FlushedRecord;
}

/** The parts of a state that are loaded into memory at open. */
export interface OpenedState extends OpenedIndex, OpenedTables, Position {
  /** See `StateStore.installedSnapshot`. */
  readonly installed: AppliedPosition | undefined;
}

/** What a state that is to serve loads too. */
export interface LoadedState extends OpenedState {
  readonly retained: OpenedRetained;
}

/** How a state is opened. */
export interface OpenOptions extends Partial<IndexOptions> {
  readonly clusterId: string;
  /** What an empty engine begins with. None if this member is to join a cluster. */
  readonly initialMembers?: readonly PeerAddress[];
}

/** Like {@link openState}, with the retained history's record. */
export async function loadState(
  options: StateStoreOptions,
  built?: OpenedIndex,
): Promise<LoadedState> {
  const { engine, initialMembers = [], clock } = options;
  const isFounding = initialMembers.length > 0 && (await isEmpty(engine));
  const opened = await openState(engine, options, built);
  return { ...opened, retained: await openRetained(engine, { ...opened, isFounding }, clock) };
}

/**
 * Opens the state in `engine`, which must be empty or hold a whole state of this cluster. `built`
 * is its index, if the import that filled the engine has one.
 */
export async function openState(
  engine: KvEngine,
  { clusterId, initialMembers = [], tuning = DEFAULT_TUNING, onGrown }: OpenOptions,
  built?: OpenedIndex,
): Promise<OpenedState> {
  if (await isEmpty(engine)) await create(engine, clusterId, initialMembers);
  const position = await readPosition(engine, clusterId);
  const { revision } = position.applied;
  const sums = new TableSums();
  const tables = await openTables(engine, sums);
  const opened = built ?? (await openIndex(engine, { ...position, revision }, { tuning, onGrown }));
  checkSums(engine, position, sums, opened);
  return { ...opened, ...position, ...tables, installed: readInstalled(engine) };
}

/** Runs the checks of {@link openState} on a whole state, and keeps only its index. */
export async function checkState(
  engine: KvEngine,
  clusterId: string,
  tuning: StoreTuning,
): Promise<OpenedIndex> {
  const position = await readPosition(engine, clusterId);
  const { revision } = position.applied;
  const sums = new TableSums();
  await checkTables(engine, sums);
  const opened = await openIndex(engine, { ...position, revision }, { tuning });
  checkSums(engine, position, sums, opened);
  return opened;
}

async function readPosition(engine: KvEngine, clusterId: string): Promise<Position> {
  const { location } = engine;
  checkLayout(engine);
  checkOwner(engine, clusterId);
  const applied = decodeApplied(location, required(engine, 'applied'));
  const flushed = decodeFlushed(location, required(engine, 'flushed'));
  await checkIntegrity(engine, applied, flushed);
  const compactDone = readCounter(engine, META_KEYS.compactDone) ?? 0;
  const baseRevision = readCounter(engine, META_KEYS.baseRevision) ?? FIRST_REVISION;
  return { applied, flushed, compactDone, baseRevision };
}

function checkSums(
  { location }: KvEngine,
  { applied }: Position,
  sums: TableSums,
  { index }: OpenedIndex,
): void {
  const mismatch = sums.mismatch(applied, index.hash);
  if (mismatch !== undefined) throw corrupt(location, mismatch);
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
