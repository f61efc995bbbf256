/**
 * Wraps the calls with which the engine enters LevelDB or verifies a table, in this process. They
 * have no injected port, and a run must be able to delay them, fail them and see their order.
 */
import { UnverifiedLinks } from '../../../store/engine/level/verification/unverified-links';
import { Compactions } from '../../../store/engine/level/read-write/compactions';
import { LevelReads } from '../../../store/engine/level/read-write/reads';
import { LevelSnapshots } from '../../../store/engine/level/read-write/snapshots';

/** What a run does at those calls. A read is identified by its array of keys. */
export interface Taps {
  /** May throw, as LevelDB's write would. */
  beforeWrite(): void;
  /** Whether LevelDB merges all tables after this flush, as it may at any time. */
  mergesAll(): boolean;
  /** LevelDB has the values, and its thread is about to say so. */
  afterLookup(read: object): Promise<void>;
  /** The engine hands out the values. */
  afterRead(read: object): void;
  beforeVerifying(): Promise<void>;
  verified(tableNumber: number): void;
}

type Method = (...given: never[]) => unknown;
/** Calls the original method, by default with the caller's arguments. */
type Call<Original extends Method> = (
  changed?: Readonly<Parameters<Original>>,
) => ReturnType<Original>;

const ALL_KEYS = [Uint8Array.of(0), Uint8Array.of(0xff, 0xff)] as const;

/** Replaces a method by one that gets the original call as a function. Returns how to undo that. */
function wrap<Name extends string, Owner extends Record<Name, Method>>(
  owner: Owner,
  name: Name,
  around: (call: Call<Owner[Name]>, ...given: Parameters<Owner[Name]>) => unknown,
): () => void {
  const original = owner[name];
  Reflect.set(owner, name, function (this: Owner, ...given: Parameters<Owner[Name]>) {
    const call: Call<Owner[Name]> = (changed = given) =>
      original.apply(this, [...changed]) as ReturnType<Owner[Name]>;
    return around(call, ...given);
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
    // Unlike LevelDB's own merges, this one is manual, so the engine must know of it (S79).
    wrap(Compactions.prototype, 'start', (call) => call(taps.mergesAll() ? ALL_KEYS : undefined)),
    wrap(LevelSnapshots.prototype, 'getMany', async (call, keys) => {
      const values = await call();
      await taps.afterLookup(keys);
      return values;
    }),
    wrap(LevelReads.prototype, 'getMany', async (call, keys) => {
      const values = await call();
      taps.afterRead(keys);
      return values;
    }),
    wrap(UnverifiedLinks.prototype, 'check', async (call, { number }) => {
      await taps.beforeVerifying();
      await call();
      taps.verified(number);
    }),
    wrap(UnverifiedLinks.prototype, 'checkSync', (call, { number }) => {
      call();
      taps.verified(number);
    }),
  ];
  return () => removals.forEach((remove) => remove());
}
