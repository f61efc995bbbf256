/** Any JavaScript value is restored exactly, or its snapshot fails or reports the loss. */
import { isDeepStrictEqual, types } from 'node:util';
import { runInNewContext } from 'node:vm';
import fc from 'fast-check';
import t from 'tap';
import { isLongRun } from '../../base/test-support/run-size';
import { decodeState, encodeState, formatOf } from './state-codec';
import { encodeValue } from './value-codec';

/**
 * All that a program can observe of a value but its locks, as text. Objects are numbered as they are
 * met, so it shows which are shared. This is stricter than a deep comparison, and independent of the
 * survey.
 */
function observe(root: unknown): string {
  const ids = new Map<unknown, number>();
  const see = (value: unknown): unknown => {
    if (Object(value) !== value) return [typeof value, Object.is(value, -0) ? '-0' : String(value)];
    if (ids.has(value)) return ids.get(value);
    ids.set(value, ids.size);
    const object = value as object;
    const properties = Reflect.ownKeys(object).map((key) => {
      const property = Object.getOwnPropertyDescriptor(object, key)!;
      return [see(key), property.enumerable, 'value' in property, see(property.value)];
    });
    const prototype = Object.getPrototypeOf(object) as object | null;
    const traits = [prototype?.constructor.name, types.isProxy(object)];
    return [traits, properties, inside(object)];
  };
  const inside = (value: object): unknown => {
    if (types.isMap(value) || types.isSet(value)) return [...value.entries()].flat().map(see);
    if (types.isDate(value)) return String(value.getTime());
    if (types.isRegExp(value)) return String(value);
    if (types.isArrayBuffer(value)) return Buffer.from(value).toString('hex');
    return ArrayBuffer.isView(value) && !Buffer.isBuffer(value) ? inside(value.buffer) : null;
  };
  return JSON.stringify(see(root));
}

const roundTrip = (value: unknown) => decodeState(encodeState(value));

class Account {
  balance = 0;
}

const key = fc.oneof(fc.string({ maxLength: 3 }), fc.constantFrom('__proto__', 'toJSON', '0', '7'));
const bytes = fc.uint8Array({ maxLength: 8 });
const leaf = fc.oneof(
  fc.jsonValue({ maxDepth: 1 }),
  fc.double(),
  fc.bigInt(),
  fc.string({ unit: 'binary' }),
  fc.constantFrom(undefined, -0, NaN, '\ud800'),
  fc.date(),
  fc.constantFrom('gi', 'su', '').map((flags) => new RegExp('a/.', flags)),
  bytes,
  bytes.map((each) => Buffer.from(each)),
  bytes.map((each) => each.buffer),
  bytes.map((each) => new DataView(each.buffer)),
  fc.float64Array({ maxLength: 3 }),
  fc.bigInt64Array({ maxLength: 3 }),
  fc.uint8ClampedArray({ maxLength: 3 }),
);

const CONTAINERS: readonly (() => object)[] = [
  () => ({}),
  () => [],
  () => Object.create(null) as object,
  () => new Array<unknown>(2),
  () => new Map(),
  () => new Set(),
];
const LOCKS = [Object.freeze, Object.seal, Object.preventExtensions];

/** Containers that hold leaves and each other, in any graph. */
const graph = fc
  .record({
    makers: fc.array(fc.constantFrom(...CONTAINERS), { minLength: 1, maxLength: 5 }),
    leaves: fc.array(leaf, { maxLength: 6 }),
    edges: fc.array(fc.tuple(fc.nat(), key, fc.nat(), fc.nat())),
    locks: fc.array(fc.tuple(fc.nat(), fc.constantFrom(...LOCKS)), { maxLength: 2 }),
  })
  .map(({ makers, leaves, edges, locks }) => {
    const containers = makers.map((make) => make());
    const all = [...containers, ...leaves];
    for (const [from, name, to, other] of edges) {
      const parent = containers[from % containers.length]!;
      const value = all[to % all.length];
      const plain = { value, writable: true, enumerable: true, configurable: true };
      if (parent instanceof Map) parent.set(all[other % all.length], value);
      else if (parent instanceof Set) parent.add(value);
      else if (Array.isArray(parent) && other % 4 > 0) parent.push(value);
      else Object.defineProperty(parent, name, plain);
    }
    for (const [at, lock] of locks) lock(containers[at % containers.length]);
    return containers;
  });

const withProperty = (object: object, property: PropertyDescriptor, name: PropertyKey = 'x') =>
  Object.defineProperty(object, name, property);
const PLAIN = { value: 1, writable: true, enumerable: true, configurable: true };
const memory = new Uint8Array(8);

/** What either encoding would change without a word. */
const INEXACT: readonly (readonly [unknown, RegExp])[] = [
  [new Account(), /class: Account/],
  [new (class Stack extends Array {})(), /class: Stack/],
  [new (class Table extends Map {})(), /class: Table/],
  [Object.create({ inherited: 1 }), /class/],
  [Object.create(Map.prototype), /class/],
  [new Error('x'), /class: Error/],
  [new URL('http://x.invalid'), /class/],
  [Object(1), /class/],
  [new WeakSet(), /class/],
  [Promise.resolve(), /class/],
  [() => 0, /Function/],
  [Symbol('x'), /Symbol/],
  [new Proxy({}, {}), /Proxy/],
  [withProperty({}, PLAIN, Symbol('x')), /key Symbol/],
  [withProperty({}, { get: () => 1, enumerable: true }), /\.x is a getter/],
  [withProperty([], { get: () => 1, enumerable: true }, 0), /\[0\] is a getter/],
  [withProperty({}, { ...PLAIN, enumerable: false }), /not enumerable/],
  [withProperty(new Map(), PLAIN), /Map with properties/],
  [withProperty(new Date(0), PLAIN), /Date with properties/],
  [withProperty(Buffer.alloc(1), PLAIN), /with properties/],
  [Object.assign(/x/g, { lastIndex: 1 }), /lastIndex/],
  [[memory, memory.subarray(1)], /share memory/],
  [[memory, memory.buffer], /share memory/],
  [[Buffer.from(memory.buffer, 0, 4), Buffer.from(memory.buffer, 3, 4)], /share memory/],
  [new Uint8Array(new SharedArrayBuffer(1)), /shared or resizable/],
];

const runs = { numRuns: isLongRun ? 50_000 : 1_000 };

t.test('a view on part of a buffer is restored with its elements', (t) => {
  const views = [
    structuredClone(Buffer.from('cloned with its pool')),
    Float32Array.of(1.5, 2.5, 3.5).subarray(1, 2),
    Float16Array.of(1, 2, 3).subarray(1),
    new DataView(Uint8Array.of(1, 2, 3).buffer, 1),
  ];
  const restored = roundTrip(views) as typeof views;
  t.ok(isDeepStrictEqual(restored, views));
  t.ok(
    restored.every(({ buffer, byteLength }) => buffer.byteLength === byteLength),
    'no more',
  );
  t.end();
});

t.test('any graph of plain data is restored exactly (R49)', (t) => {
  const formats = new Set<number>();
  const anything = fc.anything({
    withBigInt: true,
    withDate: true,
    withMap: true,
    withSet: true,
    withNullPrototype: true,
    withSparseArray: true,
    withTypedArray: true,
    stringUnit: 'binary',
  });
  const property = fc.property(fc.oneof(graph, anything, fc.jsonValue()), (value) => {
    const encoded = encodeState([value]);
    formats.add(formatOf(encoded));
    return observe(decodeState(encoded)) === observe([value]);
  });
  fc.assert(property, runs);
  t.strictSame([...formats].sort(), [1, 2]);
  // Random values are seldom JSON but for one part.
  const job = { done: false };
  for (const value of [{ byId: { job }, queue: [job] }, [-0], { gone: undefined }]) {
    t.equal(observe(roundTrip(value)), observe(value));
  }
  t.end();
});

t.test('a value that cannot be exact fails wherever it is, and is named', (t) => {
  for (const [value, message] of INEXACT) {
    t.throws(() => encodeState({ at: [value] }), { name: 'TypeError', message });
  }
  t.throws(() => encodeState({ at: [new Account()] }), /snapshot\(\)\.at\[0\] is an instance/);
  const wrappers = fc.array(
    fc.constantFrom<(inner: unknown) => unknown>(
      (inner) => [1, inner],
      (inner) => Object.freeze({ inner }),
      (inner) => new Map([[inner, 1]]),
      (inner) => new Map([[1, inner]]),
      (inner) => new Set([inner]),
    ),
  );
  const property = fc.property(graph, fc.nat(INEXACT.length - 1), wrappers, (rest, at, wraps) => {
    const value = wraps.reduce((inner, wrap) => wrap(inner), INEXACT[at]![0]);
    try {
      encodeState([rest, value]);
      return false;
    } catch (error) {
      return error instanceof TypeError;
    }
  });
  fc.assert(property, runs);
  t.end();
});

t.test('JSON and byte arrays have format 1', (t) => {
  const isJson = (value: unknown) => formatOf(encodeState(JSON.parse(JSON.stringify(value)))) === 1;
  fc.assert(fc.property(fc.jsonValue(), isJson));
  t.strictSame(roundTrip(Uint8Array.of(1, 2)), Buffer.of(1, 2));
  t.equal(formatOf(encodeState(runInNewContext('({ list: [{}] })'))), 1, 'from another realm');
  t.equal(formatOf(encodeState(runInNewContext('new Map([[1, new Date(0)]])'))), 2);
  t.end();
});

t.test('a state that is too deep to be read again is not written', (t) => {
  const chain = (length: number) =>
    Array.from({ length }).reduce<unknown>((next) => ({ next }), new Map());
  t.doesNotThrow(() => roundTrip(chain(1_000)));
  t.throws(() => encodeState(chain(1_001)), /more than 1000 levels/);
  t.end();
});

t.test('JSON may be deeper than that, and a Map of any size', (t) => {
  const deep = `${'{"next":'.repeat(2_000)}0${'}'.repeat(2_000)}`;
  t.equal(JSON.stringify(roundTrip(JSON.parse(deep))), deep);
  const map = new Map(Array.from({ length: 200_000 }, (_, index) => [index, `v${index}`]));
  t.ok(isDeepStrictEqual(roundTrip(map), map));
  t.end();
});

t.test('a state that is otherwise JSON fails too', (t) => {
  const deep = Array.from({ length: 1_001 }).reduce((next) => ({ next }), { gone: undefined });
  const states = [
    withProperty({}, { get: () => 1, enumerable: true }),
    withProperty({}, PLAIN, Symbol('x')),
    withProperty({}, { ...PLAIN, enumerable: false }),
    new Proxy({ list: [1] }, {}),
    deep,
  ];
  for (const state of states) t.throws(() => encodeState(state), /cannot be restored exactly/);
  t.end();
});

t.test('a shared reference is never lost', (t) => {
  const constant = Object.freeze({});
  const job = Object.freeze({ steps: [] });
  const state = { constants: [constant, constant], byId: { job }, queue: [job] };
  t.equal(observe(roundTrip(state)), observe(state));
  t.end();
});

t.test('a frozen copy is restored as a state that can be changed', (t) => {
  const frozen = Object.freeze({ list: Object.freeze([1]) });
  t.strictSame(encodeState(frozen), encodeValue(frozen, 'state'));
  t.ok(Object.isExtensible(roundTrip(Object.freeze({ ...frozen, gone: undefined }))));
  t.end();
});
