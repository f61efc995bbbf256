/** The gRPC parts that server and client share: frames, status and timeouts. */
import fc from 'fast-check';
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import type { Http2Stream } from '../../../base/http';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { HeldMemory } from '../held-memory';
import { KV, Watch } from '../proto';
import {
  errorOfTrailers,
  formatTimeout,
  GrpcError,
  frameMessage,
  MessageReader,
  onServerStream,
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
  t.equal(formatTimeout(0.2), '1m');
  t.equal(formatTimeout(1_500), '1500m');
  t.equal(formatTimeout(200_000_000), '200000S');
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

t.test('a watch stream buffers a short burst only while the member holds little else', (t) => {
  const memory = new HeldMemory();
  const options = {
    clock: new ManualClock(),
    memory,
    certificate: {},
  } as unknown as ServerCallOptions;
  const isCongested = (mib: number) => {
    const stream = { queuedBytes: mib * 2 ** 20 } as unknown as Http2Stream;
    return new ServerCall(stream, {}, Watch.watch, options).isCongested;
  };
  t.strictSame([1, 8, 9].map(isCongested), [false, false, true]);
  const stream = { queuedBytes: 0, hasResponded: true, write: () => undefined };
  const call = new ServerCall(stream as unknown as Http2Stream, {}, Watch.watch, options);
  const burst = () => {
    stream.queuedBytes = 0;
    call.send({});
    stream.queuedBytes = 2 * 2 ** 20;
    let messages = 0;
    for (; !call.isCongested && messages < 1_000; messages++) call.send({});
    return messages;
  };
  t.strictSame([burst(), burst()], [64, 64]);
  memory.hold(32 * 2 ** 20);
  t.strictSame([1, 8, 9].map(isCongested), [false, true, true]);
  t.end();
});
