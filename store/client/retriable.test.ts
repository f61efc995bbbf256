/** `retriable` where it depends on more than the code. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { startReplicas } from './test-support';

t.test('a lost lock ends every call with its signal, but may be asked for again', async (t) => {
  const { connect, run, simulator } = await startReplicas('lost');
  const { store, isolate } = connect();
  const lost = { code: 'STORE_TIMEOUT', message: /is lost/ };
  const holding = store.withLock(
    'job',
    async ({ signal }) => {
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      const error: unknown = await store.put('key', '1', { signal }).catch((it: unknown) => it);
      t.equal(error, signal.reason);
      t.match(error, { ...lost, retriable: false });
    },
    { ttlSeconds: 5 },
  );
  const waiting = store.lock('job', { ttlSeconds: 5 });
  const calls: Promise<unknown>[] = [holding, waiting];
  const failures = calls.map((call) => t.rejects(call, { ...lost, retriable: true }));
  await simulator.runFor(1_000);
  isolate();
  await run(Promise.all(failures));
});

t.test('a write in flight at a close has an unknown outcome, and is not retriable', async (t) => {
  const { connect, run, simulator } = await startReplicas('close');
  const { store } = connect();
  await simulator.runFor(2_000);
  await run(store.put('key', '1'));
  const expected = { code: 'STORE_CONNECTION_LOST', outcome: 'unknown', retriable: false };
  const failure = t.rejects(store.put('key', '2'), expected);
  // The frame leaves, but no virtual time passes for a response.
  await setImmediate();
  store.close();
  await run(failure);
});
