/** The gRPC parts: frames, status, timeouts and flow control. */
import { once } from 'node:events';
import { connect as connectHttp2, type ClientHttp2Session } from 'node:http2';
import { connect, createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import type { Http2Stream } from '../../../base/http';
import { RealClock } from '../../../base/node';
import { destroyLater } from '../../../base/test-support/destroy-later';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { ClientMemory } from '../../client-memory';
import { loneShare } from '../../test-support/etcd-member';
import { KV } from '../proto';
import {
  errorOfTrailers,
  GrpcError,
  GrpcServer,
  frameMessage,
  MessageReader,
  onServerStream,
  onUnary,
  parseTimeoutMs,
  trailersOf,
} from '.';
import { ServerCall, type ServerCallOptions } from './server-call';

t.test('messages are reassembled, wherever the stream is split', (t) => {
  fc.assert(
    fc.property(
      fc.array(fc.nat(20), { maxLength: 5 }),
      fc.array(fc.nat(120), { maxLength: 5 }),
      (lengths, cuts) => {
        const values = lengths.map((length) => utf8('x'.repeat(length)));
        const stream = Buffer.concat(
          values.map((value) => frameMessage(KV.put.request, { value })),
        );
        const reader = new MessageReader(100);
        const edges = [0, ...cuts.sort((a, b) => a - b), stream.length];
        const found = edges
          .flatMap((edge, index) => reader.push(stream.subarray(edges[index - 1] ?? 0, edge)))
          .map((bytes) => KV.put.request.decode(bytes).value.length);
        t.same(found, lengths);
        t.ok(reader.isBetweenMessages);
      },
    ),
  );
  t.end();
});

t.test('an oversized or compressed message is rejected from its prefix', (t) => {
  t.notOk(new MessageReader(4).push(Buffer.from('00000000', 'hex')).length);
  const tooLarge = { code: 'resourceExhausted', message: /larger than max \(5 vs\. 4\)/ };
  t.throws(() => new MessageReader(4).push(Buffer.from('0000000005', 'hex')), tooLarge);
  const compressed = { code: 'unimplemented' };
  t.throws(() => new MessageReader(4).push(Buffer.from('0100000001', 'hex')), compressed);
  t.end();
});

t.test('an error round-trips through trailers, whatever its text', (t) => {
  t.equal(errorOfTrailers({ ...trailersOf(undefined) }), undefined);
  t.equal(trailersOf(new GrpcError('internal', 'é % a'))['grpc-message'], '%C3%A9 %25 a');
  fc.assert(
    fc.property(fc.string({ unit: 'grapheme' }), (text) => {
      const error = errorOfTrailers({ ...trailersOf(new GrpcError('dataLoss', text)) });
      t.match(error, { code: 'dataLoss', message: text });
    }),
  );
  t.match(errorOfTrailers({}), { code: 'unknown' }, 'no status is none to rely on');
  t.end();
});

t.test(
  'a server stream ends if its caller leaves while a response is being produced',
  async (t) => {
    let leave: () => void = () => undefined;
    const left = new Promise<void>((resolve) => (leave = resolve));
    const ended = new Promise<void>((resolve) => {
      const { open } = onServerStream(KV.rangeStream, async function* () {
        try {
          await left;
          yield {};
        } finally {
          resolve();
        }
      });
      const { signal } = new AbortController();
      const nothing = (): void => undefined;
      const call = {
        metadata: {},
        signal,
        isCongested: true,
        memory: loneShare(),
        admits: () => false,
        send: nothing,
        end: nothing,
      };
      const receiver = open(call);
      void receiver.receive({});
      receiver.finished();
      receiver.closed();
      leave();
    });
    await t.resolves(ended, 'and what it reads is let go');
  },
);

t.test('timeouts have eight digits and a unit', (t) => {
  t.equal(parseTimeoutMs('100m'), 100);
  t.equal(parseTimeoutMs('2S'), 2_000);
  t.equal(parseTimeoutMs('1H'), 3_600_000);
  t.equal(parseTimeoutMs('500000u'), 500);
  for (const wrong of ['', '1', 'm', '-1m', '123456789m', '1x']) {
    t.equal(parseTimeoutMs(wrong), undefined, wrong);
  }
  t.end();
});

t.test(
  "a rejection for overload slows its connection, unless the request's upload was late",
  (t) => {
    const toldAfter = (uploadMs: number, queuedMs: number, error: string): boolean[] => {
      const clock = new ManualClock(0);
      const told: boolean[] = [];
      const options = {
        clock,
        certificate: {},
        gate: { rejected: (wasOld: boolean) => told.push(wasOld) },
        isOverload: (each: unknown) => each === 'overload',
        toGrpcError: () => new GrpcError('unavailable', error),
      } as unknown as ServerCallOptions;
      const stream = { end: () => undefined } as unknown as Http2Stream;
      const call = new ServerCall(stream, { 'grpc-timeout': '1S' }, KV.put, options);
      clock.advance(uploadMs);
      call.received(1);
      clock.advance(queuedMs);
      call.end(error);
      return told;
    };
    t.strictSame(toldAfter(10, 0, 'overload'), [false]);
    t.strictSame(toldAfter(10, 900, 'overload'), [false], 'it expired in the queue');
    t.strictSame(toldAfter(600, 0, 'overload'), [true]);
    t.strictSame(toldAfter(10, 0, 'other'), []);
    t.end();
  },
);

t.test('a partial message is a copy, with room in proportion to what has arrived', (t) => {
  const value = Uint8Array.from({ length: 100_000 }, (_, i) => i % 251);
  const stream = frameMessage(KV.put.request, { value });
  const reader = new MessageReader(200_000);
  t.equal(reader.push(stream.subarray(0, 10)).length, 0);
  t.equal(reader.reservedBytes, 70);
  reader.push(stream.subarray(10, 16_384));
  t.equal(reader.reservedBytes, stream.length - 16_384);
  stream.fill(0, 0, 16_384);
  const [message] = reader.push(stream.subarray(16_384));
  t.equal(Buffer.compare(KV.put.request.decode(message!).value, value), 0);
  t.equal(reader.reservedBytes, 0);
  t.end();
});

/** Serves puts that return their value, on a Unix socket, whose buffers are far below a window. */
async function startEcho(t: Test) {
  const grpc = new GrpcServer({
    clock: new RealClock(),
    implementations: [onUnary(KV.put, ({ value }) => Promise.resolve({ prevKv: { value } }))],
    toGrpcError: (error) => new GrpcError('internal', String(error)),
    isOverload: () => false,
    messageBytesMax: 2 ** 21,
    memory: new ClientMemory(),
    meterCall: undefined,
    onRequest: () => undefined,
  });
  const path = join(tmpdir(), `keelson-grpc-${process.pid}.sock`);
  const server = createServer((socket) => grpc.accept(socket));
  await once(server.listen(path), 'listening');
  t.teardown(async () => {
    await grpc.close(0, new GrpcError('unavailable', 'stopped'));
    await new Promise((resolve) => server.close(resolve));
  });
  return async () => {
    const accepted = once(server, 'connection') as Promise<[Socket]>;
    const session = connectHttp2('http://localhost', {
      createConnection: () => connect(path),
      maxSessionMemory: 500,
      settings: { initialWindowSize: 2 ** 24 },
    });
    session.on('error', () => undefined);
    t.teardown(() => destroyLater(session));
    const [[socket]] = await Promise.all([accepted, once(session, 'connect')]);
    session.setLocalWindowSize(2 ** 30);
    return { session, socket };
  };
}

async function echo(session: ClientHttp2Session, value: Buffer): Promise<boolean> {
  const headers = { ':method': 'POST', ':path': KV.put.path, 'content-type': 'application/grpc' };
  const stream = session.request(headers).end(frameMessage(KV.put.request, { value }));
  const response = KV.put.response.decode(Buffer.concat(await stream.toArray()).subarray(5));
  return value.equals(response.prevKv!.value);
}

t.test(
  'a wide window does not deadlock with a client that reads only between writes',
  async (t) => {
    const { session } = await (await startEcho(t))();
    await echo(session, Buffer.alloc(40_000));
    const values = Array.from({ length: 100 }, (_, i) => Buffer.alloc(100_000 + 5_000 * i, i));
    const echoed = await Promise.all(values.map((value) => echo(session, value)));
    t.same(new Set(echoed), new Set([true]));
  },
);

t.test('only eight connections with large requests have a wide window at a time', async (t) => {
  const open = await startEcho(t);
  const isWideAfter = async (session: ClientHttp2Session, bytes: number) => {
    await echo(session, Buffer.alloc(bytes));
    return session.state.remoteWindowSize! > 2 ** 20;
  };
  const clients = [];
  for (let i = 0; i < 9; i++) clients.push(await open());
  t.notOk(await isWideAfter(clients[0]!.session, 8_000));
  const areWide = [];
  for (const { session } of clients) areWide.push(await isWideAfter(session, 40_000));
  t.same(areWide, [...Array<boolean>(8).fill(true), false]);
  await once(clients[0]!.socket.destroy(), 'close');
  await new Promise(setImmediate);
  t.ok(await isWideAfter(clients[8]!.session, 40_000), 'a closed one frees its place');
});
