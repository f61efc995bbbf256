/** Streams share a slow connection, as a server's responses and as a client's requests. */
import { once } from 'node:events';
import { connect, createServer, type OutgoingHttpHeaders } from 'node:http2';
import { createServer as createTcpServer, type AddressInfo, type Socket } from 'node:net';
import { duplexPair, type Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { mock } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import fc from 'fast-check';
import t, { type Test } from 'tap';
import { http2Client, RealClock } from '../node';
import type { Http2End } from '../ports/http2-client';
import { destroyLater } from '../test-support/destroy-later';
import { frame, FRAME, frameParser } from '../test-support/http2-frames';
import { SlowLink } from '../test-support/slow-link';
import { turnUntil } from '../test-support/wait';
import { PREFACE_BYTES } from './frames';
import { SendQueue } from './send-queue';
import { SendTurns } from './send-turns';
import { Http2Connection, wrapSocket, type Http2Stream } from '.';

const KIB = 1024;
const MIB = 1024 * KIB;
const LARGE = Buffer.alloc(8 * MIB, 'a text whose length is odd.');
const ignore = (): void => undefined;

/** The server's side has no buffers of the kernel. A request's path is the size of its response. */
async function connected(t: Test, windows: { stream: number; connection: number }) {
  const link = new SlowLink();
  const [far, server] = duplexPair();
  const entrance = createTcpServer({ noDelay: true }, (near) => link.join(near, far));
  await once(entrance.listen(0, '127.0.0.1'), 'listening');
  const { port } = entrance.address() as AddressInfo;
  const streams: Http2Stream[] = [];
  new Http2Connection(wrapSocket(server), {
    clock: new RealClock(),
    onClose: ignore,
    onQueued: ignore,
    onStream: (stream, headers) => {
      streams.push(stream);
      stream.respond({ ':status': '200' });
      stream.end([LARGE.subarray(0, Number(headers[':path']?.slice(1)))]);
      return { onData: ignore, onEnd: ignore, onDrain: ignore, onClose: ignore };
    },
  });
  const settings = { initialWindowSize: windows.stream };
  const session = connect(`http://127.0.0.1:${port}`, { settings }).on('error', ignore);
  t.teardown(async () => {
    await destroyLater(session);
    server.destroy();
    entrance.close();
  });
  await once(session, 'remoteSettings');
  session.setLocalWindowSize(windows.connection);
  const get = (bytes: number, headers?: OutgoingHttpHeaders): Readable =>
    session.request({ ':path': `/${bytes}`, ...headers }).on('error', ignore);
  return { link, streams, get };
}

const WINDOWS = {
  "HTTP/2's default windows": { stream: 65_535, connection: 65_535 },
  "the windows of Go's net/http": { stream: 4 * MIB, connection: 1024 * MIB },
  'a narrow connection': { stream: 4 * MIB, connection: 128 * KIB },
};

for (const [name, windows] of Object.entries(WINDOWS)) {
  t.test(`with ${name}, a small response passes large ones of any priority`, async (t) => {
    const { link, streams, get } = await connected(t, windows);
    const large = ['u=0', 'u=3, i', 'not valid', undefined].map((priority) => {
      const seen = { bytes: 0 };
      get(LARGE.length, { priority }).on('data', (chunk: Buffer) => (seen.bytes += chunk.length));
      return seen;
    });
    await link.reached(2 * MIB);
    for (const priority of [undefined, 'u=7']) {
      const bytes = await link.bytesDuring(() => buffer(get(100, { priority })));
      t.ok(bytes < 600 * KIB, `it came after ${bytes} bytes`);
    }
    const shares = large.map(({ bytes }) => bytes / link.bytes);
    t.ok(Math.min(...shares) > 1 / 8, `the large ones got ${shares.join(', ')}`);
    const awaitLink = (): boolean => !streams.some((stream) => stream.awaitsReader);
    t.ok((await link.bytesDuring(() => turnUntil(awaitLink))) < MIB, 'none counts as unread');
  });
}

t.test('unread streams hold up no other, and only they await their reader', async (t) => {
  const { link, streams, get } = await connected(t, { stream: 128 * KIB, connection: 65_535 });
  const unread = [get(MIB), get(MIB)];
  const read = Promise.all([buffer(get(2 * MIB)), buffer(get(2 * MIB))]);
  await link.reached(2 * MIB);
  t.same(
    streams.map((stream) => stream.awaitsReader),
    [true, true, false, false],
  );
  for (const body of await read) t.ok(body.equals(LARGE.subarray(0, 2 * MIB)));
  for (const stream of unread) t.ok((await buffer(stream)).equals(LARGE.subarray(0, MIB)));
});

t.test('rounds grow while they leave at once, and shrink when they have to wait', async (t) => {
  const turns = new SendTurns({ roomBytes: () => MIB, writtenBytes: () => 0 });
  const sizes: number[] = [];
  const send = (bytes: number): number => {
    sizes.push(bytes / KIB);
    return bytes;
  };
  const sender = { queuedBytes: Infinity, send };
  for (const pause of [0, 0, 0, 0, 0, 0, 0, 9, 9]) {
    for (let i = 0; i < pause; i++) await nextTurn();
    const count = sizes.length;
    turns.ask(sender);
    await turnUntil(() => sizes.length > count);
    turns.sent(sender);
  }
  t.same(sizes, [64, 64, 128, 256, 512, 1024, 1024, 512, 256]);
  turns.ask(sender);
  turns.leave(sender);
  await nextTurn();
  t.equal(sizes.length, 9, 'a stream that has left gets no turn');
});

t.test('a round keeps its size while the connection has nothing to send', async (t) => {
  let roomBytes = MIB;
  const turns = new SendTurns({ roomBytes: () => roomBytes, writtenBytes: () => 0 });
  const responseOf = (kib: number) => {
    const pieces: number[] = [];
    const sender = {
      pieces,
      queuedBytes: kib * KIB,
      send: (bytesMax: number): number => {
        const bytes = Math.min(bytesMax, sender.queuedBytes);
        sender.queuedBytes -= bytes;
        pieces.push(bytes / KIB);
        return bytes;
      },
    };
    return sender;
  };
  const piecesOf = async (kib: number, turnsToSend = 0): Promise<number[]> => {
    const sender = responseOf(kib);
    for (let count = 0; sender.queuedBytes > 0; count++) {
      turns.ask(sender);
      await turnUntil(() => sender.pieces.length > count);
      for (let i = 0; i < turnsToSend; i++) await nextTurn();
      turns.sent(sender);
    }
    turns.leave(sender);
    for (let i = 0; i < 9; i++) await nextTurn();
    return sender.pieces;
  };
  for (let i = 0; i < 10; i++) await piecesOf(40);
  t.same(await piecesOf(200), [64, 128, 8], 'small responses have not made it grow');
  t.same(await piecesOf(250), [250]);
  t.same(await piecesOf(250, 9), [250]);
  t.same(await piecesOf(250, 9), [128, 64, 58], 'it shrinks once the link has become slow');
  await piecesOf(250);
  t.same(await piecesOf(250), [250], 'and grows again');
  const small = { queuedBytes: 1, send: mock.fn<(bytesMax: number) => number>(() => 1) };
  turns.ask(small);
  t.same(small.send.mock.calls[0]?.arguments, [16 * KIB], 'a response that fits begins no round');
  turns.leave(small);
  roomBytes = 0;
  const first = responseOf(250);
  const second = responseOf(250);
  const third = responseOf(250);
  turns.ask(first);
  t.same(first.pieces, [16], 'no round begins without room');
  roomBytes = MIB;
  turns.leave(responseOf(0));
  turns.ask(second);
  t.same(second.pieces, [], 'or beside a stream that sends');
  turns.leave(first);
  turns.ask(third);
  t.same(second.pieces, [], 'or beside one that waits');
});

t.test('a queue yields its bytes in order, however they are cut', (t) => {
  const pieces = fc.array(fc.uint8Array({ minLength: 1 }));
  const property = fc.property(pieces, fc.integer({ min: 1, max: 30 }), (given, bytesMax) => {
    const queue = new SendQueue();
    for (const piece of given) queue.push(piece);
    const sent: Uint8Array[] = [];
    while (queue.length > 0) {
      const { chunks, bytes, isAll } = queue.peek(bytesMax);
      sent.push(...chunks);
      queue.advance(bytes);
      if (isAll !== (queue.length === 0) || bytes > bytesMax) return false;
    }
    return queue.heldBytes === 0 && Buffer.concat(sent).equals(Buffer.concat(given));
  });
  t.doesNotThrow(() => fc.assert(property));
  t.end();
});

async function clientOf(t: Test, port: number) {
  const connection = await http2Client(() => ({})).connect(`http://127.0.0.1:${port}`, 1e5, ignore);
  t.teardown(() => connection.close());
  return (body: Uint8Array): Promise<Http2End> =>
    new Promise((onEnd) => {
      const request = connection.request({ ':method': 'POST' }, { onData: ignore, onEnd });
      request.write(body);
      request.finish();
    });
}

t.test("a client's small request passes its large ones", async (t) => {
  const bodies: Buffer[] = [];
  const server = createServer((request, response) => {
    void buffer(request).then((body) => {
      bodies.push(body);
      response.end();
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => server.close());
  const link = new SlowLink();
  const post = await clientOf(t, await link.listen(t, (server.address() as AddressInfo).port));
  const body = LARGE.subarray(0, MIB);
  const large = Promise.all([post(body), post(body), post(body)]);
  await link.reached(256 * KIB);
  const bytes = await link.bytesDuring(() => post(Buffer.of(1)));
  t.ok(bytes < 600 * KIB, `it came after ${bytes} bytes`);
  await large;
  t.equal(bodies.filter((each) => each.equals(body)).length, 3);
});

t.test('a client keeps a connection whose ping is late, until no bytes arrive', async (t) => {
  const server = createTcpServer();
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => server.close());
  const accepted = once(server, 'connection');
  mock.timers.enable({ apis: ['setInterval', 'setTimeout'] });
  t.teardown(() => mock.timers.reset());
  const post = await clientOf(t, (server.address() as AddressInfo).port);
  const ended = post(Buffer.of(1));
  const [socket] = (await accepted) as [Socket];
  const parse = frameParser(({ type, flags }) => socket.emit(`frame ${type} ${flags}`));
  let skipped = PREFACE_BYTES;
  socket.on('error', ignore).on('data', (chunk: Buffer) => {
    parse(chunk.subarray(skipped));
    skipped = 0;
  });
  const pinged = (ms: number): Promise<unknown> => {
    mock.timers.tick(ms);
    return once(socket, `frame ${FRAME.ping} 0`);
  };
  await pinged(5_500);
  socket.write(frame(FRAME.settings, 0, 0));
  await once(socket, `frame ${FRAME.settings} 1`);
  mock.timers.tick(3_000);
  await nextTurn();
  t.equal(await Promise.race([pinged(2_500).then(() => 'pinged again'), ended]), 'pinged again');
  mock.timers.tick(3_000);
  t.match(await ended, { kind: 'broken', reason: /keepalive ping timed out/ });
});
