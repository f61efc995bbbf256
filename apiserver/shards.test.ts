/** Sharded lists and watches through the whole API, against a plain model of the shards. */
import t, { type Test } from 'tap';
import { SeededRandom } from '../base/ports/random';
import type { ApiServerOptions } from './api-server';
import { valueAt } from './machinery/fields';
import type { Json } from './machinery/object';
import { parseProtobuf, PROTOBUF_TYPE } from './schema';
import { builtTypes } from './schema/test-support/built-types';
import { shardHash } from './storage';
import { convertedWidgetCrd, convertWidgets } from './test-support/converted-widgets';
import { startTestApi, type TestApi, type TestDocument } from './test-support/test-api';
import { confinedHttpsClient, WebhookServer } from './test-support/webhook-server';

const V1_38 = { kubernetesVersion: '1.38' } as const;
const MAPS = '/api/v1/configmaps';
const NAMESPACES = ['default', 'kube-public', 'kube-system', 'kube-node-lease'];
const HALF = 1n << 63n;
const END = 1n << 64n;

type Field = 'uid' | 'namespace';
type Range = readonly [start: bigint, end: bigint];
type Metadata = TestDocument['metadata'] & { readonly namespace?: string };

const hex = (bound: bigint): string => `'0x${bound.toString(16).padStart(16, '0')}'`;
const selectorOf = (field: Field, ...ranges: readonly Range[]): string =>
  ranges
    .map(([start, end]) => `shardRange(object.metadata.${field}, ${hex(start)}, ${hex(end)})`)
    .join(' || ');
const asQuery = (selector: string): string => `shardSelector=${encodeURIComponent(selector)}`;
const LOWER = selectorOf('uid', [0n, HALF]);

/** FNV-1a as its specification has it. */
function modelHash(text = ''): bigint {
  const step = (hash: bigint, byte: number): bigint =>
    ((hash ^ BigInt(byte)) * 0x100000001b3n) % END;
  return Buffer.from(text).values().reduce(step, 0xcbf29ce484222325n);
}

t.test('the hash is that of Go', (t) => {
  t.strictSame(['', 'a', 'foobar'].map(shardHash), [
    0xcbf29ce484222325n,
    0xaf63dc4c8601ec8cn,
    0x85944171f73967e8n,
  ]);
  t.equal(shardHash('größe'), modelHash('größe'));
  t.end();
});

/** A collection whose objects the test changes at random. */
interface Subject {
  readonly api: TestApi;
  readonly prefix: string;
  readonly resource: string;
  readonly type?: object;
}

/** A selection, and the shard of it that is compared with the whole. */
interface Case {
  readonly whole: string;
  readonly sharded: string;
  has(metadata: Metadata): boolean;
}

/** Shards of uneven sizes, with several ranges, and with bounds at the hash of an object. */
function drawCases({ prefix, resource }: Subject, random: SeededRandom): readonly Case[] {
  const bound = (): bigint =>
    random.below(4) === 0
      ? modelHash(NAMESPACES[random.below(4)]) + BigInt(random.below(2))
      : (END * BigInt(random.below(1001))) / 1000n;
  const range = (): Range => {
    const [start = 0n, end = 0n] = [bound(), bound()].sort((a, b) => Number(a - b));
    return start < end ? [start, end] : range();
  };
  return Array.from({ length: 15 }, (_, i) => {
    const field = i % 3 === 0 ? 'namespace' : 'uid';
    const ranges = Array.from({ length: 1 + random.below(3) }, range);
    const scope = i % 4 === 1 ? '/namespaces/default' : '';
    const labels = ['', '', 'app=a', 'app!=a', 'app'][i % 5] ?? '';
    const whole = `${prefix}${scope}/${resource}?labelSelector=${labels}`;
    const has = (metadata: Metadata): boolean => {
      const hash = modelHash(metadata[field]);
      return ranges.some(([start, end]) => start <= hash && hash < end);
    };
    return { whole, sharded: `${whole}&${asQuery(selectorOf(field, ...ranges))}`, has };
  });
}

async function changeAtRandom(subject: Subject, random: SeededRandom, count: number) {
  const { api, prefix, resource, type } = subject;
  for (let i = 0; i < count; i++) {
    const path = `${prefix}/namespaces/${NAMESPACES[random.below(4)]}/${resource}`;
    const name = `o${random.below(8)}`;
    const labels = { app: ['a', 'b', null][random.below(3)], step: `s${random.below(1e6)}` };
    if (random.below(5) === 0) await api.delete(`${path}/${name}`);
    else if ((await api.patch(`${path}/${name}`, 'merge', { metadata: { labels } })).status === 404)
      await api.post(path, { ...type, metadata: { name, labels: { app: 'a' } } });
  }
}

const textOf = ({ uid, resourceVersion }: Metadata): string => `${uid}@${resourceVersion}`;

/** All events up to the watch's timeout, and its last bookmark. */
async function openWatch(api: TestApi, url: string): Promise<() => Promise<TestDocument[]>> {
  const { next } = await api.watch(`${url}&watch=1&timeoutSeconds=30&allowWatchBookmarks=true`);
  const read = async (): Promise<TestDocument[]> => {
    const events = [];
    for (;;) {
      const event = await next();
      events.push(event);
      const isInitial = JSON.stringify(event).includes('initial-events-end');
      if (event.type === 'ERROR' || (event.type === 'BOOKMARK' && !isInitial)) return events;
    }
  };
  const all = read();
  return () => all;
}

async function compareWithModel(t: Test, subject: Subject): Promise<void> {
  const { api } = subject;
  const random = new SeededRandom(subject.resource);
  const cases = drawCases(subject, random);
  await changeAtRandom(subject, random, 40);
  const all = `${subject.prefix}/${subject.resource}`;
  const { resourceVersion: past } = (await api.get(all)).json.metadata;
  await changeAtRandom(subject, random, 30);
  const watches = [];
  for (const each of cases) {
    for (const start of ['', `&resourceVersion=${past}`]) {
      const whole = await openWatch(api, each.whole + start);
      watches.push({ each, whole, sharded: await openWatch(api, each.sharded + start) });
    }
  }
  await changeAtRandom(subject, random, 60);

  let selected = 0;
  let dropped = 0;
  const partOf = <T>(items: readonly T[], isKept: (item: T) => boolean): readonly T[] => {
    const part = items.filter(isKept);
    selected += part.length;
    dropped += items.length - part.length;
    return part;
  };
  for (const each of cases) {
    for (const at of ['', `&resourceVersion=${past}&resourceVersionMatch=Exact`]) {
      const { items } = (await api.get(each.whole + at)).json;
      const expected = partOf(items, ({ metadata }) => each.has(metadata));
      const pages = [(await api.get(`${each.sharded}&limit=3${at}`)).json];
      for (let token; (token = pages.at(-1)?.metadata.continue);)
        pages.push((await api.get(`${each.sharded}&limit=3&continue=${token}`)).json);
      t.equal(
        JSON.stringify(pages.flatMap((page) => page.items)),
        JSON.stringify(expected),
        each.sharded + at,
      );
      t.notOk(
        pages.some(({ metadata }) => 'remainingItemCount' in metadata),
        'it would count other shards',
      );
    }
  }
  await api.get(all);
  api.clock.advance(29_000);
  const shown = ({ type, object }: TestDocument): string => `${type} ${textOf(object.metadata)}`;
  for (const { each, whole, sharded } of watches) {
    const isKept = ({ type, object }: TestDocument): boolean =>
      type === 'BOOKMARK' || each.has(object.metadata);
    const expected = partOf(await whole(), isKept).map(shown);
    t.equal((await sharded()).map(shown).join(), expected.join(), each.sharded);
    t.match(expected.at(-1), /^BOOKMARK/);
  }
  t.ok(selected > 300 && dropped > 300, `${selected} were in a shard, and ${dropped} were not`);
}

for (const withoutCache of [false, true]) {
  t.test(`a shard has its part of lists and watches, cache ${String(!withoutCache)}`, async (t) => {
    const api = await startTestApi(t, { ...V1_38, withoutCache });
    await compareWithModel(t, { api, prefix: '/api/v1', resource: 'configmaps' });
  });
}

async function startWithWidgets(t: Test, options: Partial<ApiServerOptions>): Promise<Subject> {
  const server = await WebhookServer.start();
  const https = confinedHttpsClient();
  t.teardown(() => server.close().then(() => https.close()));
  const api = await startTestApi(t, { ...options, https, controllers: ['definition-names'] });
  const clientConfig = server.handle('/', ({ json }) => convertWidgets(json));
  const crd = convertedWidgetCrd({ group: 'example.com', clientConfig });
  await api.post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', crd);
  const prefix = '/apis/example.com/v2';
  await api.until(async () => (await api.get(`${prefix}/widgets`)).status === 200);
  const type = { apiVersion: 'example.com/v2', kind: 'Widget', spec: {} };
  return { api, prefix, resource: 'widgets', type };
}

t.test('so has a shard of custom resources that a webhook converts', async (t) => {
  const subject = await startWithWidgets(t, V1_38);
  await compareWithModel(t, subject);
  const { json } = await subject.api.get(`${subject.prefix}/widgets?${asQuery(LOWER)}`);
  t.has(json.metadata, { shardInfo: { selector: LOWER } });
});

t.test('every form of a list has the shard, and a deletion stays within it', async (t) => {
  const api = await startTestApi(t, V1_38);
  const path = '/api/v1/namespaces/default/configmaps';
  for (let i = 0; i < 20; i++) await api.post(path, { metadata: { name: `o${i}` } });
  const { items } = (await api.get(path)).json;
  const names = (objects: readonly (TestDocument | null)[]) =>
    objects.map((each) => each?.metadata.name);
  const lower = names(items.filter(({ metadata }) => modelHash(metadata.uid) < HALF));
  const url = `${path}?${asQuery(` (${LOWER.replaceAll("'", '"').replaceAll(' ', '')}) `)}`;
  const shardInfo = { selector: LOWER };
  const as = (kind: string) => `application/json;as=${kind};g=meta.k8s.io;v=v1`;
  for (const accept of ['application/json', as('PartialObjectMetadataList')]) {
    const { json } = await api.get(url, { accept });
    t.strictSame(
      [names(json.items), valueAt(json as unknown as Json, 'metadata', 'shardInfo')],
      [lower, shardInfo],
    );
  }
  const table = await api.get(url, { accept: as('Table') });
  t.strictSame(names(table.json.rows.map(({ object }) => object)), lower);
  t.notMatch(table.text, 'shardInfo', 'as in Kubernetes');
  const { body } = await api.send('GET', url, { headers: { accept: PROTOBUF_TYPE } });
  const decoded = parseProtobuf(
    builtTypes,
    { group: '', version: 'v1', kind: '' },
    body as Uint8Array,
  );
  t.has(decoded, {
    value: { metadata: { shardInfo }, items: lower.map((name) => ({ metadata: { name } })) },
  });
  t.notMatch((await api.get(path)).text, 'shardInfo');

  const deleted = (await api.delete(url)).json;
  t.strictSame(names(deleted.items), lower);
  t.has(deleted.metadata, { shardInfo });
  t.equal((await api.get(path)).json.items.length, 20 - lower.length);
  t.ok(lower.length > 0 && lower.length < 20);
  const empty = modelHash('');
  const ofCluster = asQuery(selectorOf('namespace', [empty, empty + 1n]));
  t.equal((await api.get(`/api/v1/namespaces?${ofCluster}`)).json.items.length, 4);
  const below = asQuery(selectorOf('namespace', [0n, empty]));
  t.equal((await api.get(`/api/v1/namespaces?${below}`)).json.items.length, 0, 'without its end');
});

t.test('a malformed selector is rejected', async (t) => {
  const api = await startTestApi(t, V1_38);
  const from = (start: string) => `shardRange(object.metadata.uid, ${start}, ${hex(HALF)})`;
  const cases = {
    ' ': 'empty shard selector',
    'shardRange(': 'CEL parse error: ',
    true: 'expected shardRange() call',
    [`${LOWER} && ${LOWER}`]: 'expected shardRange() call',
    'size(a)': 'unsupported function "size"',
    'shardRange(a)': 'exactly 3 arguments, got 1',
    [LOWER.replace('uid', 'name')]: 'unsupported field path "object.metadata.name"',
    [LOWER.replace('object.metadata.uid', '1')]: 'expected field path',
    [`${LOWER} || ${selectorOf('namespace', [0n, END])}`]: 'must use the same field',
    [from('0')]: 'hexStart must be a string literal',
    [from("'00'")]: "must have '0x' prefix",
    [from("'0x'")]: 'hex value is required',
    [from("'0x0'")]: 'did you mean "0x0000000000000000"?',
    [from("'0x000000000000000A'")]: 'invalid hex character "A"',
    [from(hex(END + 1n))]: '17-digit hex value must be',
    [from(hex(END * 16n))]: 'too long (18 chars',
    [from(hex(HALF))]: 'must be less than end',
  };
  for (const [selector, message] of Object.entries(cases)) {
    for (const watch of ['', '&watch=1']) {
      const { json } = await api.get(`${MAPS}?${asQuery(selector)}${watch}`);
      t.match(json, { code: 400, message }, selector);
    }
  }
  const many = selectorOf('uid', ...Array.from({ length: 500 }, (): Range => [0n, END]));
  t.equal((await api.get(`${MAPS}?${asQuery(many)}`)).status, 200);
});

t.test('before 1.38, shards need their gate, and fewer lists echo them', async (t) => {
  const off = await startTestApi(t, { kubernetesVersion: '1.37' });
  t.equal((await off.get(`${MAPS}?shardSelector=x`)).status, 200);
  const featureGates = { ShardedListAndWatch: true };
  const { api, prefix } = await startWithWidgets(t, { kubernetesVersion: '1.36', featureGates });
  t.equal((await api.get(`${MAPS}?shardSelector=x`)).status, 500);
  const accept = 'application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1';
  t.match((await api.get(`${MAPS}?${asQuery(LOWER)}`)).text, 'shardInfo');
  t.notMatch((await api.get(`${MAPS}?${asQuery(LOWER)}`, { accept })).text, 'shardInfo');
  t.notMatch((await api.get(`${prefix}/widgets?${asQuery(LOWER)}`)).text, 'shardInfo');
});
