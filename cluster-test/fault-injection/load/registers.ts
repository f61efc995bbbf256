/**
 * Single store keys that are written, deleted and read. Half of the writes are unconditional, so
 * that only the store's deduplication keeps them from being applied twice.
 */
import { ANY } from '../history/record';
import { several, type Workload } from './workload';

const FOLDER = '/load/registers/';
const KEYS = 20;
const CLIENTS = 6;

/** Clients that use all keys at random. */
export const registers: Workload = ({ random, store }) =>
  several(CLIENTS, (number) => {
    const client = store(`registers-${number}`);
    const own = random.fork(client.client);
    /** Each key's modRevision as this client last saw it, which is often stale. */
    const known = new Map<string, number>();
    let writes = 0;
    const next = async (): Promise<void> => {
      const key = `${FOLDER}${own.below(KEYS)}`;
      const dice = own.unit();
      if (dice < 0.3) {
        const freshness = dice < 0.1 ? 'session' : 'linearizable';
        const read = await client.read(key, { freshness });
        if (read !== undefined) known.set(key, read.found[0]?.[2] ?? 0);
        return;
      }
      const expected = dice < 0.65 ? ANY : (known.get(key) ?? 0);
      const isDeletion = dice > 0.93 && expected > 0;
      const value = isDeletion ? '' : `${number}.${++writes}`;
      const { outcome, revision } = await client.write([[key, value, expected]]);
      if (outcome === 'done') known.set(key, isDeletion ? 0 : revision);
      else known.delete(key);
    };
    return { pauseMs: 15, next };
  });

/** Paginated lists, which must show one revision while the keys change. */
export const registerLists: Workload = ({ random, store }) =>
  several(2, (number) => {
    const client = store(`lists-${number}`);
    const own = random.fork(client.client);
    const next = async (): Promise<void> => {
      const freshness = own.unit() < 0.3 ? 'session' : 'linearizable';
      await client.read(FOLDER, { freshness, pageSize: 1 + own.below(KEYS) });
    };
    return { pauseMs: 60, next };
  });

/**
 * Reads at a fixed rate, without waiting for responses. So a paused leader always has some in its
 * sockets, and when it resumes it must not serve them from stale state.
 */
export const steadyReads: Workload = ({ random, store }) =>
  several(3, (number) => {
    const client = store(`steady-${number}`);
    const own = random.fork(client.client);
    const next = (): Promise<void> => {
      // Not awaited. Each has a deadline, so at most a hundred are pending.
      void client.read(`${FOLDER}${own.below(KEYS)}`);
      return Promise.resolve();
    };
    return { pauseMs: 100, next };
  });
