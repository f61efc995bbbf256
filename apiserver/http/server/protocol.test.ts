/** Unusual but legitimate uses of HTTP: early responses, long headers, many resets, upgrades. */
import { execFile, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { constants } from 'node:http2';
import { connect } from 'node:net';
import { Readable } from 'node:stream';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { connect as connectTls } from 'node:tls';
import t from 'tap';
import { destroyLater } from '../../../base/test-support/destroy-later';
import {
  field,
  FLAG,
  frame,
  FRAME,
  frameParser,
  PREFACE,
  requestFields,
  type Frame,
} from '../../../base/test-support/http2-frames';
import { echo, startServer, Stream } from '../../test-support/test-server';
import { get1, open1, open2, session2, textOf } from '../../test-support/tls-client';
import { peerOf } from './client-certificate';

const curlVersion = spawnSync('curl', ['--version'], { encoding: 'utf8' });
const hasCurl = curlVersion.status === 0 && curlVersion.stdout.includes('HTTP2');
const needsCurl = { skip: hasCurl ? false : 'curl with HTTP/2 support is not installed' };

/** Returns the response body, HTTP version, status and curl's exit code. */
function curlPost(url: string, bytes: number): Promise<string> {
  const options = ['-sk', '--http2', '--noproxy', '*', '-w', ' %{http_version} %{http_code}'];
  return new Promise((resolve) => {
    const curl = execFile('curl', [...options, '--data-binary', '@-', url], (error, stdout) =>
      resolve(`${stdout} exit ${error?.code ?? 0}`),
    );
    curl.stdin?.end(Buffer.alloc(bytes, 'x'));
  });
}

t.test('curl receives an error that is sent before its upload ends', needsCurl, async (t) => {
  const forbidden = { status: 403, headers: {}, body: Buffer.from('forbidden') };
  const { port } = await startServer(t, (request) =>
    request.path === '/forbidden' ? Promise.resolve(forbidden) : echo(request),
  );
  const url = `https://127.0.0.1:${port}`;
  for (let i = 0; i < 5; i++) {
    t.equal(await curlPost(`${url}/forbidden`, 70_000), 'forbidden 2 403 exit 0');
    t.match(await curlPost(url, 4_000_000), /RequestEntityTooLarge.* 2 413 exit 0$/s);
  }
});

t.test('70 kB of headers are served, and too many fail only their request', async (t) => {
  const watch = new Stream();
  const target = await startServer(t, (request) =>
    request.path === '/watch' ? watch.handle(request) : echo(request),
  );
  const session = await session2(target, { maxSendHeaderBlockLength: 1024 * 1024 });
  t.teardown(() => destroyLater(session));
  const { stream } = await open2(session, '/watch');
  const query = `labelSelector=${'name-12'.repeat(10_000)}`;
  const path = `/?${query}`;
  t.ok((await textOf(session.request({ ':path': path }))).includes(query), 'HTTP/2');
  t.ok((await get1(target, { path })).text.includes(query), 'HTTP/1.1');
  const oversized = session.request({ ':path': path, more: 'a'.repeat(30_000) });
  await t.rejects(once(oversized, 'response'), { code: 'ERR_HTTP2_STREAM_ERROR' });
  watch.push('still open');
  watch.end();
  t.equal(await textOf(stream), 'still open');
});

t.test('a client that cancels 6,000 watches keeps its other watch', async (t) => {
  const watch = new Stream();
  const target = await startServer(t, (request) =>
    (request.path === '/watch' ? watch : new Stream()).handle(request),
  );
  let session = await session2(target);
  t.teardown(() => destroyLater(session));
  const text = textOf((await open2(session, '/watch')).stream);
  const openAndCancel = async () => {
    const { stream } = await open2(session, '/');
    stream.resume().close(constants.NGHTTP2_CANCEL);
  };
  let cancelled = 0;
  while (cancelled < 6_000) {
    // As Go's client does after a graceful GOAWAY: reconnect, and retry what was not processed.
    if (session.closed) session = await session2(target);
    for (const result of await Promise.allSettled(Array.from({ length: 100 }, openAndCancel))) {
      if (result.status === 'fulfilled') cancelled += 1;
      else if (!String(result.reason).includes('REFUSED_STREAM')) throw result.reason;
    }
  }
  watch.push('still open');
  watch.end();
  t.equal(await text, 'still open');
});

t.test('a request that offers an upgrade keeps its body and its connection', async (t) => {
  const target = await startServer(t, echo);
  for (const upgrade of ['h2c', 'websocket']) {
    for (const chunked of [false, true]) {
      const headers = { connection: 'Upgrade', upgrade };
      const response = await get1(target, { method: 'POST', headers, body: 'hello', chunked });
      t.match(JSON.parse(response.text), { body: 'hello' }, `${upgrade}, chunked: ${chunked}`);
      t.equal(response.headers.connection, 'keep-alive');
    }
  }
});

t.test('a body that is cut off by a reset is never taken as complete', async (t) => {
  for (const code of ['00000000', '00000008']) {
    let onRequest: (seen: { body: Promise<unknown> }) => void = () => undefined;
    const arrived = new Promise<{ body: Promise<unknown> }>((resolve) => (onRequest = resolve));
    const { port, authority: ca } = await startServer(t, (request) => {
      onRequest({ body: request.readBody(16) });
      return new Promise(() => undefined);
    });
    const socket = connectTls({ host: '127.0.0.1', port, ca, ALPNProtocols: ['h2'] }).resume();
    socket.write(PREFACE);
    socket.write(frame(FRAME.headers, FLAG.endHeaders, 1, requestFields('POST')));
    socket.write(frame(FRAME.data, 0, 1, '7b7d'));
    const { body } = await arrived;
    socket.write(frame(FRAME.reset, 0, 1, code));
    await t.rejects(body, { code: 400 });
    socket.destroy();
  }
});

t.test('a response that fails halfway is an error at the client', async (t) => {
  const body = new Readable({ read: () => undefined });
  const target = await startServer(t, () => Promise.resolve({ status: 200, headers: {}, body }));
  const session = await session2(target);
  t.teardown(() => destroyLater(session));
  const { stream } = await open2(session, '/');
  body.push('half');
  await once(stream, 'data');
  body.destroy(new Error('broken'));
  await t.rejects(once(stream, 'close'), /INTERNAL_ERROR/);
});

t.test('response headers are UTF-8, and HEAD has no body', async (t) => {
  const warning = 'größe 名';
  const target = await startServer(t, ({ path }) => {
    const body = path === '/whole' ? Buffer.from('x') : Readable.from([Buffer.from('x')]);
    return Promise.resolve({ status: 200, headers: { warning }, body });
  });
  const session = await session2(target);
  t.teardown(() => destroyLater(session));
  const bytes = Buffer.from(warning).toString('latin1');
  for (const path of ['/whole', '/streamed']) {
    t.equal((await get1(target, { path })).headers.warning, bytes);
    t.equal((await open2(session, path)).headers['warning'], bytes);
    t.equal(await textOf(session.request({ ':method': 'HEAD', ':path': path })), '');
  }
});

t.test('AbortSignal.any sees a client disconnect', async (t) => {
  const signals: AbortSignal[] = [];
  const target = await startServer(t, (request) => {
    signals.push(AbortSignal.any([request.signal]));
    return new Stream().handle(request);
  });
  const { abort } = await open1(target);
  const session = await session2(target);
  await open2(session, '/');
  const aborted = signals.map((signal) => once(signal, 'abort'));
  abort();
  await destroyLater(session);
  await Promise.all(aborted);
  t.match(
    signals.map((signal) => signal.reason as unknown),
    [{ name: 'AbortError' }, { name: 'AbortError' }],
  );
});

t.test('an impersonation header that ends in a space is kept', async (t) => {
  const session = await session2(await startServer(t, echo));
  t.teardown(() => destroyLater(session));
  const ask = async (group: string | string[]) =>
    JSON.parse(
      await textOf(session.request({ ':path': '/', 'impersonate-group': group })),
    ) as object;
  // From the second round on, the client refers to its dynamic table.
  for (let round = 0; round < 3; round++) {
    t.match(await ask(['a', 'dev ']), { groups: 'a\ndev ' });
    t.match(await ask(['a', `b${round}`]), { groups: `a\nb${round}` });
  }
});

t.test('a request never runs without an impersonation header that it has (K69)', async (t) => {
  const { port, authority: ca } = await startServer(t, echo);
  const get = requestFields('GET');
  const bad = field('impersonate-user', 'bob\x01');
  const blocks: readonly (readonly [string, boolean])[] = [
    [bad, false],
    [field('impersonate-user', 'bob') + field('impersonate-group', 'a\x7f'), false],
    [field('impersonate-user', 'bob') + field('impersonate-extra-a b', 'c'), false],
    [field('impersonate-user', 'bob') + field('user-agent', 'a\x01'), true],
    // Added to the dynamic table, then sent as an index, and as an indexed name.
    [`40${bad.slice(2)}40${field('a', 'b').slice(2)}`, false],
    ['bf', false],
    ['be', true],
    ['0f300101', false],
    ['0f300161', true],
  ];
  const frames = blocks.map(([block], i) =>
    frame(FRAME.headers, FLAG.endBoth, 2 * i + 1, get + block),
  );
  // With padding and priority, and continued in the middle of the name.
  const flags = FLAG.endStream | FLAG.padded | 0x20;
  frames.push(
    frame(FRAME.headers, flags, 99, `020000000010${get}${bad.slice(0, 10)}0000`),
    frame(FRAME.continuation, FLAG.endHeaders, 99, bad.slice(10)),
  );
  const expected = [...blocks.map(([, isServed]) => isServed), false];
  const sent = Buffer.concat([PREFACE, ...frames]);
  for (const size of [7, sent.length]) {
    const socket = connectTls({ host: '127.0.0.1', port, ca, ALPNProtocols: ['h2'] });
    const bodies = new Map<number, string>();
    const onFrame = ({ type, streamId, payload }: Frame): void => {
      if (type === FRAME.data && payload.length > 0) bodies.set(streamId, String(payload));
    };
    socket.on('data', frameParser(onFrame));
    for (let at = 0; at < sent.length; at += size) {
      await new Promise((resolve) => socket.write(sent.subarray(at, at + size), resolve));
    }
    while (bodies.size < expected.length) await once(socket, 'data');
    socket.destroy();
    const served = [...bodies]
      .sort(([a], [b]) => a - b)
      .map(([, body]) => !body.includes('"code":400'));
    t.strictSame(served, expected, `chunks of ${size}`);
  }
});

// A client's disconnect must not leak its requests.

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
  t.teardown(() => destroyLater(session));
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

t.test('headers are UTF-8, and other bytes name no user (K69)', async (t) => {
  const target = await startServer(t, (request) =>
    echo({ ...request, path: request.headers['user-agent'] ?? '' }),
  );
  const session = await session2(target);
  t.teardown(() => session.destroy());
  const both = async (headers: Record<string, string>): Promise<unknown[]> =>
    [
      (await get1(target, { headers })).text,
      await textOf(session.request({ ':path': '/', ...headers })),
    ].map((text) => JSON.parse(text) as unknown);
  for (const name of ['impersonate-user', 'Impersonate-Group', 'authorization']) {
    const rejected = { code: 400, message: new RegExp(`${name} is not UTF-8`, 'i') };
    t.match(await both({ [name]: 'j\xf6rg' }), [rejected, rejected]);
  }
  const groups = 'Zo\u00eb, \u7ba1\u7406\u8005 \u{1f465}\u00a0\ufffd'.repeat(1000);
  const named = await both({ 'impersonate-group': Buffer.from(groups).toString('latin1') });
  t.has(named, [{ groups }, { groups }]);
  const served = { path: 'j\ufffdrg' };
  t.has(await both({ 'user-agent': 'j\xf6rg' }), [served, served]);
});

t.test('a socket that is destroyed before its first request has no identity', (t) => {
  const peerAt = peerOf({ authorized: true, getPeerCertificate: () => null });
  t.strictSame(peerAt(0), { certificate: undefined, isCertificateWrong: true, address: '' });
  t.end();
});
