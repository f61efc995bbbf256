/** What needs a fake clock or a special server. `testing/control` tests the routes end to end. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { BoundedQueue } from '../../../base/async/bounded-queue';
import { utf8 } from '../../../base/encoding/bytes';
import { ciphers } from '../../../base/node';
import { ManualClock } from '../../../base/test-support/manual-clock';
import { storeError, type KvWatch, type Revision, type WatchBatch } from '../../../store';
import { requestInfoOf, type RequestContext } from '../../http';
import { Encryption, parseEncryptionConfig } from '../../storage';
import { startTestApi } from '../../test-support/test-api';
import { ChangeStream, type ChangeStreamOptions } from './change-stream';
import { delay } from '../../../base/ports/clock';
import { ClusterMonitor } from './cluster-monitor';
import type { Change, Member, ObjectDetail } from './contract';
import { writerEntry } from './field-manager';
import { consume } from './revisions';
import { WriteStats } from './write-stats';
import { yamlDiff } from './yaml-diff';

const SECRETS = '/api/v1/namespaces/default/secrets';

function keyConfig(name: string) {
  const keys = [{ name, secret: Buffer.alloc(32, name).toString('base64') }];
  const resources = [{ resources: ['secrets'], providers: [{ aesgcm: { keys } }] }];
  const type = { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'EncryptionConfiguration' };
  return parseEncryptionConfig(JSON.stringify({ ...type, resources }));
}

t.test('encrypted values are decrypted, or reported if their key is gone', async (t) => {
  const encryption = new Encryption(ciphers, keyConfig('old'));
  const api = await startTestApi(t, { encryption, withoutCache: true });
  await api.post(SECRETS, { metadata: { name: 's' }, data: { a: 'aGk=' } });
  const history = async () =>
    (await api.get('/keelson/v1/history?resource=secrets&name=s&reveal=true')).json;
  t.match(await history(), { items: [{ object: { data: { a: 'aGk=' } } }] });
  encryption.use(keyConfig('new'));
  t.match(await history(), { items: [{ problem: '/registry/secrets/default/s' }] });
  t.match((await api.get('/keelson/v1/tree?resource=secrets')).json, { count: 1 });
});

t.test('an object has its own newest Events', async (t) => {
  const api = await startTestApi(t, { withoutCache: true });
  const subject = { metadata: { name: 'subject' } };
  const { uid } = (await api.post('/api/v1/namespaces/default/configmaps', subject)).json.metadata;
  const record = (name: string, second: number, about: object) =>
    api.post('/api/v1/namespaces/default/events', {
      metadata: { name },
      involvedObject: { kind: 'ConfigMap', namespace: 'default', name: 'subject', ...about },
      reason: name,
      lastTimestamp: `2030-01-01T00:00:${second}Z`,
    });
  await record('newest', 50, {});
  for (let index = 10; index < 31; index++) await record(`e${index}`, 10, { uid });
  await record('predecessor', 59, { uid: 'earlier' });
  await record('namesake', 59, { kind: 'Secret' });
  await record('subject', 59, { name: 'another' });
  const { json } = await api.get('/keelson/v1/object?resource=cm&name=subject');
  const { events, eventCount } = json as unknown as ObjectDetail;
  t.same([eventCount, events.length], [22, 20]);
  t.has(events, [
    { timeMs: Date.UTC(2030, 0, 1, 0, 0, 50), event: { reason: 'newest' } },
    { event: { reason: 'e30' } },
  ]);
});

t.test('an Event about a namesake in another namespace is not shown', async (t) => {
  const api = await startTestApi(t, { withoutCache: true });
  const { uid } = (await api.post('/api/v1/nodes', { metadata: { name: 'n' } })).json.metadata;
  for (const [reason, about] of Object.entries({
    kubelet: { uid: 'n' },
    'by-uid': { namespace: 'default', uid },
    namesake: { namespace: 'default' },
  })) {
    const involvedObject = { kind: 'Node', name: 'n', ...about };
    const event = { metadata: { name: reason }, involvedObject, reason };
    t.equal((await api.post('/api/v1/namespaces/default/events', event)).status, 201);
  }
  const { json } = await api.get('/keelson/v1/object?resource=nodes&name=n');
  const reasons = (json as unknown as ObjectDetail).events.map(({ event }) => event['reason']);
  t.same(reasons.sort(), ['by-uid', 'kubelet']);
});

t.test('an object that is written back is not dated by its first creation', async (t) => {
  const api = await startTestApi(t, { withoutCache: true });
  const key = utf8('/registry/secrets/default/s');
  const lastChange = async () => {
    const { items } = (await api.get('/keelson/v1/history?resource=secrets&name=s')).json;
    return items.at(-1) as unknown as Change;
  };
  await api.post(SECRETS, { metadata: { name: 's' } });
  const createdMs = (await lastChange()).timeMs!;
  const { value } = (await api.kv.get(key)).keyValue!;
  const deleteAndRestore = async () => {
    await api.delete(`${SECRETS}/s`);
    await api.kv.optimisticPut(key, value, 0 as Revision);
    return lastChange();
  };
  t.match(await deleteAndRestore(), { type: 'ADDED', timeMs: Math.floor(createdMs / 1000) * 1000 });
  api.clock.advance(60_000);
  const { type, timeMs } = await deleteAndRestore();
  t.strictSame([type, timeMs], ['ADDED', undefined]);
});

t.test('within one second, the writer is the owner of what changed', (t) => {
  const managedFields = ['a', 'b'].map((manager) => ({
    manager,
    time: '2026-01-01T00:00:00Z',
    fieldsV1: { 'f:items': { [`k:{"name":"${manager}"}`]: { '.': {}, 'f:size': {} } } },
  }));
  const state = (a: number, b: number) => ({
    metadata: { managedFields },
    items: Object.entries({ a, b }).map(([name, size]) => ({ name, size })),
  });
  const writers = [state(1, 0), state(0, 1), state(1, 1)].map(
    (next) => writerEntry(state(0, 0), next)?.['manager'],
  );
  t.same(writers, ['a', 'b', undefined]);
  t.end();
});

t.test('a very large diff becomes a replacement', (t) => {
  const state = (text: string) => ({ metadata: {}, lines: Array<string>(300).fill(text) });
  const diff = yamlDiff({ previous: state('a'), object: state('b'), masked: false });
  t.match(diff, /^@@ -1,302 \+1,302 @@\n(-.*\n){302}\+metadata/);
  t.end();
});

t.test('the cluster report has writes per second and the elections it saw', async (t) => {
  const clock = new ManualClock();
  const writes = new WriteStats(clock);
  const leader = { name: 'a', reachable: true, role: 'leader', term: 1 };
  const poll = () => Promise.resolve([leader as Member]);
  const monitor = new ClusterMonitor(clock, writes, { storage: 'keelson', poll });
  for (const [method, status, ms] of [
    ['POST', 201, 2],
    ['POST', 504, 10],
    ['POST', 409, 99],
    ['GET', 200, 99],
  ] as const) {
    const request = { method, path: SECRETS, query: new URLSearchParams(), headers: {} };
    writes.add({ request, info: requestInfoOf(request) } as RequestContext, status, ms);
  }
  t.same((await monitor.report()).elections, []);
  clock.advance(2000);
  leader.term = 2;
  t.match(await monitor.report(), {
    elections: [{ term: 2, leader: 'a', timeMs: clock.wallMs() }],
    writes: [
      { succeeded: 1, failed: 1, latencyMeanMs: 6, latencyMaxMs: 10 },
      { succeeded: 0, latencyMaxMs: null },
    ],
  });
  clock.advance(400_000);
  leader.term = 3;
  const later = await monitor.report();
  t.same(later.elections, [], 'an election between distant polls has no known time');
  t.equal(later.writes.filter(({ succeeded }) => succeeded === 0).length, 300);
});

t.test('a leader that misses the first polls was not elected meanwhile', async (t) => {
  /** Each poll has a role and term for each member, or `-` for a silent one. */
  const electedTerms = async (...polls: string[]) => {
    const clock = new ManualClock();
    const memberOf = (text: string) => {
      const [role, term] = text.split(':');
      return { reachable: text !== '-', role, term: Number(term) } as Member;
    };
    const poll = () => Promise.resolve(polls.shift()!.split(' ').map(memberOf));
    const monitor = new ClusterMonitor(clock, new WriteStats(clock), { storage: 'keelson', poll });
    while (polls.length > 1) {
      await monitor.report();
      clock.advance(polls[0] === 'pause' && polls.shift() ? 60_000 : 1000);
    }
    return (await monitor.report()).elections.map(({ term }) => term);
  };
  t.same(await electedTerms('-', 'leader:1'), []);
  t.same(await electedTerms('- follower:3 follower:3', 'leader:3 - -'), []);
  t.same(await electedTerms('- - preCandidate:1', 'leader:3 - -'), [], 'a minority may be stale');
  t.same(await electedTerms('leader:1', 'pause', '-', 'leader:2'), []);
  t.same(await electedTerms('- follower:3 follower:3', '- leader:4 -'), [4]);
  t.same(await electedTerms('leader:1 - -', '- follower:2 candidate:2', '- - leader:2'), [2]);
  t.same(await electedTerms('leader:1', ...Array<string>(20).fill('-'), 'leader:2'), [2]);
});

t.test('a silent member is down only after a longer wait, a failed one at once', async (t) => {
  const clock = new ManualClock();
  let member = { respondsMs: 2000, reachable: true };
  const poll = async (timeoutMs: number) => {
    const { respondsMs, reachable } = member;
    await delay(clock, Math.min(timeoutMs, respondsMs));
    return [{ address: 'a', reachable: reachable && respondsMs < timeoutMs } as Member];
  };
  const monitor = new ClusterMonitor(clock, new WriteStats(clock), { storage: 'keelson', poll });
  /** The states that 12 polls show in as many seconds: enough for two of the longer waits. */
  const states = async (respondsMs: number, reachable = true) => {
    member = { respondsMs, reachable };
    const seen = new Set<string>();
    for (let second = 0; second < 12; second++) {
      const report = monitor.report();
      for (const ms of [Math.min(respondsMs, 800), 1000 - Math.min(respondsMs, 800)]) {
        clock.advance(ms);
        await new Promise(setImmediate);
      }
      const [only] = (await report).members;
      seen.add(only!.reachable ? 'up' : only!.slow ? 'slow' : 'down');
    }
    return [...seen];
  };
  t.same(await states(4000), ['slow']);
  t.same(await states(6000), ['slow', 'down']);
  t.same((await states(1000)).at(-1), 'slow', 'it is back, on a busy machine');
  t.same(await states(10), ['up']);
  t.same(await states(10, false), ['down']);
});

t.test('a history read succeeds although its first progress requests time out', async (t) => {
  const batches = new BoundedQueue<WatchBatch>({ capacity: 1 });
  const revision = 7 as Revision;
  let requests = 0;
  const watch: KvWatch = {
    [Symbol.asyncIterator]: () => batches[Symbol.asyncIterator](),
    close: () => batches.end(),
    requestProgress: () => {
      if (++requests < 3) return Promise.reject(storeError('STORE_TIMEOUT', 'still catching up'));
      batches.push({ kind: 'progress', revision });
      return Promise.resolve(revision);
    },
  };
  await consume(watch, (batch) => batch.revision < revision);
  t.equal(requests, 3);
});

t.test('a stream that falls behind the store jumps to the present, and says so', async (t) => {
  const clock = new ManualClock();
  const watches: { startRevision: number; signal: AbortSignal }[] = [];
  const never = () => new Promise(() => undefined);
  const kv = {
    currentRevision: () => Promise.resolve(9000),
    watch: (_: unknown, options: (typeof watches)[0]) => {
      watches.push(options);
      return { requestProgress: never, [Symbol.asyncIterator]: () => ({ next: never }) };
    },
  };
  const range = { compacted: 0, current: 10 };
  const options = { kv, clock, range, recent: 0, signal: new AbortController().signal };
  const lines = new ChangeStream(options as unknown as ChangeStreamOptions)[Symbol.asyncIterator]();
  t.same((await lines.next()).value, { type: 'PROGRESS', revision: 10 });
  const gap = lines.next();
  for (let second = 0; second < 10; second++) {
    await nextTurn();
    clock.advance(1000);
  }
  t.same((await gap).value, { type: 'SKIPPED', reason: 'expired' });
  t.same(
    watches.map(({ startRevision, signal }) => `${startRevision} ${String(signal.aborted)}`),
    ['11 true', '9001 false'],
  );
});
