/** The HTTP/2 server, against Node's client and against misbehaving clients. */
import { once } from 'node:events';
import { connect as connectHttp2, type ClientHttp2Session } from 'node:http2';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import t, { type Test } from 'tap';
import { destroyLater } from '../test-support/destroy-later';
import { RealClock } from '../node';
import { SeededRandom } from '../ports/random';
import {
  field,
  FLAG,
  frame,
  FRAME,
  frameParser,
  PREFACE,
  requestFields,
} from '../test-support/http2-frames';
import { requestHeaders } from './headers';
import { SendQueue } from './send-queue';
import {
  Http2Connection,
  StreamDuplex,
  withMaskedAuthority,
  wrapSocket,
  type Http2Headers,
} from '.';

/** Sends each body back, and its headers as the body where there is none. */
async function startEcho(t: Test, { isMasked = false } = {}): Promise<number> {
  const sockets = new Set<Socket>();
  let queuedBytes = 0;
  const server = createServer((socket) => {
    sockets.add(socket);
    const relay = isMasked ? withMaskedAuthority(socket) : wrapSocket(socket);
    const connection = new Http2Connection(relay, {
      clock: new RealClock(),
      onClose: () => sockets.delete(socket),
      onQueued: (bytes) => (queuedBytes += bytes),
      onStream: (stream, headers) => {
        if (headers['x-close'] !== undefined) connection.close();
        const duplex = new StreamDuplex(stream);
        duplex.on('error', () => undefined);
        stream.respond({ ':status': '200', 'x-long': 'y'.repeat(300) });
        if (headers[':method'] === 'POST') duplex.pipe(duplex);
        else duplex.end(JSON.stringify(headers));
        return duplex;
      },
    });
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  t.teardown(async () => {
    const closed = [...sockets].map((socket) => once(socket.destroy(), 'close'));
    await Promise.all([...closed, new Promise((resolve) => server.close(resolve))]);
    // Node closes the streams a few turns after their socket.
    for (let i = 0; i < 5; i++) await new Promise(setImmediate);
    if (queuedBytes !== 0) throw new Error(`${queuedBytes} queued bytes were never released`);
  });
  return (server.address() as AddressInfo).port;
}

function openSession(t: Test, port: number): ClientHttp2Session {
  const session = connectHttp2(`http://127.0.0.1:${port}`, {
    maxSessionMemory: 200,
    settings: { initialWindowSize: 2 ** 24 },
  });
  t.teardown(() => destroyLater(session));
  return session;
}

t.test('a masked authority keeps the HPACK tables in step across evictions', async (t) => {
  const session = openSession(t, await startEcho(t, { isMasked: true }));
  const random = new SeededRandom('headers');
  const text = (length: number): string =>
    String.fromCharCode(...Array.from({ length }, () => 0x21 + random.below(0x5e)));
  for (let i = 0; i < 200; i++) {
    const sent: Record<string, string> = { ':path': `/${i % 7}`, authorization: 'token' };
    // The longest exceed one frame and the server's HPACK table.
    for (let j = 0; j < 5; j++) sent[`x-${random.below(20)}`] = text(i === 99 ? 6_000 : j * 9);
    const stream = session.request({ ':authority': 'http://127.0.0.1:2379', ...sent });
    const [headers] = (await once(stream, 'response')) as [Record<string, string>];
    t.equal(headers['x-long']?.length, 300);
    const received = JSON.parse(Buffer.concat(await stream.toArray()).toString()) as Http2Headers;
    t.match(received, sent);
  }
});

t.test('every byte of a UTF-8 header survives Huffman coding', async (t) => {
  const session = openSession(t, await startEcho(t));
  const expected: Record<string, string> = { ':path': '/' };
  const sent = { ...expected };
  // Padded with short codes, so that Huffman coding saves bytes and is used.
  const codes = Array.from({ length: 0xff - 0x20 }, (_, i) => 0x21 + i);
  // With these, every byte occurs that UTF-8 has: 0xc4 to 0xdf, 0xe0 to 0xef, and 0xf0 to 0xf4.
  for (let code = 0x100; code < 0x800; code += 0x40) codes.push(code);
  for (let code = 0; code < 0x10000; code += 0x1000) codes.push(Math.max(code, 0x800));
  codes.push(0x10000, 0x40000, 0x80000, 0xc0000, 0x100000);
  for (const code of codes.filter((each) => each !== 0x7f)) {
    const text = `${'e'.repeat(20)}${String.fromCodePoint(code)}e`;
    expected[`x-${code}`] = text;
    sent[`x-${code}`] = Buffer.from(text).toString('latin1');
  }
  const stream = session.request(sent);
  t.match(JSON.parse(Buffer.concat(await stream.toArray()).toString()), expected);
});

t.test('a field that Node.js joins, drops or misreads is taken from the raw headers', (t) => {
  const parsed = { a: '1', b: '2' };
  t.equal(requestHeaders(parsed, ['a', '1', 'b', '2']), parsed);
  t.same({ ...requestHeaders(parsed, ['a', '1', 'b', '2', 'a', '3']) }, { a: '1, 3', b: '2' });
  t.same({ ...requestHeaders({ a: '1, 1' }, ['a', '1', 'a', '1'], () => '\n') }, { a: '1\n1' });
  t.same({ ...requestHeaders({ a: '\xc3\xa9' }, ['a', '\xc3\xa9']) }, { a: 'é' });
  t.end();
});

t.test('a chunk that is queued twice is counted once, also as the first of its queue', (t) => {
  const queue = new SendQueue();
  const chunk = new Uint8Array(10_000);
  queue.push(chunk);
  queue.push(chunk);
  t.equal(Math.round(queue.heldBytes / chunk.length), 1);
  queue.shift();
  t.equal(Math.round(queue.heldBytes / chunk.length), 1);
  queue.shift();
  t.equal(queue.heldBytes, 0);
  t.end();
});

t.test('concurrent bodies larger than every window are echoed intact', async (t) => {
  const session = openSession(t, await startEcho(t));
  await once(session, 'connect');
  session.setLocalWindowSize(2 ** 30);
  const bodies = Array.from({ length: 64 }, (_, i) => Buffer.alloc(1_000_000 + i, i + 1));
  const echo = async (body: Buffer): Promise<void> => {
    const stream = session.request({ ':method': 'POST', ':path': '/' });
    stream.end(body);
    t.ok(Buffer.concat(await stream.toArray()).equals(body));
  };
  await Promise.all(bodies.map(echo));
});

const GET = requestFields('GET');
const POST = requestFields('POST');
const request = (fields: string, id = 1) => frame(FRAME.headers, FLAG.endBoth, id, fields);
const open = (fields = POST, id = 1) => frame(FRAME.headers, FLAG.endHeaders, id, fields);
const settings = (payload: string) => frame(FRAME.settings, 0, 0, payload);
const lastData = (payload: string) => frame(FRAME.data, FLAG.endStream, 1, payload);
const PING = frame(FRAME.ping, 0, 0, '00'.repeat(8));
const repeat = (length: number, make: (id: number) => Buffer[]) =>
  Buffer.concat(Array.from({ length }, (_, i) => make(2 * i + 1)).flat());

/** Sends frames; returns the first GOAWAY, or what happens to stream `id`, or `closed`. */
function outcomeOf(port: number, frames: readonly Buffer[], id = 1): Promise<string> {
  const socket = connect(port, '127.0.0.1');
  socket.on('error', () => undefined);
  socket.write(Buffer.concat([PREFACE, ...frames]));
  let bodies = '';
  return new Promise<string>((resolve) => {
    socket.once('close', () => resolve('closed'));
    socket.on(
      'data',
      frameParser(({ type, flags, streamId, payload }) => {
        if (type === FRAME.goAway) resolve(`GOAWAY ${payload.readUInt32BE(4)}`);
        if (type === FRAME.data) bodies += payload.toString();
        if (streamId !== id) return;
        if (type === FRAME.reset) resolve(`RST_STREAM ${payload.readUInt32BE()}`);
        else if ((flags & FLAG.endStream) !== 0) resolve(`served ${bodies}`);
      }),
    );
  }).finally(() => socket.destroy());
}

type Case = readonly [name: string, ...frames: Buffer[]];

const MALFORMED_REQUESTS: readonly Case[] = [
  [
    'a body longer than content-length',
    open(POST + field('content-length', '1')),
    lastData('6162'),
  ],
  ['a body shorter than content-length', open(POST + field('content-length', '3')), lastData('61')],
  ['an upper-case name', request(GET + field('X-Name', 'a'))],
  ['a connection header', request(GET + field('connection', 'close'))],
  ['te other than trailers', request(GET + field('te', 'gzip'))],
  ['no :method', request(GET.replace(field(':method', 'GET'), ''))],
  ['no :scheme', request(GET.replace(field(':scheme', 'https'), ''))],
  ['no :path', request(GET.replace(field(':path', '/'), ''))],
  ['two :path', request(GET + field(':path', '/b'))],
  ['a late pseudo-header', request(field('x', 'a') + GET)],
  ['an unknown pseudo-header', request(GET + field(':other', 'a'))],
  ['a response pseudo-header', request(GET + field(':status', '200'))],
  ['HEADERS inside a body', open(), open()],
];

const MALFORMED_FRAMES: readonly Case[] = [
  ['SETTINGS_ENABLE_PUSH of 2', settings('000200000002')],
  ['SETTINGS_MAX_FRAME_SIZE too small', settings('000500000001')],
  ['SETTINGS_MAX_FRAME_SIZE too large', settings('000501000000')],
  ['SETTINGS_INITIAL_WINDOW_SIZE too large', settings('000480000000')],
  ['a SETTINGS ack with a payload', frame(FRAME.settings, 1, 0, '000200000000')],
  ['truncated SETTINGS', settings('0001')],
  ['PRIORITY of the wrong size', frame(FRAME.priority, 0, 1, '00000000')],
  ['an even stream id', request(GET, 2)],
  ['HEADERS on stream 0', request(GET, 0)],
  ['DATA before HEADERS', lastData('00')],
  ['DATA after END_STREAM', request(POST), lastData('00')],
  ['CONTINUATION without HEADERS', frame(FRAME.continuation, FLAG.endHeaders, 1, GET)],
  ['an interrupted header block', frame(FRAME.headers, 0, 1, GET), PING],
  ['PING on a stream', frame(FRAME.ping, 0, 1, '00'.repeat(8))],
  ['PING of the wrong size', frame(FRAME.ping, 0, 0, '00'.repeat(9))],
  ['RST_STREAM on an idle stream', frame(FRAME.reset, 0, 1, '00000008')],
  ['WINDOW_UPDATE of 0', frame(FRAME.windowUpdate, 0, 0, '00000000')],
  ['a connection window overflow', frame(FRAME.windowUpdate, 0, 0, '7fffffff')],
  ['a stream window overflow', open(), frame(FRAME.windowUpdate, 0, 1, '7fffffff')],
  ['PUSH_PROMISE', frame(FRAME.pushPromise, FLAG.endHeaders, 1, '00000002')],
  ['padding longer than its frame', open(), frame(FRAME.data, FLAG.padded, 1, '05')],
  ['an oversized frame', open(), lastData('00'.repeat(16_385))],
  ['HPACK: an unknown index', request('ff80808001')],
  ['HPACK: an endless integer', request('ff'.repeat(9))],
  ['HPACK: a truncated string', request('000a61')],
  ['HPACK: EOS in a string', request('0084ffffffff00')],
  ['HPACK: zero padding', request('00810000')],
  ['HPACK: an oversized table', request('3fe2ff03')],
];

t.test('malformed requests and frames are rejected (RFC 9113)', async (t) => {
  const port = await startEcho(t);
  t.match(await outcomeOf(port, [request(GET)]), /^served \{/, 'a valid request');
  // Whether the stream or the connection fails depends on the version of nghttp2.
  for (const [name, ...frames] of [...MALFORMED_REQUESTS, ...MALFORMED_FRAMES]) {
    t.match(await outcomeOf(port, frames), /^(RST_STREAM|GOAWAY) [1-9]/, name);
  }
});

t.test('malformed input that Node ignores never reaches a handler', async (t) => {
  const port = await startEcho(t);
  const marked = GET + field('x', 'marker');
  const cases: readonly Case[] = [
    ['a line feed in a value', request(GET + field('x', 'a\nmarker'))],
    ['a NUL in a value', request(GET + field('x', 'a\0marker'))],
    ['a decreasing stream id', request(GET, 3), request(marked, 1)],
  ];
  const last = request(GET, 5);
  t.match(await outcomeOf(port, [request(marked), last], 5), 'marker', 'a valid request');
  for (const [name, ...frames] of cases) {
    t.notMatch(await outcomeOf(port, [...frames, last], 5), 'marker', name);
  }
});

t.test('a body that arrives with its headers ends only at END_STREAM', async (t) => {
  const port = await startEcho(t, { isMasked: true });
  const begun = [open(), frame(FRAME.data, 0, 1, '61')];
  t.equal(await outcomeOf(port, [...begun, lastData('62')]), 'served ab');
  const stream = openSession(t, port).request({ ':method': 'POST', ':path': '/' });
  stream.write('a');
  await once(stream, 'readable');
  t.equal((await stream.end('b').toArray()).join(''), 'ab');
  for (const [name, ...frames] of MALFORMED_REQUESTS) {
    t.match(await outcomeOf(port, frames), /^(RST_STREAM|GOAWAY) [1-9]/, name);
  }
});

t.test('floods end the connection', async (t) => {
  const port = await startEcho(t);
  const begin = frame(FRAME.headers, 0, 1, GET);
  const more = (fields: string) => [frame(FRAME.continuation, 0, 1, fields)];
  const cancel = (id: number) => frame(FRAME.reset, 0, id, '00000008');
  const overflow = (id: number) => frame(FRAME.windowUpdate, 0, id, '7fffffff');
  const cases: readonly Case[] = [
    ['CONTINUATION', begin, repeat(20, () => more(field('x', 'y'.repeat(100)).repeat(100)))],
    ['empty CONTINUATION', begin, repeat(10_000, () => more(''))],
    ['rapid reset', repeat(20_000, (id) => [open(POST, id), cancel(id)])],
    ['provoked resets', repeat(20_000, (id) => [open(POST, id), overflow(id)])],
    ['SETTINGS', repeat(500, (id) => [settings(`00040000000${id % 4}`)])],
  ];
  for (const [name, ...frames] of cases) {
    t.match(await outcomeOf(port, frames, -1), /^(GOAWAY|closed)/, name);
  }
});

t.test('a request that crosses a GOAWAY is not served, and does not crash Node', async (t) => {
  const port = await startEcho(t);
  const cases: readonly Case[] = [
    ["the server's GOAWAY", open(POST + field('x-close', 'yes'))],
    ["the client's GOAWAY", open(), frame(FRAME.goAway, 0, 0, '00'.repeat(8))],
  ];
  for (const [name, ...frames] of cases) {
    const outcomes = new Set<string>();
    // Heap corruption takes some rounds to show.
    for (let i = 0; i < 200; i++) {
      const socket = connect(port, '127.0.0.1');
      socket.write(Buffer.concat([PREFACE, ...frames, request(GET, 3), lastData('6f6b')]));
      let bodies = '';
      const parse = frameParser(({ type, payload }) => {
        if (type === FRAME.data) bodies += payload.toString();
      });
      await once(socket.on('data', parse), 'close');
      outcomes.add(bodies);
    }
    t.same([...outcomes], ['ok'], name);
  }
});

t.test("Node does not close a session while it reads the client's GOAWAY", async (t) => {
  const socket = connect(await startEcho(t), '127.0.0.1');
  t.teardown(() => socket.destroy());
  const goAway = frame(FRAME.goAway, 0, 0, '00'.repeat(8));
  socket.write(Buffer.concat([PREFACE, open(), goAway, request(GET, 3)]));
  const { promise: lastStreamId, resolve } = Promise.withResolvers<number>();
  const parse = frameParser(({ type, payload }) => {
    if (type === FRAME.goAway) resolve(payload.readUInt32BE());
  });
  socket.on('data', parse);
  t.equal(await lastStreamId, 3, 'the request behind it was read first');
});

t.test('an HPACK bomb is not served', async (t) => {
  // One field of 1 KiB enters the table, and is then repeated at one byte each.
  const bomb = `4001617f8107${'62'.repeat(1_024)}${'be'.repeat(100)}`;
  t.equal(await outcomeOf(await startEcho(t), [request(GET + bomb)]), 'served ', 'no echo');
});

t.test('responses blocked by flow control do not hold up other clients', async (t) => {
  const port = await startEcho(t);
  const socket = connect(port, '127.0.0.1');
  t.teardown(() => socket.destroy());
  socket.write(PREFACE);
  // All stream windows are zero, while the connection window grows a byte at a time.
  socket.write(frame(4, 0, 0, '000400000000'));
  socket.write(repeat(10_000, (id) => [request(GET, id)]));
  socket.write(Buffer.concat(Array<Buffer>(20_000).fill(frame(8, 0, 0, '00000001'))));
  const session = openSession(t, port);
  const stream = session.request({ ':path': '/' });
  t.match(Buffer.concat(await stream.toArray()).toString(), /:path/, 'others are served');
  socket.write(frame(8, 0, 1, '00001000'));
  let received = '';
  socket.on('data', (piece: Buffer) => (received += piece.toString('latin1')));
  while (!received.includes('{":method"')) await once(socket, 'data');
});

t.test('headers of open calls are limited, and the limit frees up when they end', async (t) => {
  const session = openSession(t, await startEcho(t));
  const call = async (): Promise<{
    readonly answer: string;
    readonly end: () => Promise<void>;
  }> => {
    const headers = { ':method': 'POST', ':path': '/', 'x-long': 'x'.repeat(60_000) };
    const stream = session.request(headers);
    const end = async (): Promise<void> => {
      stream.end();
      await stream.toArray();
    };
    const told = once(stream, 'response').then(
      () => 'served',
      (error: unknown) => String(error),
    );
    return { answer: await told, end };
  };
  // 18 MB.
  const calls = await Promise.all(Array.from({ length: 300 }, call));
  const served = calls.filter(({ answer }) => answer === 'served');
  t.equal(served.length, Math.floor((16 * 1024 * 1024) / 60_300), 'of 60 KB each');
  t.match(calls.at(-1)?.answer, /REFUSED_STREAM/);
  await Promise.all(served.map(({ end }) => end()));
  t.equal((await call()).answer, 'served');
});

t.test('a PING flood closes the connection', async (t) => {
  const socket = connect(await startEcho(t, { isMasked: true }), '127.0.0.1');
  t.teardown(() => socket.destroy());
  socket.on('error', () => undefined);
  socket.write(PREFACE);
  const pings = Buffer.concat(Array<Buffer>(4_096).fill(PING));
  // This client reads nothing, so the socket's buffers soon fill.
  while (!socket.destroyed) await new Promise((resolve) => socket.write(pings, resolve));
  t.pass('the server has gone');
});

t.test('a chunk that is queued many times counts once', (t) => {
  const queue = new SendQueue();
  const shared = Buffer.alloc(100_000);
  const chunks = Array.from({ length: 3_000 }, (_, i) => [Buffer.from(`${i}`), shared]).flat();
  for (const chunk of chunks) queue.push(chunk);
  t.ok(queue.heldBytes < 600_000, `of 300 MB: ${queue.heldBytes}`);
  t.equal(queue.peek(150_000).chunks.length, 4, 'a batch counts it each time');
  const isInOrder = chunks.every((chunk) => {
    const [first] = queue.peek(chunk.length).chunks;
    queue.shift();
    return first === chunk;
  });
  t.same([isInOrder, queue.length, queue.heldBytes], [true, 0, 0]);
  t.end();
});
