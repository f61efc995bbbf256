/** Reads current records from the engine, wherever sweeps keep them (`mvcc/sweep-queue.ts`). */
import { readValue } from '../../engine';
import type { EngineIterateOptions, EngineIterator, EngineSnapshot, KvEngine } from '../../engine';
import type { KeyRange } from '../../kv';
import {
  currentBounds,
  currentKey,
  currentKeyOfShadow,
  decodeCurrent,
  type CurrentRecord,
  type KnownKeys,
  type SweepQueue,
} from '../../mvcc';
import { iterateLookups } from './lookups';
import type { ReadView } from './read-view';

/** A key's record, from `snapshot` or else the latest state. */
export function readCurrent(
  engine: KvEngine,
  sweeps: SweepQueue,
  key: Uint8Array,
  snapshot?: EngineSnapshot,
): CurrentRecord | undefined {
  const engineKey = currentKey(key);
  const value = engine.getSync(sweeps.shadowKeyOf(key) ?? engineKey, { snapshot });
  return value && decodeCurrent(engine.location, engineKey, value);
}

/** Like {@link readCurrent}, but the snapshot may be iterator-backed. */
export async function fetchCurrent(
  engine: KvEngine,
  sweeps: SweepQueue,
  key: Uint8Array,
  snapshot: EngineSnapshot | undefined,
): Promise<CurrentRecord | undefined> {
  const engineKey = currentKey(key);
  const value = await readValue(engine, sweeps.shadowKeyOf(key) ?? engineKey, snapshot);
  return value && decodeCurrent(engine.location, engineKey, value);
}

/**
 * Iterates over the records of a range, all under their keys in the current column. With sweeps, it
 * only runs forward. Without a snapshot, the state must not change meanwhile.
 */
export function iterateCurrent(
  engine: KvEngine,
  sweeps: SweepQueue,
  range: KeyRange,
  options: EngineIterateOptions = {},
): EngineIterator {
  if (sweeps.sweeps.length === 0) return engine.iterate(currentBounds(range), options);
  const parts = sweeps.split(range).reverse();
  let iterator: EngineIterator | undefined;
  return {
    async next(count) {
      for (let part = parts.at(-1); part !== undefined; part = parts.at(-1)) {
        iterator ??= engine.iterate(part.bounds, options);
        const chunk = await iterator.next(count);
        if (chunk.length > 0) {
          if (!part.isShadow) return chunk;
          return chunk.map(({ key, value }) => ({ key: currentKeyOfShadow(key), value }));
        }
        await iterator.close();
        iterator = undefined;
        parts.pop();
      }
      return [];
    },
    async close() {
      parts.length = 0;
      await iterator?.close();
    },
  };
}

/** Like {@link iterateCurrent}, forward and without sweeps, but looks the known keys up. */
export function iterateKnown(
  engine: KvEngine,
  view: ReadView,
  range: KeyRange,
  { ids, rest }: KnownKeys,
  options: EngineIterateOptions,
): EngineIterator {
  const { snapshot } = view;
  const lookups = iterateLookups(engine, view, ids, (id) => currentKey(bytesOf(id)));
  let scan = rest && engine.iterate(currentBounds(rest), options);
  let done = 0;
  return {
    async next(count) {
      const id = ids[done];
      if (id !== undefined && !snapshot.isIteratorBacked) {
        const chunk = await lookups.next(count);
        done += chunk.length;
        return chunk;
      }
      if (id !== undefined) {
        // Each lookup would now take a trip through the event loop.
        await scan?.close();
        scan = engine.iterate(currentBounds({ start: bytesOf(id), end: range.end }), options);
        done = ids.length;
      }
      return (await scan?.next(count)) ?? [];
    },
    close: async () => scan?.close(),
  };
}

function bytesOf(id: string): Uint8Array {
  return Buffer.from(id, 'latin1');
}
