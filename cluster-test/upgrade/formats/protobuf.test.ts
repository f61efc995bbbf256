/**
 * The protobuf formats on disk and on the wire: their bytes, and the checks on their input.
 *
 * Each line of `golden-bytes.jsonl` is `[format, hex, value]`, as a release wrote it. Add
 * lines for new fields. A line that has to change means that old logs or members no longer work.
 * One that ends with `"retired"` has a field that is no longer sent, and that a reader skips.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { encodeOpenapiV2 } from '../../../apiserver/schema/openapi-v2-protobuf';
import { NO_ID } from '../../../base/encoding/hex-id';
import { MessageBuffer, MessageType } from '../../../base/protobuf';
import { decodeConfChange, encodeConfChange, RAFT_LIMITS } from '../../../raft';
import type { Index, MemberId } from '../../../raft';
import {
  decodeBatch,
  decodeHello,
  encodeBatch,
  encodeHello,
  sealFrame,
} from '../../../raft/transport/codec';
import { Batch } from '../../../raft/transport/generated/raft';
import { decodeSnapshotFrame, encodeSnapshotFrame } from '../../../raft/transport/snapshot-codec';
import type { Txn } from '../../../store';
import { decodeCommand, encodeCommand } from '../../../store/command';
import { RequestId } from '../../../store/command/generated/store';
import { encodePieces } from '../../../store/etcd/proto';
import * as etcd from '../../../store/etcd/proto/generated/etcd';
import {
  decodeSaidHashes,
  encodeSaidHashes,
} from '../../../store/replica/maintenance/state-hash-codec';
import { readClientFrame, writeClientMessage } from '../../../store/wire/codec/client-codec';
import { readServerFrame, writeServerMessage } from '../../../store/wire/codec/server-codec';

interface Format {
  encode(value: never): Uint8Array;
  decode?(bytes: Uint8Array): unknown;
}

function framed<Body>(write: (frame: MessageBuffer, id: number, body: Body, rest: object) => void) {
  return (messages: readonly { id: number; body: Body }[]) => {
    const frame = new MessageBuffer();
    for (const { id, body, ...rest } of messages) write(frame, id, body, rest);
    return frame.take();
  };
}

const FORMATS: Record<string, Format> = {
  hello: { encode: encodeHello, decode: decodeHello },
  batch: { encode: encodeBatch, decode: (bytes) => decodeBatch(bytes).messages },
  snapshot: { encode: encodeSnapshotFrame, decode: decodeSnapshotFrame },
  confChange: { encode: encodeConfChange, decode: decodeConfChange },
  command: { encode: encodeCommand, decode: decodeCommand },
  stateHashes: { encode: encodeSaidHashes, decode: decodeSaidHashes },
  client: { encode: framed(writeClientMessage), decode: readClientFrame },
  server: { encode: framed(writeServerMessage), decode: readServerFrame },
  openapi: { encode: encodeOpenapiV2 },
};
for (const each of Object.values(etcd)) if (each instanceof MessageType) FORMATS[each.name] = each;

const toHex = (bytes: Uint8Array) => Buffer.from(bytes).toString('hex');
const fromHex = (hex: string) => Uint8Array.from(Buffer.from(hex.replaceAll(' ', ''), 'hex'));

/** In the recorded values, bytes are strings that start with `0x`. */
function parse(json: string): unknown {
  return JSON.parse(json, (_, value: unknown) =>
    typeof value === 'string' && value.startsWith('0x') ? fromHex(value.slice(2)) : value,
  );
}

function stringify(message: unknown): string {
  return JSON.stringify(message, (_, value: unknown) =>
    value instanceof Uint8Array ? `0x${toHex(value)}` : value,
  );
}

const GOLDEN = readFileSync(join(__dirname, 'golden-bytes.jsonl'), 'utf8')
  .trim()
  .split('\n')
  .map((line) => parse(line) as [format: string, hex: string, value: never, retired?: string]);

const ID = 'fedcba9876543210' as MemberId;
const requestId = { memberId: ID, incarnation: 1, counter: 1 };

t.test('every format writes and reads the bytes of the released version', (t) => {
  for (const [name, hex, value, retired] of GOLDEN) {
    const format = FORMATS[name]!;
    const encoded = format.encode(value);
    if (retired === undefined) t.equal(toHex(encoded), hex, name);
    else t.strictSame(parse(stringify(format.decode!(encoded))), value, name);
    if (format.decode) t.strictSame(parse(stringify(format.decode(fromHex(hex)))), value, name);
  }
  t.end();
});

t.test('decoded frames keep no reference to their input (R94)', (t) => {
  const copying = ['batch', 'confChange', 'client', 'server'];
  for (const [name, hex] of GOLDEN.filter(([name]) => copying.includes(name))) {
    const input = Buffer.from(hex, 'hex');
    const message = FORMATS[name]!.decode!(input);
    const before = stringify(message);
    input.fill(0xee);
    t.equal(stringify(message), before, name);
  }
  t.end();
});

t.test('ids of 64 bits and counters up to 2^53-1 are exact (R90)', (t) => {
  for (const id of ['7fffffffffffffff', '0020000000000001', 'ffffffffffffffff', NO_ID]) {
    const message = { memberId: id, incarnation: 2 ** 32, counter: 2 ** 53 - 1 };
    t.strictSame(RequestId.decode(RequestId.encode(message)), message);
    t.equal(etcd.PutRequest.decode(etcd.PutRequest.encode({ leaseId: id })).leaseId, id);
  }
  t.equal(RequestId.encode({ memberId: NO_ID }).length, 0);
  t.throws(() => RequestId.encode({ memberId: '12' }), RangeError);
  t.end();
});

t.test('ids that share a half, and integers around each varint length, stay distinct', (t) => {
  const halves = ['00000000', '00000001', '80000000', 'ffffffff'];
  const ids = halves.flatMap((high) => halves.map((low) => high + low));
  t.strictSame(
    ids.map((memberId) => RequestId.decode(RequestId.encode({ memberId })).memberId),
    ids,
  );
  const limits = [7, 14, 21, 28, 31, 32, 35, 49].flatMap((bits) => [
    2 ** bits - 1,
    2 ** bits,
    -(2 ** bits),
  ]);
  const { RangeRequest } = etcd;
  t.strictSame(
    limits.map((limit) => RangeRequest.decode(RangeRequest.encode({ limit })).limit),
    limits,
  );
  t.end();
});

t.test('valid encodings that keelson never writes are read as protobuf defines them', (t) => {
  const { filters } = etcd.WatchCreateRequest.decode(fromHex('28 01 2a 02 00 01'));
  t.strictSame(filters, [1, 0, 1], 'a list may be unpacked, packed or both');
  const { version, modRevision } = etcd.Compare.decode(fromHex('20 05 30 00'));
  t.strictSame([version, modRevision], [undefined, 0], 'the last field of a oneof wins');
  t.equal(etcd.RangeRequest.decode(fromHex('18 05 18 8080808000')).limit, 0, 'a padded zero');
  t.end();
});

t.test('malformed input is a RangeError that names the fault (R93)', (t) => {
  const rows = [
    ['etcdserverpb.PutRequest', '08 01', /PutRequest: wrong wire type 0 for field 1/],
    ['etcdserverpb.PutRequest', '7b 7c', /wrong wire type 3 for field 15/],
    ['etcdserverpb.PutRequest', '0a 05 61', /out of range/],
    ['etcdserverpb.StatusRequest', '02 00', /field number 0/],
    ['etcdserverpb.AuthRoleAddRequest', '0a 01 ff', /not valid/],
    ['etcdserverpb.TxnRequest', '0a 05 08 01', /Compare: index out of range/],
    ['etcdserverpb.TxnRequest', '0a 02 1a 02 0a 00', /Compare: index out of range/],
    ['etcdserverpb.TxnRequest', '0a 02 20 80 01', /Compare: index out of range/],
    ['etcdserverpb.WatchCreateRequest', '2a 01 80 01', /out of range/],
    ['command', '0a 00 c202 02 08 00', /alarm_kind is missing/],
    ['command', '2a 00', /request_id is missing/],
    ['command', '0a 00 2a 00 3a 00', /more than one kind/],
    ['command', '0a 00 2a 09 08 8080808080808010', /revision exceeds 2\^53-1/],
    ['command', '0a 00 c202 02 08 03', /unknown alarm_kind 3/],
    ['client', '0a 07 1a 05 c202 02 38 01', /Selection: unknown field 7/],
    ['server', '0a 02 08 01', /body is missing/],
  ] as const;
  for (const [name, hex, message] of rows) {
    t.throws(() => FORMATS[name]!.decode!(fromHex(hex)), { name: 'RangeError', message }, hex);
  }
  t.end();
});

t.test('a batch is limited in its messages, its entries and their indexes', (t) => {
  const decode = (messageCount: number, entryCount: number, prevIndex = 0) => {
    const entries = Array.from({ length: entryCount }, () => ({}));
    const body = { kind: 'appendEntries', prevIndex: prevIndex as Index, entries } as const;
    const messages = Array.from({ length: messageCount }, () => ({ body }));
    return decodeBatch(sealFrame(Batch.encode({ crc: 0, from: ID, to: ID, messages })));
  };
  const { messagesPerFrameMax, entriesPerMessageMax } = RAFT_LIMITS;
  t.doesNotThrow(() => decode(messagesPerFrameMax, 1));
  t.throws(() => decode(messagesPerFrameMax + 1, 1), /Batch: too many/);
  t.doesNotThrow(() => decode(2, entriesPerMessageMax));
  t.throws(() => decode(1, entriesPerMessageMax + 1), /AppendEntries: too many/);
  t.doesNotThrow(() => decode(1, 1, 2 ** 53 - 2));
  t.throws(() => decode(1, 2, 2 ** 53 - 2), /index exceeds/);
  t.end();
});

t.test('a transaction nested 128 deep decodes, despite the depth limit of protobufjs', (t) => {
  let txn: Txn = { compare: [], success: [], failure: [] };
  for (let depth = 0; depth < 128; depth++) {
    txn = { compare: [], success: [{ kind: 'txn', txn }], failure: [] };
  }
  const command = { requestId, kind: 'txn', txn } as const;
  t.equal(stringify(decodeCommand(encodeCommand(command))), stringify(command));
  t.end();
});

t.test('a lone surrogate in a name does not make a log entry unreadable', (t) => {
  const change = { kind: 'roleAdd', role: 'a\ud800' } as const;
  const command = decodeCommand(encodeCommand({ requestId, kind: 'auth', change }));
  t.has(command, { change: { role: 'a\ufffd' } });
  t.end();
});

t.test('the pieces of a response join to its bytes, and watches share their events', (t) => {
  const header = { memberId: ID };
  const kvs = Array.from({ length: 5 }, (_, at) => ({ value: new Uint8Array(40_000).fill(at) }));
  const range = { header, kvs, more: true, count: 9 };
  const pieces = encodePieces(etcd.RangeResponse, range, 5);
  t.equal(pieces.length, 7, 'the header, five pieces of at most 64 KiB, and the rest');
  t.ok(Buffer.concat(pieces).subarray(5).equals(etcd.RangeResponse.encode(range)));

  const watch = { header, watchId: ID, events: kvs.map((kv) => ({ kv })) };
  const first = encodePieces(etcd.WatchResponse, watch, 0);
  const second = encodePieces(etcd.WatchResponse, { ...watch, watchId: NO_ID }, 0);
  t.ok(Buffer.concat(first).equals(etcd.WatchResponse.encode(watch)));
  t.ok(first.at(-1) === second.at(-1));
  t.end();
});
