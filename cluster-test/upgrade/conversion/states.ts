/** Moves an old state into today's engines, and describes a state of either release. */
import { deepStrictEqual } from 'node:assert';
import { bytesId, EMPTY_BYTES, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { MemoryEngineSet, readAll, type EngineEntry, type KvEngine } from '../../../store/engine';
import type { EngineSet } from '../../../store/engine';
import type { WatchEvent } from '../../../store/kv';
import { openCurrentLayout, type ConversionOptions } from '../../../store/legacy';
import { OLD_NAMESPACE } from '../../../store/legacy/records';
import { addToStateHash, emptyApplied, META_KEYS, putApplied } from '../../../store/mvcc';
import { putClusterId, putFlushed, putMetaCounter, RecordWriter } from '../../../store/mvcc';
import type { StateStore } from '../../../store/state';
import { ALL, at, CLUSTER } from '../../../store/state/test-support';

/** Between these first and last revisions, the events alone show the history. */
const LISTS_AT_ENDS = 8;

/** Throws unless both are equal, whatever holds their bytes. */
export function expectSame(what: string, found: unknown, wanted: unknown): void {
  deepStrictEqual({ [what]: plain(found) }, { [what]: plain(wanted) });
}

function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return bytesId(value);
  if (value instanceof Error) return (value as Error & { code?: string }).code ?? value;
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== 'object' || value === null) return value;
  const fields = Object.entries(value).filter(([, each]) => each !== undefined);
  return Object.fromEntries(fields.map(([name, each]) => [name, plain(each)]));
}

/** All records of an engine. */
export function recordsOf(engine: KvEngine): Promise<EngineEntry[]> {
  return readAll(engine, { start: EMPTY_BYTES });
}

/** Durably writes records. */
export function fill(engine: KvEngine, records: readonly EngineEntry[]): Promise<void> {
  const batch = engine.batch();
  for (const { key, value } of records) batch.put(key, value);
  return batch.write({ sync: true });
}

/** Fills the active engine of an empty set. */
export async function enginesWith(
  records: readonly EngineEntry[],
  engines = new MemoryEngineSet(),
): Promise<MemoryEngineSet> {
  await fill(engines.current, records);
  return engines;
}

/** The records of a state of 0.9.0 that has these keys and values, and no history. */
export function oldStateOf(pairs: readonly (readonly [string, Uint8Array])[]): EngineEntry[] {
  const writer = new RecordWriter();
  const records: EngineEntry[] = [];
  const sink = {
    put: (key: Uint8Array, value: Uint8Array) => void records.push({ key, value }),
    delete: () => undefined,
  };
  const revision = at(pairs.length + 1);
  const applied = { ...emptyApplied(), revision, compactRevision: at(revision + 1) };
  for (const [i, [key, value]] of pairs.entries()) {
    writer.key(OLD_NAMESPACE.current).raw(utf8(key)).body();
    writer
      .varint(i + 2)
      .varint(i + 2)
      .varint(0)
      .varint(1)
      .optionalId(NO_ID)
      .raw(value)
      .putInto(sink);
  }
  for (const { key, value } of records) {
    addToStateHash(applied.stateHash, { engineKey: key, engineValue: value });
  }
  putMetaCounter(writer, sink, META_KEYS.schema, 4);
  putClusterId(writer, sink, CLUSTER);
  putApplied(writer, sink, applied);
  putFlushed(writer, sink, applied);
  return records;
}

/** Opens the engine as a start does. */
export function convert(
  engines: EngineSet,
  options: Partial<ConversionOptions> = {},
): Promise<KvEngine> {
  return openCurrentLayout(engines, { clusterId: CLUSTER, clock: new ManualClock(), ...options });
}

/** What members compare, and what a client can read, down to the retained history. */
export async function describeState(store: StateStore): Promise<object> {
  const revision = store.revision();
  const first = Math.max(1, store.retainer.retainedRevision);
  const lists = [];
  const events: WatchEvent[] = [];
  for (let each = first; each <= revision; each++) {
    if (each >= first + LISTS_AT_ENDS && each <= revision - LISTS_AT_ENDS) continue;
    const request = { range: ALL, revision: at(each), limit: 0 };
    lists.push((await store.retained.list(request)).keyValues);
  }
  for (let next = { revision: at(first + 1), sub: 0 }; next.revision <= revision;) {
    const page = await store.retained.events({ range: ALL, noPuts: false, ...next });
    events.push(...page.events);
    next = page.next;
  }
  return {
    applied: store.applied(),
    stateHash: store.stateHash(),
    historyHash: await store.events.historyHash(at(0)),
    first,
    lists,
    events,
  };
}
