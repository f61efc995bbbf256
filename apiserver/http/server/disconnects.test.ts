/** A client's disconnect must not leak its requests. */
import { once } from 'node:events';
import { connect } from 'node:net';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import t from 'tap';
import {
  FLAG,
  frame,
  FRAME,
  PREFACE,
  requestFields,
} from '../../../base/test-support/http2-frames';
import { startServer } from '../../test-support/test-server';
import { get1, open2, session2, textOf } from '../../test-support/tls-client';

t.test('a disconnect at any moment ends the HTTP/2 watches', { timeout: 20_000 }, async (t) => {
  const watches: Promise<unknown>[] = [];
  const { port } = await startServer(t, ({ signal }) => {
    const aborted = once(signal, 'abort');
    watches.push(aborted);
    async function* events() {
      yield Buffer.alloc(3_000);
      await aborted;
    }
    return Promise.resolve({ status: 200, headers: {}, body: events() });
  });

  for (const disconnect of ['destroy', 'resetAndDestroy'] as const) {
    for (let requests = 1; requests <= 8; requests++) {
      const tcp = connect({ port, host: '127.0.0.1', noDelay: true });
      const tls = connectTls({ socket: tcp, ALPNProtocols: ['h2'], rejectUnauthorized: false });
      await once(tls.resume(), 'secureConnect');
      tls.write(PREFACE);
      for (let id = 1; id < 2 * requests; id += 2) {
        await nextTurn();
        tls.write(frame(FRAME.headers, FLAG.endBoth, id, requestFields('GET')));
      }
      tcp[disconnect]();
    }
  }
  t.ok(watches.length > 16, `${watches.length} watches`);
  await t.resolves(Promise.all(watches));
});

t.test('a 504 aborts the handler that may still be waiting', { timeout: 20_000 }, async (t) => {
  const aborts: Promise<unknown>[] = [];
  const target = await startServer(t, ({ signal }) => {
    aborts.push(once(signal, 'abort'));
    return Promise.resolve({ status: 504, headers: {}, body: Buffer.from('late') });
  });
  const session = await session2(target);
  t.teardown(() => session.destroy());
  t.equal(await textOf((await open2(session, '/')).stream), 'late');
  t.equal((await get1(target)).text, 'late');
  t.equal((await Promise.all(aborts)).length, 2);
});

t.test(
  'resetConnection sends a TCP reset on HTTP/1.1 and HTTP/2',
  { timeout: 20_000 },
  async (t) => {
    const target = await startServer(t, (request) => {
      if (request.path === '/') request.resetConnection?.();
      return Promise.resolve({ status: 200, headers: {}, body: Buffer.from('too late') });
    });
    // An orderly close has the same code in Node, but no system call.
    const reset = { code: 'ECONNRESET', syscall: /read|write/ };
    await t.rejects(get1(target), reset);
    const session = await session2(target);
    // Node's client misses a reset that arrives while it writes its settings.
    await textOf((await open2(session, '/warm-up')).stream);
    await t.rejects(open2(session, '/'), reset);
    await t.resolves(target.server.close());
  },
);
