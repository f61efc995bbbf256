import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { nullLogger, type LogFields } from '../../base/ports/logger';
import { ManualClock } from '../../base/test-support/manual-clock';
import { storeError } from '../errors';
import { refusal, shownByGo, toGrpcError } from '../etcd/refusals';
import type { WatchEvent } from '../kv';
import { heaviestClients, mergeLoad } from './cluster-load';
import { prefixOf, showRange } from './key-names';
import { LoadMonitor } from './load-monitor';
import { RequestTrace } from './request-trace';

function monitored() {
  const clock = new ManualClock();
  const lines: LogFields[] = [];
  const warn = (_message: string, fields: LogFields = {}): void => void lines.push(fields);
  const monitor = new LoadMonitor(clock, { ...nullLogger, warn }, {});
  const begin = (address: string, key: string, more: object = {}): RequestTrace =>
    Object.assign(
      new RequestTrace(monitor, { address, user: '' }, 'Range'),
      { range: { key: utf8(key) } },
      more,
    );
  const load = () =>
    mergeLoad([{ name: 'm', address: 'm:1', state: 'ok', ...monitor.report() }], String);
  return { clock, lines, monitor, begin, load };
}

t.test('a prefix has two segments, or is a resource of Kubernetes', (t) => {
  for (const marked of [
    '/app/jobs/|7/state',
    '/app/|x',
    'user:7:|cart',
    '/flat|',
    'flat|',
    '/registry/pods/|default/web',
    '/registry/services/specs/|default/web',
    '/registry/example.com/widgets/|default/w',
  ]) {
    t.equal(prefixOf({ key: utf8(marked.replace('|', '')) }), marked.split('|')[0]);
  }
  const { begin, load } = monitored();
  begin('a:1', '/registry/minions/n1').end('ok');
  t.match(load().prefixes, [{ prefix: '/registry/minions/', resource: 'nodes' }]);
  t.end();
});

t.test('keys and users are shown short, and without control characters', (t) => {
  t.equal(showRange({ start: utf8('ä/'), end: utf8('ä0') }), 'ä/*');
  t.equal(showRange({ start: utf8('a'), end: utf8('z') }), 'a..z');
  t.equal(showRange({ start: utf8('\0'), end: undefined }), '(all keys)');
  t.equal(showRange({ key: Uint8Array.of(0xff, 0x9b, 10) }), '\\xff\\x9b\\x0a');
  t.equal(showRange({ key: utf8('k'.repeat(1e6)) }).length, 203);
  const { begin, load } = monitored();
  const trace = begin('', '\x1b[2J/x', { client: { address: 'a:1', user: 'e\tv\ne' } });
  trace.deleted(10, 2, trace.range!);
  trace.end('ok');
  const user = 'e\\u0009v\\u000ae';
  t.match(load(), {
    clients: [{ client: 'a:1', user, prefix: '\\x1b[2J/' }],
    deletes: [{ user, range: '\\x1b[2J/x' }],
  });
  t.end();
});

t.test('heavy hitters show after a flood of distinct clients and keys', (t) => {
  const { begin, load } = monitored();
  begin('scanner:1', '/big/', { keysScanned: 5_000 }).end('ok');
  begin('denied:1', '/secret/x').end('STORE_AUTH_REFUSED');
  for (let i = 0; i < 200_000; i++) {
    begin(`host${i}:1`, `flat${i}`).end('ok');
    begin(`script:${i}`, `/jobs/${i}/state`).end('ok');
    if (i >= 100_000) begin('late:1', '/hot/key').end('ok');
  }
  const { members, clients, prefixes } = load();
  t.ok(clients.length <= 128 && prefixes.length <= 128);
  const near = (row: object | undefined, expected: number): void => {
    const { requestsPerSecond } = row as { requestsPerSecond: number };
    t.ok(Math.abs(requestsPerSecond / expected - 1) < 0.15, `${requestsPerSecond} of ${expected}`);
  };
  const client = (name: string) => clients.find((row) => row.client === name);
  const prefix = (name: string) => prefixes.find((row) => row.prefix === name);
  near(members[0], 500_000);
  for (const row of [client('late:1'), prefix('/hot/')]) near(row, 100_000);
  for (const row of [client('script:*'), prefix('/jobs/'), prefix('(others)')]) near(row, 200_000);
  t.match(client('scanner:1'), { keysScannedPerSecond: 5_000, prefix: '/big/' });
  t.match(client('denied:1'), { rejectionsPerSecond: 1, lastRejection: 'permission' });
  t.end();
});

t.test('rates cover the last seconds, and watches count while they are open', (t) => {
  const { clock, begin, load } = monitored();
  const watch = begin('w:1', 'a');
  watch.openWatch();
  for (let i = 0; i < 600; i++) {
    begin('a:1', 'a').end('ok');
    watch.streamed(100);
    clock.advance(100);
  }
  t.match(load().members, [{ requestsPerSecond: 10, bytesOutPerSecond: 1_000, watches: 1 }]);
  clock.advance(15_000);
  t.match(load().clients, [{ client: 'w:1', bytesOutPerSecond: 0, watches: 1 }]);
  watch.closeWatch();
  t.same(load().clients, []);
  t.end();
});

t.test('the log keeps to both thresholds', (t) => {
  const { clock, lines, begin } = monitored();
  for (const [stage, ms] of [
    ['apply', 100],
    ['consensus', 300],
    ['apply', 101],
    ['consensus', 301],
  ] as const) {
    for (const isOpenEnded of [false, true]) {
      const trace = begin('a:1', 'k', { isOpenEnded });
      trace.enter(stage);
      clock.advance(ms);
      trace.end('ok');
    }
  }
  t.equal(lines.length, 2);
  t.match(lines, [{ applyMs: 101 }, { consensusMs: 301, durationMs: 301, range: 'k' }]);
  t.end();
});

t.test('a flood of slow requests logs few lines, among them the heaviest', (t) => {
  const { clock, lines, begin, load } = monitored();
  const traces = Array.from({ length: 1_000 }, (_, i) =>
    begin(`a:${i}`, 'k', { keysScanned: i === 500 ? 9_000 : 1 }),
  );
  clock.advance(1_000);
  for (const trace of traces) trace.end('ok');
  t.match(load().members, [{ slowPerSecond: 1_000 }]);
  clock.advance(5_000);
  t.equal(lines.length, 21);
  t.match(lines[20], { client: 'a:500', suppressed: 979 });
  t.end();
});

t.test('routine deletes do not displace a huge one, whose client had left', (t) => {
  const { begin, load } = monitored();
  const left = begin('a:1', 'k');
  left.end('cancelled');
  left.deleted(50_000, 2, 'all');
  for (let revision = 3; revision <= 100; revision++) begin('b:1', 'k').deleted(10, revision, 'k');
  begin('b:1', 'k').deleted(9, 101, 'k');
  const { deletes } = load();
  t.same([deletes.length, deletes[0]?.revision, deletes.at(-1)?.keys], [16, 100, 50_000]);
  t.end();
});

t.test("a rejection has the same reason by the store's code and by etcd's text", (t) => {
  for (const [code, reason] of [
    ['STORE_OVERLOADED', 'overload'],
    ['STORE_NO_SPACE', 'quota'],
    ['RAFT_NO_LEADER', 'no leader'],
    ['RAFT_LEADER_CHANGED', 'no leader'],
    ['STORE_TIMEOUT', 'timeout'],
    ['STORE_TOO_LARGE', 'too large'],
    ['STORE_COMPACTED', ''],
  ] as const) {
    for (const outcome of [code, toGrpcError(storeError(code, '')).message]) {
      const { begin, load } = monitored();
      begin('a:1', 'k').end(outcome);
      t.equal(load().clients[0]?.lastRejection, reason, outcome);
    }
  }
  t.end();
});

t.test("a host's status polls share a row", (t) => {
  const { begin, load } = monitored();
  for (const [port, method] of ['status', 'status', 'memberList', 'get'].entries())
    begin(`a:${port}`, 'k', { method }).end('ok');
  t.match(load().clients, [{ client: 'a:*', requestsPerSecond: 3 }, { client: 'a:3' }]);
  t.end();
});

t.test('connections that a table would cut off are summed by host', (t) => {
  const { begin, load } = monitored();
  for (let i = 0; i < 50; i++) {
    begin(`light:${i % 10}`, '/light/a').end('ok');
    begin(`loop:${i}`, '/heavy/a', { keysScanned: 20 }).end('ok');
  }
  const { clients } = load();
  t.equal(heaviestClients(clients, 60), clients);
  t.match(heaviestClients(clients, 3), [
    { client: 'loop:*', requestsPerSecond: 50, keysScannedPerSecond: 1_000, prefix: '/heavy/' },
    { client: 'light:*', requestsPerSecond: 45 },
    { client: 'light:0', requestsPerSecond: 5 },
  ]);
  const fewest = heaviestClients(clients, 1, (a, b) => a.bytesInPerSecond - b.bytesInPerSecond);
  t.equal(fewest.length, 1);
  t.end();
});

const MARKED = '{"metadata":{"deletionTimestamp":"2027-01-01T00:00:00Z"}}';

function monitoredRegistry() {
  const { clock, monitor, begin, load } = monitored();
  let revision = 0;
  const apply = (kind: 'put' | 'delete', path: string, stored = '', version = 2) => {
    const key = utf8(`/registry/${path}`);
    const value: Uint8Array = Buffer.from(stored, 'latin1');
    const events = [{ kind, keyValue: { key, value, version } } as WatchEvent];
    monitor.applied([{ revision: ++revision as never, events }]);
    return key;
  };
  const remove = (path: string) => {
    const key = apply('delete', path);
    begin('api:1', '').deleted(1, revision, { key });
  };
  return { clock, load, apply, remove, nextRevision: () => revision + 1 };
}

t.test("only a deletionTimestamp begins a namespace's deletion", (t) => {
  const field = (tag: number, body: string) => String.fromCharCode(tag, body.length) + body;
  const protobuf = (metadata: string) =>
    `k8s\0${field(0x0a, field(0x0a, 'v1'))}${field(0x12, field(0x0a, `\x38\x01${metadata}`))}`;
  const timestamp = field(0x4a, '\x08\x01');
  const unmarked = [
    '{"metadata":{"labels":{"deletionTimestamp":"x"},"deletionTimestamp":null}}',
    '"deletionTimestamp',
    protobuf(field(0x5a, timestamp)),
    protobuf(timestamp).slice(0, -1),
    'k8s:enc:aescbc:v1:key:',
  ];
  for (const stored of [...unmarked, MARKED, protobuf(timestamp)]) {
    const { load, apply, remove } = monitoredRegistry();
    apply('put', 'namespaces/shop', stored);
    remove('serviceaccounts/shop/default');
    t.equal(load().deletes.length, unmarked.includes(stored) ? 0 : 1, JSON.stringify(stored));
  }
  t.end();
});

t.test("a namespace's deletion is one large delete, and routine deletes are none", (t) => {
  const { clock, load, apply, remove, nextRevision } = monitoredRegistry();
  apply('put', 'namespaces/shop', '{"metadata":{"labels":{"a":"b"}}}');
  for (const path of ['pods/shop/p', 'serviceaccounts/shop/default']) remove(path);
  t.strictSame(load().deletes, []);

  apply('put', 'namespaces/shop', MARKED);
  const first = nextRevision();
  // Another member has served these.
  for (const resource of ['pods', 'services/specs', 'example.com/widgets', 'secrets']) {
    apply('delete', `${resource}/shop/a`);
  }
  for (const path of ['minions/shop', 'pods/shopping/a', 'serviceaccounts/shop/default'])
    remove(path);
  const deletion = { range: 'namespace shop', client: 'api:1', revision: first };
  t.match(load().deletes, [{ ...deletion, keys: 5 }], 'while a finalizer holds it');
  for (const path of ['pods/shop/b', 'namespaces/shop']) {
    clock.advance(3_600_000);
    apply('put', 'namespaces/shop', MARKED);
    remove(path);
  }
  remove('pods/shop/orphan');
  apply('put', 'namespaces/shop', '{}', 1);
  remove('pods/shop/c');
  t.match(load().deletes, [{ ...deletion, keys: 7 }]);
  t.equal(load().deletes.length, 1);
  t.end();
});

t.test('invalid tokens are logged at a bounded rate, in which each host gets its line', (t) => {
  const { clock, lines, begin } = monitored();
  const error = refusal('invalidAuthToken');
  begin('denied:1', 'k').end(refusal('permissionDenied').message);
  for (let port = 0; port < 1_000; port++) begin(`[::1]:${port}`, 'k').end(error.message);
  begin('10.0.0.1:1', 'k').end(shownByGo(error));
  t.strictSame(lines.splice(0), [
    { client: '[::1]:0', method: 'Range' },
    { client: '10.0.0.1:1', method: 'Range', suppressed: 999 },
  ]);
  for (let host = 0; host < 1_000; host++) begin(`host${host}:1`, 'k').end(error.message);
  t.equal(lines.splice(0).length, 18);
  clock.advance(10_000);
  begin('[::1]:0', 'k').end(error.message);
  t.match(lines, [{ client: '[::1]:0', suppressed: 982 }]);
  t.end();
});
