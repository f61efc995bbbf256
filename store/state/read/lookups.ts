/** Reads records whose keys are known, in groups that bound the memory of their values (S9). */
import type { EngineEntry, EngineIterator, EngineSnapshot, KvEngine } from '../../engine';
import { corrupt, describeKey } from '../../mvcc';

/** Sizes are unknown before a read, so the first group is small. */
export const GROUP = { recordsMin: 4, recordsMax: 32, bytes: 1024 * 1024 } as const;

/** The size of the group that follows one whose largest record had `bytes`. */
export function groupSizeAfter(bytes: number): number {
  return Math.max(GROUP.recordsMin, Math.min(Math.floor(GROUP.bytes / bytes), GROUP.recordsMax));
}

/** Iterates over the records of `keys`. A missing one is corruption. */
export function iterateLookups(
  engine: KvEngine,
  snapshot: EngineSnapshot,
  keys: readonly Uint8Array[],
): EngineIterator {
  let groupSize: number = GROUP.recordsMin;
  let done = 0;
  return {
    async next(count) {
      const group = keys.slice(done, done + Math.min(count, groupSize));
      done += group.length;
      const values = await engine.getMany(group, { snapshot });
      groupSize = groupSizeAfter(Math.max(1, ...values.map((value) => value?.length ?? 0)));
      return group.map((key, at): EngineEntry => {
        const value = values[at];
        if (value !== undefined) return { key, value };
        throw corrupt(engine.location, `record ${describeKey(key)} is missing`);
      });
    },
    close: () => Promise.resolve(),
  };
}
