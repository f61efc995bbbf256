/**
 * The wire's codec against protobufjs on `kv-wire.proto`: the same bytes both ways, and nothing but
 * a `RangeError` for malformed frames (R93).
 */
import { deepStrictEqual } from 'node:assert';
import fc from 'fast-check';
import type protobuf from 'protobufjs';
import t from 'tap';
import { NO_ID } from '../../../base/encoding/hex-id';
import { loadProto } from '../../../base/test-support/load-proto';
import type { Txn } from '../../kv';
import { clientBody, number, serverBody } from '../../test-support/wire-arbitraries';
import type { ServerBody } from '../messages';
import { readClientFrame, writeClientMessage } from './client-codec';
import { readServerFrame, writeServerMessage } from './server-codec';
import { MessageBuffer } from '../../../base/protobuf';

const root = loadProto('store/wire/codec/kv-wire.proto');
const CLIENT_FRAME = root.lookupType('keelson.store.wire.ClientFrame');
const SERVER_FRAME = root.lookupType('keelson.store.wire.ServerFrame');

/** Round-trips through protobufjs, which drops unknown fields, so equal bytes prove the schema. */
function throughProtobuf(type: protobuf.Type, frame: Uint8Array): Buffer {
  const message = type.decode(frame);
  return Buffer.from(type.encode(message).finish());
}

t.test('every client message has the bytes of kv-wire.proto, and reads back equal', (t) => {
  const kinds = new Set<string>();
  fc.assert(
    fc.property(fc.array(fc.tuple(number, clientBody), { maxLength: 3 }), (messages) => {
      const writer = new MessageBuffer();
      for (const [id, body] of messages) {
        kinds.add(body.kind);
        writeClientMessage(writer, id, body);
      }
      const frame = writer.take();
      deepStrictEqual(throughProtobuf(CLIENT_FRAME, frame), Buffer.from(frame));
      // A clone: drawn records have no prototype.
      const expected = structuredClone(messages.map(([id, body]) => ({ id, body })));
      deepStrictEqual(readClientFrame(frame), expected);
    }),
    { numRuns: 600 },
  );
  t.equal(kinds.size, 36, 'all kinds were drawn');
  t.end();
});

t.test('every server message has the bytes of kv-wire.proto, and reads back equal', (t) => {
  const kinds = new Set<string>();
  fc.assert(
    fc.property(fc.array(fc.tuple(number, serverBody), { maxLength: 3 }), (messages) => {
      const writer = new MessageBuffer();
      for (const [id, body] of messages) {
        kinds.add(body.kind);
        writeServerMessage(writer, id, body);
      }
      const frame = writer.take();
      deepStrictEqual(throughProtobuf(SERVER_FRAME, frame), Buffer.from(frame));
      const expected = structuredClone(messages.map(([id, body]) => ({ id, body })));
      deepStrictEqual(readServerFrame(frame), expected);
    }),
    { numRuns: 600 },
  );
  t.equal(kinds.size, 30, 'all kinds were drawn');
  t.end();
});

t.test('a malformed frame throws only a RangeError (R93)', (t) => {
  let read = 0;
  let refused = 0;
  const attempt = (run: () => void): void => {
    try {
      run();
      read += 1;
    } catch (error) {
      refused += 1;
      if (!(error instanceof RangeError)) throw error;
    }
  };
  const attemptBoth = (frame: Uint8Array): void => {
    attempt(() => readClientFrame(frame));
    attempt(() => readServerFrame(frame));
  };
  fc.assert(fc.property(fc.uint8Array({ maxLength: 60 }), attemptBoth), { numRuns: 2_000 });
  const damaged = fc.tuple(clientBody, serverBody, fc.nat(), fc.nat(255), fc.nat());
  fc.assert(
    fc.property(damaged, ([client, server, at, value, cut]) => {
      const writer = new MessageBuffer();
      writeClientMessage(writer, 7, client);
      writeServerMessage(writer, 8, server);
      const frame = writer.take();
      frame[at % frame.length] = value;
      attemptBoth(frame);
      attemptBoth(frame.subarray(0, cut % frame.length));
    }),
    { numRuns: 1_000 },
  );
  t.ok(read > 100, `${read} were read`);
  t.ok(refused > 100, `${refused} were refused`);
  t.end();
});

t.test(
  'a counter above 2^53-1 is rejected on both sides, and a too deep transaction on read',
  (t) => {
    const writer = new MessageBuffer();
    for (const bytes of [2 ** 53, -1, 0.5, NaN]) {
      t.throws(() => writeClientMessage(writer, 1, { kind: 'credit', bytes }), RangeError);
    }
    t.equal(writer.length, 0, 'a rejected message leaves nothing in the frame');
    const tooLarge = CLIENT_FRAME.encode({ messages: [{ id: 2 ** 53, ping: {} }] }).finish();
    t.throws(() => readClientFrame(tooLarge), /id exceeds 2\^53-1/);
    let nested: Txn = { compare: [], success: [], failure: [] };
    for (let i = 0; i < 300; i++) {
      nested = { compare: [], success: [{ kind: 'txn', txn: nested }], failure: [] };
    }
    writeClientMessage(writer, 1, { kind: 'txn', txn: nested });
    t.throws(() => readClientFrame(writer.take()), RangeError);
    t.end();
  },
);

t.test('a frame does not grow again after a large value', (t) => {
  const key = Buffer.from('a');
  const value = Buffer.alloc(1_000_000);
  const keyValue = { key, value, createRevision: 2, modRevision: 2, version: 1, leaseId: NO_ID };
  for (const body of [
    { kind: 'get', keyValue },
    { kind: 'optimistic', keyValue },
    { kind: 'listPart', keyValues: [keyValue] },
    { kind: 'events', events: [{ kind: 'put', keyValue, previous: keyValue }], watchIds: [1] },
  ]) {
    const writer = new MessageBuffer();
    writeServerMessage(writer, 1, body as unknown as ServerBody);
    const frame = writer.take();
    t.ok(frame.length > value.length && frame.buffer.byteLength < 1.01 * frame.length, body.kind);
  }
  t.end();
});
