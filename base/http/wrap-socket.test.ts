/** What a wrapped socket does to the bytes in each direction. */
import { once } from 'node:events';
import { connect } from 'node:http2';
import { createServer, type AddressInfo } from 'node:net';
import { Duplex } from 'node:stream';
import { setImmediate } from 'node:timers/promises';
import fc from 'fast-check';
import t from 'tap';
import { RealClock } from '../node';
import { field, FLAG, frame, FRAME, PREFACE } from '../test-support/http2-frames';
import { Http2Connection } from './connection';
import { AuthorityMasker } from './mask-authority';
import { SocketRelay, wrapSocket } from './wrap-socket';

// How a response and its trailers reach the socket.

const ignore = (): void => undefined;

t.test('a response and its trailers leave in one write', async (t) => {
  const writes: string[] = [];
  const server = createServer((socket) => {
    const recorder = new Duplex({
      read: ignore,
      write: (chunk: Buffer, _encoding, done) => {
        writes.push(chunk.toString('latin1'));
        socket.write(chunk, done);
      },
    });
    socket.on('data', (chunk) => recorder.push(chunk)).on('error', ignore);
    socket.on('close', () => recorder.destroy());
    new Http2Connection(wrapSocket(recorder), {
      clock: new RealClock(),
      onClose: ignore,
      onQueued: ignore,
      onStream: (stream) => {
        stream.respond({ ':status': '200' }, { hasTrailers: true });
        stream.write(Buffer.from('the body'));
        // Huffman coding would lengthen this value, so it is sent as it is.
        stream.end([], { 'x-trailer': '{{{{' });
        return { onData: ignore, onEnd: ignore, onDrain: ignore, onClose: ignore };
      },
    });
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const session = connect(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  t.teardown(() => {
    session.destroy();
    server.close();
  });
  await once(session.request().resume(), 'trailers');
  t.match(
    writes.find((write) => write.includes('the body')),
    '{{{{',
  );
});

/** Emits `written` for each write. */
function recordingSocket(): Duplex {
  return new Duplex({
    read: ignore,
    write(chunk, _encoding, done) {
      this.emit('written', String(chunk));
      done();
    },
  });
}

t.test('a held write leaves even if no trailers follow', async (t) => {
  for (const finish of ['wait', 'end', 'destroy'] as const) {
    const socket = recordingSocket();
    const relay = new SocketRelay(socket);
    const written = once(socket, 'written');
    relay.expectTrailers();
    relay.write(Buffer.from('data'));
    if (finish !== 'wait') relay[finish]();
    t.same(await written, ['data'], finish);
  }
});

t.test("grpc-go's bandwidth probe of a large response is acknowledged at once", (t) => {
  const probe = frame(FRAME.ping, 1, 0, '02041010090e0707');
  const writes: string[] = [];
  const relay = new SocketRelay(recordingSocket().on('written', (it: string) => writes.push(it)));
  for (const chunk of [Buffer.alloc(32 * 1024), probe, probe]) relay.write(chunk);
  t.same(writes.slice(1), [String(probe)], 'and the next one waits');
  relay.destroy();
  t.end();
});

t.test("one acknowledgement of grpc-go's bandwidth probe waits, and nothing else", async (t) => {
  const probe = frame(FRAME.ping, 1, 0, '02041010090e0707');
  const keepalive = frame(FRAME.ping, 1, 0, '00'.repeat(8));
  const dataHead = frame(FRAME.data, 0, 1, probe.toString('hex')).subarray(0, 9);
  const writes: string[] = [];
  const socket = recordingSocket().on('written', (text: string) => writes.push(text));
  const relay = new SocketRelay(socket);
  const sentAtOnce = (...chunks: Buffer[]): boolean => {
    relay.cork();
    for (const chunk of chunks) relay.write(chunk);
    relay.uncork();
    return writes.pop() === String(Buffer.concat(chunks));
  };
  t.ok(sentAtOnce(keepalive));
  t.ok(sentAtOnce(dataHead, probe), 'a body with the same bytes');
  t.notOk(sentAtOnce(probe));
  t.ok(sentAtOnce(probe), 'a second one, so that none pile up');
  t.same(await once(socket, 'written'), [String(probe)]);
});

t.test('backpressure passes through in both directions', async (t) => {
  let finishWrite = ignore;
  const socket = new Duplex({
    read: ignore,
    write: (_chunk, _encoding, done) => (finishWrite = done),
  });
  const events: string[] = [];
  const relay = new SocketRelay(socket).on('data', (chunk) => events.push(String(chunk))).pause();
  relay.write(Buffer.alloc(100_000), () => events.push('sent'));
  for (const text of ['a', 'b']) socket.push(text);
  await once(socket, 'pause');
  t.equal(events.length, 0);
  finishWrite();
  relay.resume();
  socket.push(null);
  await once(relay, 'close');
  t.equal(events.join(''), 'sentab');
});

t.test('a paused relay reads ahead up to its limit, and keeps the order', async (t) => {
  for (const [chunkBytes, expected] of [
    [4_096, 3],
    [1, 10],
  ] as const) {
    const socket = recordingSocket();
    const chunks = Array.from({ length: 20 }, (_, i) => Buffer.alloc(chunkBytes, i));
    const received: Buffer[] = [];
    const relay = new SocketRelay(socket).on('data', (chunk: Buffer) => received.push(chunk));
    relay.readAhead(10_000);
    for (const round of [1, 2]) {
      relay.pause();
      for (const chunk of chunks) socket.push(chunk);
      await setImmediate();
      t.equal(socket.readableLength, (20 - expected) * chunkBytes, `round ${round}`);
      t.equal(received.length, 0);
      relay.resume();
      await setImmediate();
      t.same(received.splice(0), chunks);
    }
  }
});

function masked(bytes: Buffer, chunkBytes: number): Buffer {
  const masker = new AuthorityMasker();
  const output: Buffer[] = [];
  for (let at = 0; at < bytes.length; at += chunkBytes) {
    output.push(masker.push(bytes.subarray(at, at + chunkBytes)));
  }
  return Buffer.concat(output);
}

/** POST, http, `/` and the authority, in Go's order and representation. */
const request = (authority: string) =>
  frame(FRAME.headers, FLAG.endHeaders, 1, `838645012f41${authority}${field('te', 'trailers')}`);

t.test('only the authority changes, wherever the chunks end', (t) => {
  const short = request(`08${Buffer.from('http://a').toString('hex')}`);
  const long = request(`7f8101${'23'.repeat(256)}`);
  const lookAlike = frame(FRAME.data, 0, 1, short.toString('hex'));
  const truncated = request('7e');
  const sent = Buffer.concat([PREFACE, short, lookAlike, long, truncated]);
  const wanted = Buffer.concat([PREFACE, request('012d'), lookAlike, request('012d'), truncated]);
  const sizes = Array.from(sent, (_, i) => i + 1);
  t.same(
    sizes.filter((size) => !masked(sent, size).equals(wanted)),
    [],
  );
  t.end();
});

t.test('any header block stays one frame, and never grows', (t) => {
  const byte = fc.oneof(fc.constantFrom(0, 1, 2, 0x41, 0x45, 0x7f, 0x83, 0xff), fc.nat(255));
  const property = fc.property(fc.array(byte), (block) => {
    const sent = frame(FRAME.headers, 0, 1, Buffer.from(block).toString('hex'));
    const result = masked(Buffer.concat([PREFACE, sent]), 7).subarray(PREFACE.length);
    return result.length <= sent.length && result.readUIntBE(0, 3) === result.length - 9;
  });
  t.doesNotThrow(() => fc.assert(property, { numRuns: 2_000 }));
  t.end();
});

t.test('requests of separate turns are no burst', async (t) => {
  const socket = recordingSocket();
  const relay = new SocketRelay(socket, { requestsPerTurnMax: 4 });
  const sizes: number[] = [];
  relay.on('data', (chunk: Buffer) => sizes.push(chunk.length)).resume();
  const three = Buffer.concat([request('00'), request('00'), request('00')]);
  for (const chunk of [PREFACE, three, three, three]) {
    socket.push(chunk);
    await setImmediate();
    await setImmediate();
  }
  t.same(sizes, [PREFACE.length, three.length, three.length, three.length]);
});

t.test('a burst of requests takes several turns, wherever the chunks end', async (t) => {
  const lookAlike = frame(FRAME.data, 0, 1, request('00').toString('hex').repeat(20));
  const pair = Buffer.concat([request('00'), lookAlike]);
  const sent = Buffer.concat([PREFACE, ...Array<Buffer>(10).fill(pair)]);
  /** Up to the type of that request's frame. */
  const bytesUpTo = (requests: number) => PREFACE.length + (requests - 1) * pair.length + 4;
  for (const size of [1, 2, 3, 5, 100, sent.length]) {
    const socket = recordingSocket();
    const relay = new SocketRelay(socket, { requestsPerTurnMax: 4 });
    let received = Buffer.alloc(0);
    relay.on('data', (chunk: Buffer) => (received = Buffer.concat([received, chunk]))).resume();
    for (let at = 0; at < sent.length; at += size) socket.push(sent.subarray(at, at + size));
    socket.push(null);
    const turns: number[] = [];
    do {
      await setImmediate();
      turns.push(received.length);
    } while (!relay.destroyed);
    t.same(turns, [bytesUpTo(4), bytesUpTo(8), sent.length], `chunks of ${size}`);
    t.ok(received.equals(sent));
  }
});
