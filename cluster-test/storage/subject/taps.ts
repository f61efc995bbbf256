/**
 * Wraps the calls with which the engine enters LevelDB or verifies a table, in this process. They
 * have no injected port, and a run must be able to delay them, fail them and see their order.
 */
import { OriginalTables } from '../../../store/engine/level-originals';
import { LevelReads } from '../../../store/engine/level-reads';
import { LevelSnapshot, LevelSnapshots } from '../../../store/engine/level-snapshots';

/** What a run does at those calls. A read is identified by its array of keys. */
export interface Taps {
  /** May throw, as LevelDB's write would. */
  beforeWrite(): void;
  /** LevelDB has the values, and its thread is about to say so. */
  afterLookup(read: object): Promise<void>;
  /** The engine hands out the values. */
  afterRead(read: object): void;
  beforeVerifying(): Promise<void>;
  verified(tableNumber: number): void;
}

type Method = (...given: never[]) => unknown;

/** Replaces a method by one that gets the original call as a function. Returns how to undo that. */
function wrap<Name extends string, Owner extends Record<Name, Method>>(
  owner: Owner,
  name: Name,
  around: (call: () => ReturnType<Owner[Name]>, ...given: Parameters<Owner[Name]>) => unknown,
): () => void {
  const original = owner[name];
  Reflect.set(owner, name, function (this: Owner, ...given: Parameters<Owner[Name]>) {
    return around(() => original.apply(this, given) as ReturnType<Owner[Name]>, ...given);
  });
  return () => void Reflect.set(owner, name, original);
}

/** Returns how to remove them. */
export function installTaps(taps: Taps): () => void {
  const removals = [
    wrap(LevelSnapshots.prototype, 'write', async (call) => {
      taps.beforeWrite();
      await call();
    }),
    wrap(LevelSnapshot.prototype, 'getMany', async (call, keys) => {
      const values = await call();
      await taps.afterLookup(keys);
      return values;
    }),
    wrap(LevelReads.prototype, 'getMany', async (call, keys) => {
      const values = await call();
      taps.afterRead(keys);
      return values;
    }),
    wrap(OriginalTables.prototype, 'check', async (call, { number }) => {
      await taps.beforeVerifying();
      await call();
      taps.verified(number);
    }),
    wrap(OriginalTables.prototype, 'checkSync', (call, { number }) => {
      call();
      taps.verified(number);
    }),
  ];
  return () => removals.forEach((remove) => remove());
}
