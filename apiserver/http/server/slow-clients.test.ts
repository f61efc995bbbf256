/** Slow, silent and half-closed clients, on real sockets (K20, K30, K41). */
import { EventEmitter, once } from 'node:events';
import { constants } from 'node:http2';
import { Readable } from 'node:stream';
import { connect, type TLSSocket } from 'node:tls';
import t from 'tap';
import { destroyLater } from '../../../base/test-support/destroy-later';
import {
  FLAG,
  frame,
  FRAME,
  frameParser,
  PREFACE,
  requestFields,
} from '../../../base/test-support/http2-frames';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { SlowLink } from '../../../base/test-support/slow-link';
import { echo, startServer, Stream } from '../../test-support/test-server';
import { open1, open2, session2, textOf, type Target } from '../../test-support/tls-client';

/** Talks to the server over a raw TLS socket. Resolves with its output once it closes. */
async function talk(
  { port, authority: ca }: Target,
  speak: (socket: TLSSocket) => void,
): Promise<string> {
  const socket = connect({ host: '127.0.0.1', port, ca });
  socket.on('error', () => undefined);
  await once(socket, 'secureConnect');
  speak(socket);
  return textOf(socket);
}

t.test('clients that send slowly or not at all time out and are disconnected', async (t) => {
  const limits = { requestHeadersMsMax: 5000, requestTimeoutMs: 6000, idleConnectionMsMax: 1000 };
  const target = await startServer(t, echo, limits);
  const post = 'POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 10\r\n\r\n{';
  const [nothing, headers, body, idle] = await Promise.all([
    talk(target, () => undefined),
    talk(target, (socket) => socket.write('GET / HTTP/1.1\r\nHos')),
    talk(target, (socket) => socket.write(post)),
    talk(target, (socket) => socket.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n')),
  ]);
  t.match(nothing, /^HTTP\/1.1 408 /);
  t.match(headers, /^HTTP\/1.1 408 /);
  t.match(body, /^HTTP\/1.1 408 /);
  t.match(idle, /^HTTP\/1.1 200 /, 'and a kept connection ends when nothing more comes');
  const session = await session2(target);
  await new Promise((resolve) => session.once('close', resolve));
  t.pass('so does one of HTTP/2');
});

t.test('a quiet watch keeps its connection, and a half-close ends it', async (t) => {
  const streams = [new Stream(), new Stream()] as const;
  const target = await startServer(
    t,
    (request) => streams[request.path === '/1' ? 0 : 1].handle(request),
    { idleConnectionMsMax: 50 },
  );
  const session = await session2(target);
  t.teardown(() => destroyLater(session));
  const { stream } = await open2(session, '/1');
  const text = await talk(target, (socket) => socket.end('GET /2 HTTP/1.1\r\nHost: a\r\n\r\n'));
  await streams[1].aborted;
  t.notMatch(text, '0\r\n\r\n', 'an answer that was given up has no end');
  const idleMs = new Promise((resolve) => setTimeout(resolve, 150));
  await idleMs;
  streams[0].push('still here');
  const closed = once(session, 'close');
  streams[0].end();
  t.equal(await textOf(stream), 'still here');
  await closed;
  t.pass('the connection was quiet before, and is idle only now');
});

t.test(
  'a client that stops reading is cut off, and its pending data is released (K20)',
  async (t) => {
    const streams = [new Stream(), new Stream()] as const;
    const target = await startServer(
      t,
      (request) => streams[request.path === '/1' ? 0 : 1].handle(request),
      { requestTimeoutMs: 100 },
    );
    for (const stream of streams) for (let i = 0; i < 400; i++) stream.push('x'.repeat(64 * 1024));
    const { response } = await open1(target, { path: '/1' });
    response.pause();
    const session = await session2(target);
    t.teardown(() => destroyLater(session));
    const { stream } = await open2(session, '/2');
    stream.pause();
    await Promise.all(streams.map(({ aborted }) => aborted));
    t.ok(
      streams.every(({ pulled }) => pulled < 400),
      'before it has all',
    );
    t.notOk(session.destroyed, 'other requests of the connection go on');
  },
);

t.test('HTTP/2: a response before the end of the body ends the request (K30)', async (t) => {
  const target = await startServer(t, echo);
  const session = await session2(target);
  t.teardown(() => destroyLater(session));
  const request = session.request({ ':path': '/', ':method': 'POST' });
  request.on('error', () => undefined);
  const chunks: Buffer[] = [];
  request.on('data', (chunk: Buffer) => chunks.push(chunk));
  request.write('x'.repeat(17));
  await new Promise((resolve) => request.once('close', resolve));
  t.match(JSON.parse(Buffer.concat(chunks).toString()), { code: 413 });
});

t.test('HTTP/2: a body in a hundred thousand frames is reassembled', async (t) => {
  const target = await startServer(t, async (request) => {
    const body = await request.readBody(200_000);
    return { status: 200, headers: {}, body: Buffer.from(String(body.length)) };
  });
  const { port, authority: ca } = target;
  const socket = connect({ host: '127.0.0.1', port, ca, ALPNProtocols: ['h2'] });
  t.teardown(() => socket.destroy());
  await once(socket, 'secureConnect');
  let window = 65_535;
  let response = '';
  socket.on(
    'data',
    frameParser(({ type, streamId, payload }) => {
      if (type === FRAME.windowUpdate && streamId === 1) window += payload.readUInt32BE();
      if (type === FRAME.data) response += payload.toString();
    }),
  );
  socket.write(PREFACE);
  socket.write(frame(FRAME.headers, FLAG.endHeaders, 1, requestFields('POST')));
  const pieces = Buffer.concat(Array<Buffer>(15_000).fill(frame(FRAME.data, 0, 1, '78')));
  for (let i = 0; i < 11; i++) {
    while (window < 15_000) await once(socket, 'data');
    window -= 15_000;
    socket.write(pieces);
  }
  socket.write(frame(FRAME.data, FLAG.endStream, 1));
  while (response === '') await once(socket, 'data');
  t.equal(response, '165000');
});

t.test('HTTP/2: Expect: 100-continue gets a 100 response', async (t) => {
  const target = await startServer(t, echo);
  const session = await session2(target);
  t.teardown(() => destroyLater(session));
  const headers = { ':path': '/', ':method': 'POST', expect: '100-continue' };
  const request = session.request(headers, { endStream: false });
  await once(request, 'continue');
  request.end('hello');
  t.match(JSON.parse(await textOf(request)), { body: 'hello' });
});

t.test('HTTP/2: a burst of requests cannot hold more than the bound (K20)', async (t) => {
  const MIB = 1024 * 1024;
  const large = new Uint8Array(20 * MIB);
  const streamed = {
    [Symbol.asyncIterator]: () => Readable.from([large.subarray(0, MIB)]).iterator(),
  };
  for (const [method, response, admitted, code] of [
    ['GET', { body: large }, 4, constants.NGHTTP2_REFUSED_STREAM],
    ['GET', { body: streamed, heldBytes: 20 * MIB }, 4, constants.NGHTTP2_REFUSED_STREAM],
    ['DELETE', { body: large }, 7, constants.NGHTTP2_CANCEL],
  ] as const) {
    const arrivals = new EventEmitter();
    let arrived = 0;
    const target = await startServer(t, async ({ path }) => {
      if (path === '/small') return { status: 200, headers: {}, body: Buffer.from('ok') };
      if (++arrived === 10) arrivals.emit('all');
      else if (arrived < 10) await once(arrivals, 'all');
      return { status: 200, headers: {}, ...response };
    });
    const session = await session2(target);
    const requests = Array.from({ length: 10 }, () =>
      session.request({ ':path': '/', ':method': method }).on('error', () => undefined),
    );
    const outcomes = await Promise.all(
      requests.map(
        (request) =>
          new Promise((resolve) => {
            request.once('response', () => resolve('admitted'));
            request.once('close', () => resolve(request.rstCode));
          }),
      ),
    );
    t.equal(outcomes.filter((outcome) => outcome === 'admitted').length, admitted, method);
    t.equal(outcomes.filter((outcome) => outcome === code).length, 10 - admitted);
    if ('heldBytes' in response) {
      t.equal(await textOf((await open2(session, '/small')).stream), 'ok');
      await Promise.all(
        requests.flatMap((each) => (each.closed ? [] : once(each.resume(), 'close'))),
      );
      t.equal((await textOf((await open2(session, '/')).stream)).length, MIB, 'reading frees it');
    }
    session.destroy();
  }
});

t.test('HTTP/2: on a slow link, a small response passes large ones', async (t) => {
  const target = await startServer(t, ({ path }) =>
    Promise.resolve({ status: 200, headers: {}, body: Buffer.alloc(Number(path.slice(1))) }),
  );
  const link = new SlowLink();
  const session = await session2({ ...target, port: await link.listen(t, target.port) });
  t.teardown(() => destroyLater(session));
  for (let i = 0; i < 3; i++) (await open2(session, '/5000000')).stream.resume();
  await link.reached(500_000);
  const bytes = await link.bytesDuring(async () => textOf((await open2(session, '/10')).stream));
  t.ok(bytes < 1_000_000, `it came after ${bytes} bytes`);
});

t.test('HTTP/2: a response is reset only once its client stops reading (K20)', async (t) => {
  const clock = new ManualClock();
  const body = Buffer.alloc(4_000_000);
  const handle = () => Promise.resolve({ status: 200, headers: {}, body });
  const target = await startServer(t, handle, {}, { clock });
  const session = await session2(target);
  t.teardown(() => destroyLater(session));
  const unread = await open2(session, '/');
  const reset = once(unread.stream, 'error');
  let bytes = 0;
  for await (const chunk of (await open2(session, '/')).stream as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    // 20 kB/s.
    clock.advance(Math.ceil(chunk.length / 20));
  }
  t.equal(bytes, body.length);
  t.match(await reset, [{ message: /INTERNAL_ERROR/ }]);
});

t.test('HTTP/1.1: a list may take 59 s to be read, and a watch any time (K20)', async (t) => {
  const clock = new ManualClock();
  const event = Buffer.alloc(1_500_000);
  const list = Buffer.alloc(9 * event.length);
  const events = Readable.from(Array<Buffer>(24).fill(event));
  const target = await startServer(
    t,
    ({ path }) =>
      Promise.resolve({ status: 200, headers: {}, body: path === '/list' ? list : events }),
    {},
    { clock },
  );
  for (const [path, length] of [
    ['/list', list.length],
    ['/watch', 24 * event.length],
  ] as const) {
    let bytes = 0;
    for await (const chunk of (await open1(target, { path })).response as AsyncIterable<Buffer>) {
      bytes += chunk.length;
      clock.advance((59_000 * chunk.length) / list.length);
    }
    t.equal(bytes, length, path);
  }
});

t.test('HTTP/1.1: a body may arrive before the previous response is flushed', async (t) => {
  const target = await startServer(t, async (request) => {
    const { length } = await request.readBody(1e6);
    const text = length === 0 ? 'x'.repeat(16e6) : `got ${length}`;
    return { status: 200, headers: {}, body: Buffer.from(text) };
  });
  const head = 'POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 200000\r\n\r\n';
  const text = await talk(target, (socket) => {
    socket.once('data', () => socket.write(head + 'y'.repeat(200_000)));
    socket.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
  });
  t.equal(text.slice(-10), 'got 200000');
});

t.test('HTTP/1.1: pipelined requests are handled one at a time (K20)', async (t) => {
  const events: string[] = [];
  const target = await startServer(t, async ({ path }) => {
    events.push(`begin ${path}`);
    await new Promise(setImmediate);
    events.push(`end ${path}`);
    return { status: 200, headers: {}, body: Buffer.from(path) };
  });
  const requests = 'GET /1 HTTP/1.1\r\nHost: a\r\n\r\nGET /2 HTTP/1.1\r\nHost: a\r\n';
  const text = await talk(target, (socket) => socket.write(`${requests}Connection: close\r\n\r\n`));
  t.match(text, /\/1HTTP\/1.1 200 [^]*\/2$/);
  t.same(events, ['begin /1', 'end /1', 'begin /2', 'end /2']);
});

const get = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`;
const HANDSHAKE = get('/upgrade').replace(
  '\r\n',
  '\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n',
);

t.test('HTTP/1.1: a pipelined upgrade waits for the responses before it', async (t) => {
  const target = await startServer(t, ({ path }) => {
    // Enough to fill the socket, so that the response has to hear of a drain.
    const large = Readable.from(Array<Buffer>(64).fill(Buffer.alloc(256 * 1024, 'x')));
    const body = path === '/large' ? large : Buffer.from(path);
    return Promise.resolve({ status: 200, headers: {}, body });
  });
  // Node responds to this one itself.
  const unmet = 'GET / HTTP/1.1\r\nHost: a\r\nExpect: more\r\n\r\n';
  const requests = get('/large') + get('/small') + unmet + HANDSHAKE;
  const text = await talk(target, (socket) => socket.write(requests));
  t.same(text.match(/(?<=HTTP\/1.1 )\d+|\/small|\/upgrade/g), [
    '200',
    '200',
    '/small',
    '417',
    '200',
    '/upgrade',
  ]);
});
