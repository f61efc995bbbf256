/**
 * The generated messages and methods against their `.proto` files, by protobufjs: the same fields,
 * the same methods, and the same bytes both ways.
 */
import { deepStrictEqual } from 'node:assert';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import protobuf from 'protobufjs';
import t from 'tap';
import { EMPTY_BYTES, utf8 } from '../../../base/encoding/bytes';
import * as api from '.';
import type { FieldDescriptor, MessageDescriptor } from '../../../base/protobuf';
import type { MessageType, Method, MethodKind } from '.';
import type { Revision } from '../../kv';

const { Auth, Cluster, Election, Health, KV, Lease, Lock, Maintenance, Watch } = api;
const SERVICES = { Auth, Cluster, Election, Health, KV, Lease, Lock, Maintenance, Watch };
type AnyMethod = Method<MethodKind, object, object>;
const METHODS = Object.values(SERVICES).flatMap(
  (service) => Object.values(service) as readonly AnyMethod[],
);

const root = new protobuf.Root();
for (const name of ['kv', 'auth', 'rpc', 'lock', 'election', 'health']) {
  const text = readFileSync(join(__dirname, `${name}.proto`), 'utf8');
  protobuf.parse(text, root, { keepCase: true });
}
root.resolveAll();

/** All message types that the methods use. */
function reachable(): readonly MessageType<object>[] {
  const found = new Set<MessageDescriptor>();
  const visit = (type: MessageDescriptor): void => {
    if (found.has(type)) return;
    found.add(type);
    for (const { kind } of type.fields) if (kind.name === 'message') visit(kind.type);
  };
  for (const { request, response } of METHODS) [request, response].forEach(visit);
  return [...found] as MessageType<object>[];
}
const TYPES = reachable();

function describedOf({ kind, number, isRepeated, isInOneof }: FieldDescriptor): object {
  const scalar = kind.name === 'id' ? (kind.isSigned ? 'int64' : 'uint64') : kind.name;
  const isEnum = kind.name === 'enum';
  const type = kind.name === 'message' ? kind.type.name : isEnum ? { ...kind.values } : scalar;
  return { number, type, isRepeated, isInOneof };
}

function declared(field: protobuf.Field): object {
  const { resolvedType, type, id, repeated, partOf } = field;
  const isEnum = resolvedType instanceof protobuf.Enum;
  const named = isEnum ? { ...resolvedType.values } : resolvedType?.fullName.slice(1);
  return { number: id, type: named ?? type, isRepeated: repeated, isInOneof: partOf !== null };
}

t.test('every message has the fields of its .proto, and every message there is used', (t) => {
  for (const { name, fields } of TYPES) {
    const wanted = root.lookupType(name).fieldsArray.map((each) => [each.name, declared(each)]);
    const found = fields.map((each) => [each.protoName, describedOf(each)]);
    t.same(Object.fromEntries(found), Object.fromEntries(wanted), name);
  }
  const names = new Set(TYPES.map(({ name }) => name));
  const missing: string[] = [];
  const visit = (each: protobuf.ReflectionObject): void => {
    if (each instanceof protobuf.Type && !names.has(each.fullName.slice(1))) {
      missing.push(each.fullName);
    }
    if (each instanceof protobuf.Namespace) each.nestedArray.forEach(visit);
  };
  visit(root);
  t.same(missing, []);
  t.end();
});

t.test('every method of the .proto files is there, and no other', (t) => {
  const wanted = new Map<string, string>();
  const visit = (each: protobuf.ReflectionObject): void => {
    if (each instanceof protobuf.Service) {
      for (const {
        name,
        resolvedRequestType,
        resolvedResponseType,
        ...method
      } of each.methodsArray) {
        const kind = method.requestStream === true ? 'duplex' : 'serverStream';
        const types = [resolvedRequestType, resolvedResponseType].map((type) => type?.fullName);
        wanted.set(
          `/${each.fullName.slice(1)}/${name}`,
          [method.responseStream === true ? kind : 'unary', ...types].join(' '),
        );
      }
    } else if (each instanceof protobuf.Namespace) each.nestedArray.forEach(visit);
  };
  visit(root);
  const found = METHODS.map(({ path, kind, request, response }) => [
    path,
    `${kind} .${request.name} .${response.name}`,
  ]);
  t.same(Object.fromEntries(found), Object.fromEntries(wanted));
  t.end();
});

const hexId = fc
  .uint8Array({ minLength: 8, maxLength: 8 })
  .map((each) => Buffer.from(each).toString('hex'));
const someBytes = fc.uint8Array({ maxLength: 200 }).map((each) => Uint8Array.from(each));

function valueOf({ kind }: FieldDescriptor, depth: number): fc.Arbitrary<unknown> {
  switch (kind.name) {
    case 'int64':
      return fc.oneof(fc.maxSafeInteger(), fc.integer({ min: -300, max: 300 }));
    case 'uint64':
      return fc.maxSafeNat();
    case 'uint32':
      return fc.integer({ min: 0, max: 0xffff_ffff });
    case 'id':
      return fc.oneof(hexId, fc.constantFrom('ffffffffffffffff', '0000000000000000'));
    case 'enum':
      return fc.constantFrom(...Object.values(kind.values));
    case 'bool':
      return fc.boolean();
    case 'string':
      return fc.string({ unit: 'grapheme', maxLength: 20 });
    case 'bytes':
      return someBytes;
    case 'message':
      return messageOf(kind.type, depth + 1);
  }
}

/** Random messages with all fields, as decoded. A oneof has at most one field set. */
function messageOf(type: MessageDescriptor, depth = 0): fc.Arbitrary<object> {
  const properties = type.fields.map((field) => {
    const isMessage = field.kind.name === 'message';
    if (isMessage && depth > 3) return [field.property, fc.constant(field.zero)] as const;
    const value = valueOf(field, depth);
    if (field.isRepeated) return [field.property, fc.array(value, { maxLength: 2 })] as const;
    const isOptional = field.isInOneof || isMessage;
    return [field.property, isOptional ? fc.option(value, { nil: undefined }) : value] as const;
  });
  const union = type.fields.filter(({ isInOneof }) => isInOneof);
  const drawn = fc.record(Object.fromEntries(properties)) as fc.Arbitrary<Record<string, unknown>>;
  return fc.tuple(drawn, fc.nat()).map(([message, choice]) => {
    const kept = union[choice % union.length];
    const others = union.filter((each) => each !== kept).map(({ property }) => property);
    return { ...message, ...Object.fromEntries(others.map((name) => [name, undefined])) };
  });
}

t.test('messages have the bytes of their .proto, and read back equal', (t) => {
  for (const type of TYPES) {
    const reference = root.lookupType(type.name);
    fc.assert(
      fc.property(messageOf(type), (message) => {
        const bytes = type.encode(message);
        const again = reference.encode(reference.decode(bytes)).finish();
        deepStrictEqual(Buffer.from(again), Buffer.from(bytes));
        deepStrictEqual(type.decode(bytes), message);
      }),
      { numRuns: 40 },
    );
  }
  t.end();
});

t.test(
  'missing fields are zero, unknown ones are skipped, and malformed input is rejected',
  (t) => {
    const { request } = KV.put;
    t.same(request.decode(EMPTY_BYTES), {
      key: EMPTY_BYTES,
      value: EMPTY_BYTES,
      leaseId: '0000000000000000',
      prevKv: false,
      ignoreValue: false,
      ignoreLease: false,
    });
    const known = request.encode({ key: utf8('a') });
    const unknown = Buffer.from('f80fffffffffffffffffff01', 'hex');
    t.same(
      request.decode(Buffer.concat([unknown, known])).key,
      utf8('a'),
      'a field of a later one',
    );
    t.throws(() => request.decode(known.subarray(0, 2)), RangeError);
    const largest = Buffer.from('20ffffffffffffffff7f', 'hex');
    t.equal(KV.range.request.decode(largest).revision, Number.MAX_SAFE_INTEGER);
    let nested = EMPTY_BYTES;
    for (let depth = 0; depth < 2_000; depth++) {
      const writer = new protobuf.Writer();
      nested = writer
        .uint32(depth % 2 === 0 ? 34 : 18)
        .bytes(nested)
        .finish();
    }
    t.throws(() => KV.txn.request.decode(nested), /nested too deep/);
    t.end();
  },
);

t.test('a JSON number may be a string, and an ID has at most 20 digits', (t) => {
  const { request } = Lease.timeToLive;
  const idOf = (id: unknown): string => api.fromJson(request, { ID: id }).leaseId;
  t.equal(idOf(5), '0000000000000005');
  t.equal(idOf('-1'), 'ffffffffffffffff');
  t.equal(idOf('18446744073709551615'), 'ffffffffffffffff');
  for (const wrong of ['1'.repeat(21), '', ' 5', [5], ['5'], true, {}]) {
    t.throws(() => idOf(wrong), { message: /^json: cannot unmarshal .* into field ID/ });
  }
  const ttlOf = (ttl: unknown): number => api.fromJson(Lease.grant.request, { TTL: ttl }).ttl;
  t.same([ttlOf(60), ttlOf('60')], [60, 60]);
  for (const wrong of ['', '6x', [60], [['60']], true, {}]) {
    t.throws(() => ttlOf(wrong), { message: /^json: cannot unmarshal .* into field TTL/ });
  }
  t.end();
});

t.test('a watch response shares its large values, and decodes as if it were in one piece', (t) => {
  const { response } = Watch.watch;
  const large = new Uint8Array(70_000).fill(7);
  const pair = (value: Uint8Array) => ({
    key: utf8('k'),
    value,
    version: 3,
    leaseId: 'f'.repeat(16),
  });
  const events = [
    { kv: pair(utf8('small')) },
    { kv: pair(large) },
    { kv: pair(large), prevKv: pair(large) },
    { type: api.EVENT_TYPES.DELETE, kv: { key: utf8('k') }, prevKv: pair(large) },
    ...Array.from({ length: 5 }, () => ({ kv: pair(large.subarray(0, 30_000)) })),
  ];
  const pieces = api.encodePieces(response, { events, fragment: true }, 0);
  const decode = (parts: readonly Uint8Array[]) => response.decode(Buffer.concat(parts));
  deepStrictEqual(decode(pieces), decode([response.encode({ events, fragment: true })]));
  t.equal(pieces.filter((piece) => piece === large).length, 4);
  t.equal(api.encodePieces(response, { events }, 0).at(-1), pieces.at(-1), 'it is encoded once');
  t.end();
});

t.test('events have the bytes that protobufjs gives them', (t) => {
  const { response } = api.Watch.watch;
  const leaseIds = ['0'.repeat(16), `${'0'.repeat(15)}1`, '7f0000000000a001', 'f'.repeat(16)];
  const pairs = [0, 1, 110, 127, 128, 16_384, 65_536, 65_537].flatMap((bytes) =>
    leaseIds.map((leaseId) => ({
      key: utf8('key'),
      value: new Uint8Array(bytes).fill(7),
      createRevision: bytes as Revision,
      modRevision: (2 ** 45 + bytes) as Revision,
      version: bytes,
      leaseId,
    })),
  );
  const events = pairs.flatMap((kv, at) => [
    { type: api.EVENT_TYPES.PUT, kv },
    { type: api.EVENT_TYPES.DELETE, kv, prevKv: pairs.at(-at) },
  ]);
  for (const some of [[], events, ...events.map((event) => [event])]) {
    const bytes = Buffer.concat(api.encodePieces(response, { events: some }, 0));
    t.ok(bytes.equals(response.encode({ events: some })));
  }
  t.end();
});

t.test("a snapshot's blob is sent without a copy", (t) => {
  const { response } = api.Maintenance.snapshot;
  const blob = new Uint8Array(70_000).fill(7);
  const whole = { remainingBytes: 5, blob, version: '3.5.0' };
  for (const message of [whole, { remainingBytes: 5 }]) {
    const bytes = Buffer.concat(api.encodePieces(response, message, 5)).subarray(5);
    deepStrictEqual(response.decode(bytes), response.decode(Buffer.from(response.encode(message))));
  }
  t.equal(api.encodePieces(response, whole, 0).at(-1), blob);
  t.end();
});
