/** The server's end of HTTP/2, with node's own as the client, and with clients that do not behave. */
import { once } from 'node:events';
import { connect as connectHttp2, type ClientHttp2Session } from 'node:http2';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import t, { type Test } from 'tap';
import { RealClock } from '../node';
import { SeededRandom } from '../ports/random';
import { encodeHeaders, Http2Connection, StreamDuplex, type Http2Headers } from '.';

/** Sends each body back, and its headers as the body where there is none. */
async function startEcho(t: Test): Promise<number> {
  const sockets = new Set<Socket>();
  let queuedBytes = 0;
  const server = createServer((socket) => {
    sockets.add(socket);
    new Http2Connection(socket, {
      clock: new RealClock(),
      onClose: () => sockets.delete(socket),
      onQueued: (bytes) => (queuedBytes += bytes),
      onStream: (stream, headers) => {
        const duplex = new StreamDuplex(stream);
        duplex.on('error', () => undefined);
        stream.respond(encodeHeaders({ ':status': '200', 'x-long': 'y'.repeat(300) }));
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
    if (queuedBytes !== 0) throw new Error(`${queuedBytes} bytes still wait for somebody`);
  });
  return (server.address() as AddressInfo).port;
}

function openSession(t: Test, port: number): ClientHttp2Session {
  const session = connectHttp2(`http://127.0.0.1:${port}`, { maxSessionMemory: 100 });
  t.teardown(() => session.destroy());
  return session;
}

t.test('headers arrive as a client packs them: new, remembered, and forgotten again', async (t) => {
  const session = openSession(t, await startEcho(t));
  const random = new SeededRandom('headers');
  const text = (length: number): string =>
    String.fromCharCode(...Array.from({ length }, () => 0x21 + random.below(0xdf)));
  for (let i = 0; i < 200; i++) {
    const sent: Record<string, string> = { ':path': `/${i % 7}`, authorization: 'token' };
    // The longest take more than a frame, and more than a server remembers.
    for (let j = 0; j < 5; j++) sent[`x-${random.below(20)}`] = text(i === 99 ? 6_000 : j * 9);
    const stream = session.request(sent);
    const [headers] = (await once(stream, 'response')) as [Record<string, string>];
    t.equal(headers['x-long']?.length, 300);
    const received = JSON.parse(Buffer.concat(await stream.toArray()).toString()) as Http2Headers;
    t.match(received, sent);
  }
});

t.test('every letter arrives, packed', async (t) => {
  const session = openSession(t, await startEcho(t));
  const sent: Record<string, string> = { ':path': '/' };
  // Beside so many short codes the longest one still saves bytes, and so it is used.
  for (let letter = 0x21; letter <= 0xff; letter++) {
    if (letter !== 0x7f) sent[`x-${letter}`] = `${'e'.repeat(20)}${String.fromCharCode(letter)}e`;
  }
  const stream = session.request(sent);
  t.match(JSON.parse(Buffer.concat(await stream.toArray()).toString()), sent);
});

t.test('bodies larger than every window come back whole, side by side', async (t) => {
  const session = openSession(t, await startEcho(t));
  const bodies = Array.from({ length: 8 }, (_, i) => Buffer.alloc(3_000_000 + i, i + 1));
  const echo = async (body: Buffer): Promise<void> => {
    const stream = session.request({ ':method': 'POST', ':path': '/' });
    stream.end(body);
    t.ok(Buffer.concat(await stream.toArray()).equals(body));
  };
  await Promise.all(bodies.map(echo));
});

function frame(type: number, flags: number, streamId: number, payload: string): Buffer {
  const bytes = Buffer.from(payload, 'hex');
  const head = Buffer.alloc(9);
  head.writeUIntBE(bytes.length, 0, 3);
  head.set([type, flags], 3);
  head.writeUInt32BE(streamId, 5);
  return Buffer.concat([head, bytes]);
}

/** What a connection says last, if it hangs up. */
async function lastWords(port: number, frames: readonly Buffer[]): Promise<number | undefined> {
  const socket = connect(port, '127.0.0.1');
  socket.on('error', () => undefined);
  socket.write(Buffer.concat([Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n'), ...frames]));
  let bytes = Buffer.alloc(0);
  socket.on('data', (piece: Buffer) => (bytes = Buffer.concat([bytes, piece])));
  await new Promise((resolve) => socket.once('close', resolve));
  for (let at = 0; at < bytes.length; at += 9 + bytes.readUIntBE(at, 3)) {
    if (bytes[at + 3] === 7) return bytes.readUInt32BE(at + 13);
  }
  return undefined;
}

t.test('whoever breaks the protocol, or asks too much, is told why and hung up on', async (t) => {
  const port = await startEcho(t);
  const get = '828684';
  const open = frame(1, 4, 1, '838684');
  const endless = Array<Buffer>(5).fill(frame(9, 0, 1, '00'.repeat(16_000)));
  const endlessNothing = Array<Buffer>(10_000).fill(frame(9, 0, 1, ''));
  // Each turn the window of all streams is another one.
  const windows = Array.from({ length: 8_000 }, (_, i) => frame(4, 0, 0, `00040000000${i % 2}`));
  // One that is remembered, and then named again and again, each time by a byte.
  const many = `4001617f8107${'62'.repeat(1_024)}${'be'.repeat(100)}`;
  const takenBack = Array.from({ length: 8_000 }, (_, i) => [
    frame(1, 4, 2 * i + 1, '838684'),
    frame(3, 0, 2 * i + 1, '00000008'),
  ]).flat();
  const cases: readonly (readonly [name: string, code: number, ...frames: Buffer[]])[] = [
    ['an even stream', 1, frame(1, 5, 2, get)],
    ['data before headers', 1, frame(0, 0, 1, '00')],
    ['a continuation of nothing', 1, frame(9, 4, 1, get)],
    ['headers that are interrupted', 1, frame(1, 1, 1, get), frame(6, 0, 0, '00'.repeat(8))],
    ['headers of no stream', 1, frame(1, 5, 0, get)],
    ['headers inside a body', 1, open, open],
    ['signs of life of a stream', 1, frame(6, 0, 1, '00'.repeat(8))],
    ['a reset of nothing', 1, frame(3, 0, 1, '00000008')],
    ['a window that does not grow', 1, frame(8, 0, 0, '00000000')],
    ['data behind the end', 5, frame(1, 5, 1, '838684'), frame(0, 0, 1, '00')],
    ['a sign of life that is too long', 6, frame(6, 0, 0, '00'.repeat(9))],
    ['a promise', 1, frame(5, 4, 1, '00000002')],
    ['only padding', 1, open, frame(0, 8, 1, '05')],
    ['a frame that is too long', 6, frame(0, 0, 1, '00'.repeat(16_385))],
    ['settings that are cut', 6, frame(4, 0, 0, '0001')],
    ['a window that cannot be', 3, frame(8, 0, 0, '7fffffff')],
    ['a field that nobody knows', 9, frame(1, 5, 1, 'ff80808001')],
    ['a number without an end', 9, frame(1, 5, 1, 'ff'.repeat(9))],
    ['a text that is cut', 9, frame(1, 5, 1, '000a61')],
    ['a packed text with the end in it', 9, frame(1, 5, 1, '0084ffffffff00')],
    ['a packed text with zeros behind it', 9, frame(1, 5, 1, '00810000')],
    ['a table that is too large', 9, frame(1, 5, 1, '3fe2ff03')],
    ['headers that never end', 11, frame(1, 0, 1, ''), ...endless],
    ['nor do they with nothing in them', 11, frame(1, 0, 1, ''), ...endlessNothing],
    ['a few bytes for very many headers', 11, frame(1, 5, 1, many)],
    ['requests that are taken back', 11, ...takenBack],
    ['a request that has the server reset it', 3, open, frame(8, 0, 1, '7fffffff')],
    ['windows that change all the time', 11, ...windows],
  ];
  for (const [name, code, ...frames] of cases) t.equal(await lastWords(port, frames), code, name);
});

t.test('answers for which there is no room cost nothing until there is', async (t) => {
  const port = await startEcho(t);
  const socket = connect(port, '127.0.0.1');
  t.teardown(() => socket.destroy());
  socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  // No stream may be sent anything, the connection may: a byte more each time.
  socket.write(frame(4, 0, 0, '000400000000'));
  for (let i = 0; i < 10_000; i++) socket.write(frame(1, 5, 2 * i + 1, '828684'));
  socket.write(Buffer.concat(Array<Buffer>(20_000).fill(frame(8, 0, 0, '00000001'))));
  const session = openSession(t, port);
  const stream = session.request({ ':path': '/' });
  t.match(Buffer.concat(await stream.toArray()).toString(), /:path/, 'others are served');
  socket.write(frame(8, 0, 1, '00001000'));
  let received = '';
  socket.on('data', (piece: Buffer) => (received += piece.toString('latin1')));
  while (!received.includes('{":method"')) await once(socket, 'data');
});

t.test(
  'headers of open calls are held up to a limit; then there is room for other calls',
  async (t) => {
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
  },
);

t.test('whoever asks for signs of life and reads none is hung up on', async (t) => {
  const socket = connect(await startEcho(t), '127.0.0.1');
  t.teardown(() => socket.destroy());
  socket.on('error', () => undefined);
  socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  const pings = Buffer.concat(Array<Buffer>(4_096).fill(frame(6, 0, 0, '00'.repeat(8))));
  // Nothing is read here, and what the system holds for a socket is soon full.
  while (!socket.destroyed) await new Promise((resolve) => socket.write(pings, resolve));
  t.pass('the server has gone');
});
