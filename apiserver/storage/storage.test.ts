/** Tests `KvStorage` on a model of the store: the conformance suite, and uncached behavior. */
import fc from 'fast-check';
import t from 'tap';
import { Scheduler } from '../../base/async/scheduler';
import { STILL_CLOCK } from '../../base/test-support/still-clock';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { ManualClock } from '../../base/test-support/manual-clock';
import { storeError } from '../../store/index';
import type { Json } from '../machinery/object';
import { isApiError } from '../machinery/status';
import {
  listing,
  pathsOf,
  pod,
  POD_FIELDS,
  selecting,
  settled,
  WatchReader,
  type Subject,
} from './conformance/harness';
import { conformReads, conformWatches, conformWrites } from './conformance/index';
import { decodeContinueToken, encodeContinueToken } from './continue-token';
import { KvStorage } from './kv-storage';
import { decodeStored } from './object-codec';
import { ObjectLeases } from './object-lease';
import { NO_REVISION } from './resource-version';
import { joinBytes, SharedParts } from './shared-bytes';
import { ModelKv } from './test-support/model-kv';

function make(): Promise<Subject> {
  const clock = new ManualClock();
  const kv = new ModelKv({ clock });
  const storage = (): KvStorage =>
    new KvStorage({
      scheduler: new Scheduler(STILL_CLOCK),
      kv,
      clock,
      resource: { group: '', resource: 'pods' },
      kind: 'Pod',
      isNamespaced: true,
      keySegment: 'pods',
      selectable: POD_FIELDS,
      leases: new ObjectLeases({ kv, clock }),
    });
  return Promise.resolve({
    storage: storage(),
    kv,
    clock,
    another: () => Promise.resolve(storage()),
    close: () => Promise.resolve(),
  });
}

t.test('writes', (t) => {
  conformWrites(t, make);
  t.end();
});

t.test('reads', (t) => {
  conformReads(t, make);
  t.end();
});

t.test('watches', (t) => {
  conformWatches(t, make);
  t.end();
});

t.test('a watch ends with 410 if the store has gone back (S98)', async (t) => {
  const { storage, kv } = await make();
  const watch = await WatchReader.from(storage, '1');
  watch.start();
  await settled();
  kv.breakWatches(storeError('STORE_FUTURE_REVISION', 'Watch failed: the store has gone back'));
  await t.rejects(watch.next(), { code: 410 });
});

t.test('a small filtered page takes few reads of the store (K11)', async (t) => {
  const { storage, kv } = await make();
  for (let i = 0; i < 100; i++) {
    const path = `ns/p${String(i).padStart(2, '0')}`;
    await storage.create(path, pod(path, { labels: { last: String(i === 99) } }));
  }
  const asked: (number | undefined)[] = [];
  const list = kv.list.bind(kv);
  kv.list = (range, options) => {
    asked.push(options?.limit);
    return list(range, options);
  };
  const page = await storage.list(listing({ limit: 2, predicate: selecting('last=true') }));
  t.same([pathsOf(page), asked.length], [['ns/p99'], 1]);
  await storage.list(listing({ limit: 2 }));
  t.equal(asked[1], 2, 'and without a selection reads no more than the page');
});

t.test('identical managed fields are stored once (K54)', (t) => {
  const parts = new SharedParts();
  const fields = (prefix: string, count: number): string =>
    Array.from({ length: count }, (_, i) => `"f:${prefix}${String(i)}":{}`).join(',');
  const valueOf = (name: string, fieldsV1: string): Uint8Array =>
    utf8(
      '{"kind":"Pod","apiVersion":"v1","metadata":{"managedFields":[{"apiVersion":"v1",' +
        `"fieldsV1":{${fields('small', 2)}},"manager":"a"},{"apiVersion":"v1",` +
        `"fieldsV1":{${fieldsV1}},"manager":"b"}],"name":"${name}"},"spec":{"é":1}}`,
    );
  const split = (json: Uint8Array): Uint8Array | undefined => parts.split(json)?.shared;
  const one = valueOf('one', fields('x', 80));
  const two = valueOf('two', fields('x', 80));
  t.equal(split(one), split(two), 'the same bytes, not only equal ones');
  t.not(split(valueOf('one', fields('y', 80))), split(one));
  t.equal(split(valueOf('one', fields('x', 5))), undefined, 'too few to be worth it');
  const parted = parts.split(one);
  t.equal(parted === undefined ? '' : fromUtf8(joinBytes(parted)), fromUtf8(one));
  const revision = 7 as Parameters<typeof decodeStored>[2];
  const { encoded } = decodeStored('ns/one', one, revision);
  const { encoded: kept, parsed } = decodeStored('ns/one', one, revision, { shared: parts });
  t.equal(fromUtf8(kept.json), fromUtf8(encoded.json));
  t.match(parsed, { metadata: { name: 'one', managedFields: [Object, { fieldsV1: Object }] } });
  t.same([kept.isStoredAs(one), kept.isStoredAs(two)], [true, false]);
  t.equal(kept.jsonLength, kept.json.length);
  t.end();
});

t.test('an object is read whole, wherever it has the names of managed fields (K54)', (t) => {
  const long = `{"f:${'x'.repeat(600)}":{}}`;
  const objects = [
    [`{"managedFields":[{"fieldsV1":${long}}],"name":"a"}`, '{"limits":{},"manager":"b"}'],
    ['{"name":"a"}', `{"copy":{"fieldsV1":${long}},"limits":{},"manager":"b"}`],
    ['{"name":"a"}', `{"fieldsV1":{},"limits":${long},"manager":"b"}`],
  ];
  for (const [metadata, spec] of objects) {
    const json = `{"kind":"Team","apiVersion":"a.b/v1","metadata":${metadata},"spec":${spec}}`;
    const shared = new SharedParts();
    const { encoded, parsed } = decodeStored('ns/a', utf8(json), NO_REVISION, { shared });
    t.same(parsed, JSON.parse(json));
    t.equal(fromUtf8(Buffer.concat(encoded.metadata())), metadata);
  }
  t.end();
});

// Handcrafted continue tokens are either decoded faithfully or rejected with a 400 (K12).

t.test('a token stays within the prefix of its list, or is rejected (K12)', (t) => {
  const part = fc.constantFrom('a', 'b\0', '..', '.', '', '/', '%2e%2e', '\\', '\ud800');
  const start = fc.array(part, { maxLength: 4 }).map((parts) => parts.join('/'));
  const odd = fc.constantFrom<Json>(null, -2, 0, 1.5, 1e300, '1', [], {});
  const value = fc.record({
    v: fc.oneof({ weight: 9, arbitrary: fc.constant<Json>('meta.k8s.io/v1') }, odd),
    rv: fc.oneof({ weight: 9, arbitrary: fc.constantFrom<Json>(-1, 1, 7) }, odd),
    start: fc.oneof({ weight: 9, arbitrary: start }, odd),
  });
  const made = fc.oneof(value, odd).map((each) => Buffer.from(JSON.stringify(each)));
  const bytes = fc.uint8Array().map((each) => Buffer.from(each));
  const token = fc.oneof(
    { weight: 9, arbitrary: made.map((each) => each.toString('base64url')) },
    bytes.map((each) => each.toString('base64url')),
    fc.string(),
  );
  let read = 0;
  fc.assert(
    fc.property(token, (text) => {
      try {
        const position = decodeContinueToken(text);
        read++;
        const again = decodeContinueToken(encodeContinueToken(position));
        return again.start === position.start && !position.start.split('/').includes('..');
      } catch (error) {
        return isApiError(error, 'BadRequest');
      }
    }),
    { numRuns: 3_000 },
  );
  t.ok(read > 100, `${String(read)} tokens were read`);
  t.end();
});
