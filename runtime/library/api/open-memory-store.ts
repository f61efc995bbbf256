/** A store for `createApiServer` that needs no cluster. */
import { RealClock, systemRandom } from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import type { Kv } from '../../../store';
import { MemoryStore } from './memory-store';

/** Tells `createApiServer` which stores are in memory, without adding to their interface. */
export const MEMORY_KVS = new WeakSet<object>();

/** An MVCC store in this process. Its data ends with it. */
export interface InMemoryStore {
  readonly kv: Kv;
  close(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/** Opens an empty store. Close it after the API server that uses it. */
export async function openMemoryStore(): Promise<InMemoryStore> {
  const context = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };
  const store = await MemoryStore.open(context);
  MEMORY_KVS.add(store.kv);
  const close = (): Promise<void> => store.close();
  return { kv: store.kv, close, [Symbol.asyncDispose]: close };
}
