/**
 * Converts a state of layout 1 to 4 when it is first opened (S60):
 *
 * 1. Read and verify all of it, and check that the disk may suffice.
 * 2. Write it into a new engine, open that as a start would, and check that it is not full.
 * 3. Switch to the new engine, and drop the old one.
 *
 * The old engine is only read. So a crash leaves either it or the whole new one.
 */
import type { Clock } from '../../base/ports/clock';
import { noFaults, type FaultPoint } from '../../base/ports/fault-point';
import { nullLogger, type Logger } from '../../base/ports/logger';
import { chunksOf, type EngineEntry, type EngineSet, type KvEngine } from '../engine';
import { isCorruption, storeError, type StoreError } from '../errors';
import {
  META_KEYS,
  NAMESPACE,
  namespaceBounds,
  putApplied,
  putRetained,
  RecordWriter,
  TABLE_NAMESPACES,
} from '../mvcc';
import { BulkWriter, checkOwner, heldBytesOf, measureTables, openState } from '../state';
import { usedBytesOf, writeFirstIndex } from '../state';
import type { StoreTuning } from '../tuning';
import { checkCapacity, Needs } from './needs';
import { OLD_NAMESPACE } from './records';
import { StateWriter } from './state-writer';
import { hasLegacyLayout, readStoredState, type StoredState } from './stored-state';
import { Translator } from './translator';

/** The owner of an engine set. */
export interface ConversionOptions {
  readonly clusterId: string;
  readonly clock: Clock;
  readonly logger?: Logger | undefined;
  readonly tuning?: StoreTuning | undefined;
  readonly faults?: FaultPoint | undefined;
  /** See `MemoryBudget`. Default: no limit. */
  readonly indexBytes?: number | undefined;
  /** Default: no limit. */
  readonly quotaBytes?: number | undefined;
  /** Fail with {@link OLD_FORMAT} instead of converting. */
  readonly keepsOldFormat?: boolean | undefined;
  /** How the active engine is opened. */
  readonly open?: Parameters<EngineSet['open']>[0];
  /** Called when a conversion begins. */
  readonly onBegin?: () => void;
  /** Called once all of the old state was read. */
  readonly onRead?: () => Promise<void>;
}

/** Why a directory was not opened. Its program may still run the release that wrote it. */
export const OLD_FORMAT =
  'The store has the format of keelson 0.9.0 or older, which a command does not convert. Open it ' +
  "once with this release's openStore, or use the command of the release that wrote it";

const { current, shadow, revisionLog, history } = OLD_NAMESPACE;
const NAMESPACES = [NAMESPACE.journal, current, shadow, revisionLog, history, ...TABLE_NAMESPACES];
/** `unchecked` is not among them, since a conversion checks every record. */
const COPIED_META = [META_KEYS.flushed, META_KEYS.installed, META_KEYS.grants, META_KEYS.untimed];
const LOG_INTERVAL_MS = 5_000;

/**
 * Opens the active engine, after converting it if it is old. Fails with `STORE_CORRUPT` or
 * `STORE_NO_SPACE`, and the old state is then still the active one.
 */
export async function openCurrentLayout(
  engines: EngineSet,
  options: ConversionOptions,
): Promise<KvEngine> {
  const old = await engines.open(options.open);
  if (!hasLegacyLayout(old)) return old;
  if (options.keepsOldFormat === true) throw storeError('STORE_INVALID', OLD_FORMAT);
  const { clock, logger = nullLogger, faults = noFaults } = options;
  const startMs = clock.monotonicMs();
  options.onBegin?.();
  logger.info("converting the state to this release's format", { directory: old.location });
  const engine = await convert(engines, old, options).catch((error: unknown) => {
    throw isCorruption(error) ? withOldRemedy(old, error) : error;
  });
  await faults('convertBeforeSwitch');
  await engines.switchTo(engine);
  await faults('convertAfterSwitch');
  await engines.dropOthers();
  const seconds = Math.round((clock.monotonicMs() - startMs) / 1_000);
  logger.info('converted the state: earlier releases no longer open it', { seconds });
  return engine;
}

async function convert(
  engines: EngineSet,
  old: KvEngine,
  options: ConversionOptions,
): Promise<KvEngine> {
  const { clusterId, tuning } = options;
  await old.verified?.();
  if (old.damage !== undefined) throw old.damage;
  checkOwner(old, clusterId);
  const state = await readStoredState(old);
  const needs = new Needs();
  const translator = new Translator(state);
  for await (const chunk of recordsOf(old, 'verifying', 0, options)) {
    for (const entry of chunk) needs.add(entry, translator.add(entry));
  }
  translator.finish();
  await options.onRead?.();
  await needs.checkDisk(old, await engines.spareBytes?.());
  const engine = await engines.create();
  const writer = new StateWriter(engine, tuning);
  const indexWriter = new BulkWriter(engine, tuning);
  try {
    await copy(old, state, writer, recordsOf(old, 'writing', needs.readBytes, options), options);
    await options.faults?.('convertBeforeCheck');
    // This rebuilds the state hash from the new records, and follows the journal.
    const opened = await openState(engine, {
      clusterId,
      ...(tuning && { tuning }),
      onGrown: (index, changes) => needs.checkMemory(old, index, changes, options.indexBytes),
    });
    const { index, applied, compactDone, alarms } = opened;
    await writeFirstIndex(indexWriter, index, { revision: applied.revision, compactDone }, tuning);
    await indexWriter.finish(() => undefined);
    const fileBytes = await engine.sizeBytes();
    const tables = measureTables(opened);
    const usedBytes = usedBytesOf(index, tables, applied.compactRevision);
    const density = Math.min(1, fileBytes / (heldBytesOf({ index, tables }) + 1));
    checkCapacity(old, { index, tables, usedBytes, fileBytes, density, alarms }, options);
    return engine;
  } catch (error) {
    await Promise.all([writer.bulk.idle(), indexWriter.idle()]);
    await engines.discard(engine);
    throw error;
  }
}

async function copy(
  old: KvEngine,
  state: StoredState,
  writer: StateWriter,
  records: AsyncIterable<readonly EngineEntry[]>,
  { clusterId, faults = noFaults }: ConversionOptions,
): Promise<void> {
  const { bulk } = writer;
  const translator = new Translator(state);
  for await (const chunk of records) {
    for (const entry of chunk) {
      if (entry.key[0] === NAMESPACE.journal) bulk.put(entry.key, entry.value);
      else writer.add(entry, translator.add(entry));
    }
    if (bulk.isDue) await bulk.startWrite();
    await faults('convertAfterChunk');
  }
  await writer.finish(translator, clusterId, (batch, applied) => {
    putApplied(new RecordWriter(), batch, applied);
    if (state.retention !== undefined) putRetained(new RecordWriter(), batch, state.retention);
    for (const key of COPIED_META) {
      const value = old.getSync(key);
      if (value !== undefined) batch.put(key, value);
    }
  });
}

/** Reads the state, and logs the progress. `totalBytes` is 0 if it is unknown. */
async function* recordsOf(
  old: KvEngine,
  step: string,
  totalBytes: number,
  { clock, logger = nullLogger }: ConversionOptions,
): AsyncGenerator<readonly EngineEntry[]> {
  let bytes = 0;
  let loggedMs = clock.monotonicMs();
  for (const namespace of NAMESPACES) {
    for await (const chunk of chunksOf(old.iterate(namespaceBounds(namespace)))) {
      yield chunk;
      for (const { key, value } of chunk) bytes += key.length + value.length;
      if (clock.monotonicMs() - loggedMs < LOG_INTERVAL_MS) continue;
      loggedMs = clock.monotonicMs();
      const share = totalBytes > 0 && { percent: Math.floor((100 * bytes) / totalBytes) };
      logger.info('still converting the state', { step, bytes, ...share });
    }
  }
}

/** Salvage cannot read a damaged state of an old layout. */
function withOldRemedy({ location }: KvEngine, error: StoreError): StoreError {
  const { what = error.message } = error.details;
  const old = `${String(what)}; it is in the format of keelson 0.9.0 or older`;
  return storeError(
    'STORE_CORRUPT',
    `The store in ${location} is corrupt: ${old}. Nothing was changed. A member with peers ` +
      'rebuilds its state from them. For a single member, run keelson snapshot salvage of 0.9.0, ' +
      'and restore that or the latest backup with this release',
    { cause: error, details: { location, what: old } },
  );
}
