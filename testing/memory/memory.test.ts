/** The parts of the in-memory server that the test kit does not show. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { standardPlugins } from '../../apiserver/admission';
import { createApiServer } from '../../apiserver/api-server';
import { allowAllAuthorizer } from '../../apiserver/auth';
import { atNewestRevision, decodeContinueToken, wholeList } from '../../apiserver/storage';
import { NO_NETWORK } from '../../apiserver/test-support/no-network';
import { AT_ONCE } from '../../base/async/scheduler';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { isCertificate, readApiFile, RealClock, requestedOrganizations } from '../../base/node';
import { delay } from '../../base/ports/clock';
import { nullLogger } from '../../base/ports/logger';
import { SeededRandom } from '../../base/ports/random';
import { ManualClock } from '../../base/test-support/manual-clock';
import type { Revision } from '../../store';
import { imageFile, loadBootstrapImage } from './bootstrap-image';
import { advance, STEPS_MAX } from './clock/advance';
import { ClusterClock } from './clock/cluster-clock';
import { readManifests } from '../manifests/read-manifests';
import { MemoryStore } from '../../runtime/library/api/memory-store';
import type { State } from '../../runtime/library/api/state-changes';
import { SoleLeader } from './sole-leader';
import { startMemoryServer } from './start-memory-server';
import { serviceAccountTokens } from '../../runtime/library/api/service-account-tokens';

// What the test kit cannot see: the bootstrap image, leases and history.

const clock = Object.assign(new RealClock(), { wallMs: () => Date.parse('2030-05-06') });
const context = { clock, random: new SeededRandom('memory'), logger: nullLogger };
const UID = /"uid":"[^"]*"/g;

for (const kubernetesVersion of ['1.32', '1.38'] as const) {
  t.test(
    `the image of ${kubernetesVersion} equals a real bootstrap, with new uids and no credentials`,
    async (t) => {
      const store = await MemoryStore.open(context);
      const controllers = ['cluster-role-aggregation', 'flow-control'] as const;
      const api = createApiServer({
        ...context,
        kv: store.kv,
        kubernetesVersion,
        readApiFile,
        https: NO_NETWORK,
        authenticators: () => [],
        authorizer: () => allowAllAuthorizer,
        admissionPlugins: (parts) =>
          standardPlugins({ ...parts, certificates: { isCertificate, requestedOrganizations } }),
        serviceAccountTokens: serviceAccountTokens(),
        bootstrap: ['defaults'],
        controllers,
        leadership: new SoleLeader(),
        limits: { shutdownWatchSpreadMs: 0 },
      });
      t.teardown(() => api.close().then(() => store.close()));
      await api.start();
      await api.idle();
      const textOf = (state: State) =>
        [...state].map(([key, { value }]) => `${key} ${fromUtf8(value)}`).join('\n');
      const loaded = textOf(loadBootstrapImage(kubernetesVersion, controllers, context));
      const real = textOf((await store.read()).state);
      t.equal(loaded.replace(UID, ''), real.replace(UID, ''), 'if stale, see tools/build/main.ts');

      const other = loadBootstrapImage(kubernetesVersion, [], {
        ...context,
        random: new SeededRandom('other'),
      });
      t.equal(new Set((loaded + textOf(other)).match(UID)).size, 2 * other.size);
      t.notMatch(readApiFile(imageFile(kubernetesVersion)), '-----BEGIN');
    },
  );
}

t.test('restored keys expire, also after their lease has, and share one lease', async (t) => {
  const store = await MemoryStore.open(context);
  t.teardown(() => store.close());
  const { leaseId } = await store.kv.grantLease(3_600);
  await store.kv.optimisticPut(utf8('/event'), utf8('a'), 0 as Revision, { leaseId });
  const { state } = await store.read();
  await store.kv.revokeLease(leaseId);
  await store.write([], state);
  await store.write(['/event'], state);
  const { leaseIds } = await store.kv.leaseList();
  t.strictSame(leaseIds, [(await store.kv.get(utf8('/event'))).keyValue?.leaseId]);
  t.has(await store.kv.leaseTimeToLive(leaseIds[0]!), { ttlSeconds: 3_600 });
});

t.test('a long list takes turns, but no write can come between the pages of a reset', async (t) => {
  const store = await MemoryStore.open(context);
  t.teardown(() => store.close());
  const entry = { value: new Uint8Array(1), ttlSeconds: undefined };
  await store.write([], new Map(Array.from({ length: 5_000 }, (_, i) => [`/${i}`, entry])));
  let turns = 0;
  const turn = () => {
    turns += 1;
    return undefined;
  };
  store.flow = { ...AT_ONCE, turn };
  t.same([(await store.read()).state.size, turns], [5_000, 0]);
  await store.kv.list({ start: utf8('/'), end: undefined });
  t.ok(turns > 0);
});

t.test('a watch takes turns to catch up, unless it missed only a few events', async (t) => {
  const store = await MemoryStore.open(context);
  t.teardown(() => store.close());
  const entry = { value: new Uint8Array(1), ttlSeconds: undefined };
  await store.write([], new Map(Array.from({ length: 900 }, (_, i) => [`/${i}`, entry])));
  const turnsToReplay = async (missed: number) => {
    let turns = 0;
    let received = 0;
    store.flow = { ...AT_ONCE, turn: () => void (turns += 1) };
    const startRevision = (store.revision - missed + 1) as Revision;
    const range = { start: utf8('/'), end: undefined };
    for await (const batch of store.kv.watch(range, { startRevision })) {
      if (batch.kind === 'events') received += batch.events.length;
      if (received === missed) break;
    }
    return turns;
  };
  t.equal(await turnsToReplay(10), 0);
  t.ok((await turnsToReplay(900)) >= 900 / 50, 'at least one for 50 events');
});

t.test('a large state is read whole, and trimming keeps the last 1,000 revisions', async (t) => {
  const store = await MemoryStore.open(context);
  t.teardown(() => store.close());
  const entry = { value: new Uint8Array(4_096), ttlSeconds: undefined };
  await store.write([], new Map(Array.from({ length: 1_100 }, (_, i) => [`/${i}`, entry])));
  t.equal((await store.read()).state.size, 1_100);
  await store.trimHistory();
  const readBack = (count: number) =>
    store.kv.get(utf8('/0'), { revision: (store.revision - count) as Revision });
  await t.resolves(readBack(1_000));
  await t.rejects(readBack(1_001), { code: 'STORE_COMPACTED' });
});

t.test('a paused test keeps its last 1,000 revisions, however old', async (t) => {
  const clock = new ManualClock();
  const store = await MemoryStore.open({ ...context, clock });
  t.teardown(() => store.close());
  const none = 0 as Revision;
  for (let i = 0; i < 1_010; i++) await store.kv.optimisticPut(utf8(`${i}`), utf8(''), none);
  clock.advance(3_600_000);
  await delay(context.clock, 0);
  const readBack = (count: number) =>
    store.kv.get(utf8('0'), { revision: (store.revision - count) as Revision });
  t.ok((await readBack(1_000)).keyValue);
  await t.rejects(readBack(1_001), { code: 'STORE_COMPACTED' });
});

t.test('a continue token expires after five minutes on an idle server', async (t) => {
  const real = new RealClock();
  let skippedMs = 0;
  const clock = Object.assign(new RealClock(), {
    monotonicMs: () => real.monotonicMs() + skippedMs,
  });
  const server = await startMemoryServer({ controllers: [] }, { ...context, clock });
  t.teardown(() => server.close());
  const { signal } = new AbortController();
  const page = async (from = '') => {
    const request = {
      method: 'GET',
      path: '/api/v1/namespaces',
      query: { limit: '1', continue: from },
    };
    return (await server.parts.loopback.send({ ...request, signal })) as {
      metadata: Record<string, string>;
      items: [];
    };
  };
  const first = await page();
  const token = first.metadata['continue']!;
  const second = await page(token);
  skippedMs = 290_000;
  t.same(await page(token), second);
  skippedMs = 300_000;
  await t.rejects(page(token), { code: 410, message: /continue parameter is too old/ });
  const resumed = await page(atNewestRevision(decodeContinueToken(token)));
  t.same(resumed.items, second.items);
  t.not(resumed.metadata['resourceVersion'], first.metadata['resourceVersion']);
  await t.resolves(page(resumed.metadata['continue']), 'the resumed list goes on');
  await t.rejects(page(token), { code: 410 });
});

t.test('a watch from the revision of a default object is served, however late', async (t) => {
  const real = new RealClock();
  let skippedMs = 0;
  const clock = Object.assign(new RealClock(), {
    monotonicMs: () => real.monotonicMs() + skippedMs,
  });
  const server = await startMemoryServer({ controllers: [] }, { ...context, clock });
  t.teardown(() => server.close());
  const namespaces = server.parts.storages.of({ group: '', resource: 'namespaces' });
  const { items } = await namespaces.list(wholeList({ kind: 'consistent' }));
  const [first, second] = items.toSorted((a, b) => +a.resourceVersion - +b.resourceVersion);
  skippedMs = 3_600_000;
  const events = await namespaces.watch({
    ...wholeList({ kind: 'any' }),
    start: { kind: 'from', resourceVersion: first!.resourceVersion },
    bookmarks: false,
    initialEventsEnd: false,
    signal: new AbortController().signal,
  });
  const next = await events[Symbol.asyncIterator]().next();
  t.match(next.value, { kind: 'added', object: { path: second!.path } });
});

// The order and the limits of an advance, on a real clock that the test controls.

function setUp() {
  const real = new ManualClock();
  const clock = new ClusterClock(real);
  const log: string[] = [];
  const startMs = clock.monotonicMs();
  const note = (name: string) => () =>
    log.push(`${name}@${Math.floor((clock.monotonicMs() - startMs) / 1000)}`);
  const idle = () => Promise.resolve(log.push('idle') > 0);
  return { real, clock, log, note, parts: { clock, idle, signal: new AbortController().signal } };
}

t.test('timers run in order, each second after the controllers are idle', async (t) => {
  const { real, clock, log, note, parts } = setUp();
  clock.after(9_000, note('last'));
  clock.after(2_000, () => clock.after(3_000, note('chained')));
  clock.after(1_500, note('b'));
  clock.expiries.after(1_000, note('a'));
  clock.after(4_000, note('canceled'))();
  clock.after(11_000, note('later'));
  await advance(parts, 10_000);
  t.equal(log.splice(0).join(' '), 'idle a@1 b@1 idle idle chained@5 idle last@9 idle');
  t.equal(clock.wallMs() - real.wallMs(), 10_000);
  real.advance(1_000);
  t.same(log, ['later@11'], 'real time counts too');
  t.equal(clock.position.hasSchedule, false);
});

t.test('an endless schedule stops at the limit, which TTLs do not count towards', async (t) => {
  const { clock, parts } = setUp();
  let runs = 0;
  const repeat = () => clock.after(60_000, () => void (runs++, repeat()));
  const expire = () => clock.expiries.after(25_000, () => void expire());
  repeat();
  expire();
  await t.rejects(advance(parts, 365 * 86_400_000), { message: /stopped at \d{4}-.* 500 steps/ });
  t.equal(runs, STEPS_MAX);
  await advance(parts, 60_000);
  t.equal(runs, STEPS_MAX + 1);
});

t.test('the clock does not pass work that is not done', async (t) => {
  const { clock, parts } = setUp();
  const idle = () => Promise.resolve(false);
  await t.rejects(advance({ ...parts, idle }, 1_000), { message: /did not become idle/ });
  t.equal(clock.position.leadMs, 0);
});

const yaml = (name: string) => `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\n`;
const object = (name: string) => ({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name } });
const json = (name: string) => JSON.stringify(object(name));
const read = (path: string) => readManifests([path]).map((each) => each.object);

t.test('files are read as people and tools write them', (t) => {
  const both = `${yaml('a')}---\n${yaml('b')}`;
  const files = {
    markers: `# licence\n%YAML 1.1\n---\n${yaml('a')}...\n--- # empty\n\n---\n${yaml('b')}---`,
    endMarker: `${yaml('a')}...\n${yaml('b')}`,
    windows: `\ufeff${both.replaceAll('\n', '\r\n')}`,
    powershell: Buffer.from(`\ufeff${both}`, 'utf16le'),
    list: JSON.stringify(
      { apiVersion: 'v1', kind: 'List', items: [object('a'), object('b')] },
      null,
      '\t',
    ),
    separators: `${yaml('a')}---# b\n${yaml('b')}---\xa0\n`,
    concatenated: `${yaml('a')}---\n\ufeff${yaml('b')}`,
    repeatedKey: `${yaml('x')}  name: a\n---\nkind: Pod\n${yaml('b')}`,
    jsonStream: `\n${json('a')}${json('b')}\nnull\n`,
    jsonThenYaml: `${json('a')} # first\n${yaml('b')}`,
    jsonDocuments: `${json('a')}\n---\n${json('b')}\n`,
    typedList: `apiVersion: v1\nkind: ConfigMapList\nitems:\n- metadata: {name: a}\n- ${json('b')}`,
    emptyList: `apiVersion: v1\nkind: List\nitems:\n---\n${both}`,
    large: `# ${'x'.repeat(1_100_000)}\n${both}`,
  };
  const folder = t.testdir(files);
  for (const name of Object.keys(files)) {
    t.strictSame(read(join(folder, name)), [object('a'), object('b')], name);
  }
  t.end();
});

t.test('a marker inside a block scalar is text', (t) => {
  const folder = t.testdir({ 'a.yaml': `${yaml('a')}data:\n  x: |\n    ---\n    ...\n` });
  t.strictSame(read(folder), [{ ...object('a'), data: { x: '---\n...\n' } }]);
  t.end();
});

t.test('folders are read recursively, and a kustomization stands for its folder', (t) => {
  const folder = t.testdir({
    'a.YML': yaml('a'),
    'README.md': 'text',
    '.hidden.yaml': '{',
    crd: {
      'kustomization.yaml': 'bases:\n- bases/b.yaml\npatches:\n# - path: patch.yaml\n',
      'patch.yaml': yaml('patch'),
      bases: { 'b.yaml': yaml('b') },
    },
    loop: t.fixture('symlink', '.'),
    more: { 'c.json': JSON.stringify(object('c')) },
  });
  t.strictSame(read(folder), ['a', 'b', 'c'].map(object));
  t.end();
});

t.test('errors name the file and the line', (t) => {
  const second = (text: string) => `${yaml('a')}---\n${text}`;
  const cases: [string, string, RegExp][] = [
    ['syntax', second('a: b\n c: d\n'), /syntax:7: bad indentation/],
    ['twice', yaml('a') + yaml('b'), /twice:5: duplicate field "apiVersion"/],
    ['kindless', second('apiVersion: v1\n'), /kindless:6: kind is required/],
    ['scalar', second('text\n'), /scalar:6: expected an object/],
    ['item', 'apiVersion: v1\nkind: List\nitems:\n- kind: Pod\n', /item:4: apiVersion is required/],
    ['stream', `${json('a')}\n${json('b')}\n{"kind":"Pod"}`, /stream:3: apiVersion is required/],
    ['outdented', `${yaml('a').replace(/^(?=.)/gm, '  ')}data: {}\n`, /outdented:5: /],
    ['empty', '# nothing\n', /No manifests in .*empty/],
    ['kustomization.yaml', 'resources:\n- a\n- path: b\n', /yaml:3: resources\[1\] must be a path/],
    ['Kustomization', 'resources: a.yaml\n', /:1: resources must be a list of paths/],
  ];
  const folder = t.testdir(Object.fromEntries(cases.map(([name, text]) => [name, text])));
  for (const [name, , message] of cases) t.throws(() => read(join(folder, name)), message, name);
  t.throws(() => read(join(folder, 'absent')), /Cannot read the manifest .*absent: ENOENT/);
  t.end();
});

t.test('a string with a line break or a brace is the text of manifests', (t) => {
  t.strictSame(read(`${yaml('a')}---\n${yaml('b')}`), [object('a'), object('b')]);
  t.strictSame(read(json('a')), [object('a')]);
  t.throws(() => read(`${yaml('a')}---\nkind: Pod\n`), /manifests\[0\]:6: apiVersion is required/);
  t.throws(() => read(''), /No manifests in manifests\[0\]/);
  t.end();
});

t.test('a kustomization that transforms is built by the program on PATH', (t) => {
  const folder = t.testdir({
    bin: {},
    app: { 'kustomization.yaml': 'resources: []\nnamePrefix: x\n' },
  });
  const app = join(folder, 'app');
  t.intercept(process, 'env', { value: { PATH: join(folder, 'bin') } });
  const install = (name: string, script: string) =>
    writeFileSync(join(folder, 'bin', name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  t.throws(() => read(app), /yaml:2: "namePrefix" needs kustomize. Install kubectl or kustomize/);
  install('kustomize', `echo "${yaml('$1 $2')}"`);
  t.strictSame(read(app), [object(`build ${app}`)]);
  install('kubectl', 'echo "no such patch" >&2; exit 1');
  t.throws(() => read(app), /kubectl kustomize failed: no such patch/);
  t.end();
});
