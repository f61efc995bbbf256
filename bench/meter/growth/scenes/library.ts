/** The scenes of what only `keelson/store` offers. */
import { constant, expectCount, freshName, linear, times, type Scene } from '../scene';
import type { Library } from '../subjects/library';
import { queueScene } from './queue';

/** Typed values and Web Locks. */
export const LIBRARY_SCENES: readonly Scene<Library>[] = [
  {
    things: 'typed values that expire',
    size: 900,
    add: ({ kv }, index) => kv.values('/values/').set(`k${index}`, { index }, { ttlSeconds: 900 }),
    jobs: {
      update: constant(({ kv }) => kv.values('/values/').update('k0', freshName)),
      'list the last': constant(({ kv }) =>
        kv.values('/values/').list({ reverse: true, limit: 1 }),
      ),
      'open a live view': linear(async ({ kv }) => {
        const steps = kv.values('/values/').live()[Symbol.asyncIterator]();
        await steps.next();
        await steps.return?.();
      }),
    },
  },
  {
    things: 'callers or keys',
    size: 12,
    jobs: {
      'update one key at once': linear(async ({ kv }, size) => {
        const counters = kv.values<number>('/counters/');
        const key = freshName();
        await Promise.all(times(size, () => counters.update(key, (count = 0) => count + 1)));
        expectCount(await counters.get(key), size);
      }),
      'read and write in a transaction': linear(({ kv }, size) =>
        kv.transaction(async (tx) => {
          const counters = kv.values<number>('/counters/');
          for (const key of times(size, String)) {
            tx.set(counters, key, ((await tx.get(counters, key)) ?? 0) + 1);
          }
        }),
      ),
    },
  },
  queueScene(
    'waiters of a Web Lock',
    '/web-locks/',
    ({ kv }) =>
      new Promise((onHeld) => {
        void kv.locks.request('queue', () => new Promise<void>((release) => onHeld(release)));
      }),
  ),
];
