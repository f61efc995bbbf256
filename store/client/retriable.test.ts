/** `retriable` where it depends on more than the code. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { whenAborted } from '../../base/async/abortable';
import { finalError } from '../errors';
import { fromWireFailure } from '../wire/wire-failure';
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

t.test("a call whose lock is lost rejects with the signal's reason itself", async (t) => {
  const { connect, run, simulator } = await startReplicas('reason');
  const { store, isolate } = connect();
  const signals: AbortSignal[] = [];
  const work = ({ signal }: { signal: AbortSignal }) => {
    signals.push(signal);
    return new Promise((resolve) => signal.addEventListener('abort', resolve));
  };
  const options = { ttlSeconds: 5 };
  const calls = [store.withLock('job', work, options), store.locks.request('job', options, work)];
  const failures = calls.map((call) => call.catch((error: unknown) => error));
  await simulator.runFor(1_000);
  isolate();
  for (const error of await run(Promise.all(failures))) {
    t.ok(signals.some(({ reason }) => reason === error));
    t.match(error, { code: 'STORE_TIMEOUT', retriable: true });
  }
});

t.test("a wait with a lost lease's signal is not retriable", async (t) => {
  const { connect, run, simulator } = await startReplicas('nested');
  const { store, isolate } = connect();
  const { signal } = await run(store.lease(5));
  await run(connect().store.lock('job'));
  const expected = { code: 'STORE_TIMEOUT', retriable: false };
  const failure = t.rejects(store.lock('job', { signal, ttlSeconds: 60 }), expected);
  await simulator.runFor(1_000);
  isolate();
  await run(failure);
});

t.test('a disposal handles the failure of a revocation that nothing awaits', async (t) => {
  const { connect, run } = await startReplicas('unawaited');
  const { store, isolate } = connect();
  const lease = await run(store.lease(600));
  isolate();
  // An unhandled rejection would fail this test.
  void lease.revoke();
  await t.resolves(run(lease[Symbol.asyncDispose]()));
  await setImmediate();
});

t.test('a lost lock is not retriable once its client is closed', async (t) => {
  const { connect, run } = await startReplicas('lost and closed');
  const { store, isolate } = connect();
  const work = async ({ signal }: { signal: AbortSignal }) => {
    isolate();
    await whenAborted(signal);
    store.close();
  };
  const holding = store.withLock('job', work, { ttlSeconds: 5 });
  await t.rejects(run(holding), { code: 'STORE_TIMEOUT', retriable: false });
});

t.test('a write that is aborted in flight is final if the reason is', async (t) => {
  const { connect, run } = await startReplicas('aborted');
  const { store } = connect();
  await run(store.put('key', '1'));
  for (const [reason, retriable] of [
    [new Error('late'), true],
    [finalError('STORE_STOPPED', 'closed'), false],
  ] as const) {
    const controller = new AbortController();
    const writing = store.put('key', '2', { signal: controller.signal });
    const failure = t.rejects(writing, { code: 'STORE_TIMEOUT', outcome: 'unknown', retriable });
    await setImmediate();
    controller.abort(reason);
    await run(failure);
  }
});

t.test('a code of a later release promises no retry', (t) => {
  const error = fromWireFailure({ code: 'STORE_LATER', message: '', details: {} });
  t.match(error, { outcome: 'unknown', retriable: false });
  t.end();
});
