/** The JSON gateway, over HTTP/1.1 and HTTP/2. The expected values are those of etcd 3.5.30. */
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { createInterface } from 'node:readline';
import t, { type Test } from 'tap';
import { destroyLater } from '../../../base/test-support/destroy-later';
import { ALL_KEYS, SERVED, withEtcd } from '../../test-support/etcd-member';
import type { MeterCall } from '../grpc';
import { KV, Watch } from '../proto';
import type { ServedMember } from '../served-member';
import { JsonSplitter } from './json-splitter';

type Post = (path: string, body: string, headers?: Record<string, string>) => Promise<string>;

/** Starts a member, and returns a function that gives a response's status and body. */
async function withGateway(t: Test, changed: Partial<ServedMember> = {}): Promise<Post> {
  const { address } = await withEtcd(t, changed);
  return async (path, body, headers = {}) => {
    const response = await fetch(`http://${address}${path}`, { method: 'POST', body, headers });
    return `${response.status} ${(await response.text()).replace(/"header":\{[^}]*\},?/g, '')}`;
  };
}

t.test('the same port serves JSON over HTTP/1.1 and HTTP/2', async (t) => {
  const { caller, address } = await withEtcd(t);
  const post = async (path: string, body: unknown): Promise<unknown> => {
    const text = typeof body === 'string' ? body : JSON.stringify(body);
    const response = await fetch(`http://${address}${path}`, { method: 'POST', body: text });
    return { status: response.status, ...((await response.json()) as object) };
  };
  t.match(await post('/v3/kv/put', { key: 'YQ==', value: 'Yg==' }), {
    status: 200,
    header: {
      cluster_id: BigInt(`0x${SERVED.clusterId}`).toString(),
      member_id: BigInt(`0x${SERVED.memberId}`).toString(),
      revision: '2',
      raft_term: '2',
    },
  });
  const found = {
    key: 'YQ==',
    create_revision: '2',
    mod_revision: '2',
    version: '1',
    value: 'Yg==',
  };
  t.match(await post('/v3/kv/range', { key: 'YQ==' }), { kvs: [found], count: '1' });
  t.match(await post('/v3/kv/range', ''), { status: 400, code: 3, error: /key is not provided/ });
  t.match(await post('/v3/kv/range', '{'), { status: 400, code: 3 });
  t.match(await post('/v3/kv/range', { key: 5 }), { status: 400, code: 3 });
  t.match(await post('/v3/auth/user/list', {}), { status: 200 });
  const watch = await fetch(`http://${address}/v3/watch`, {
    method: 'POST',
    body: '{"create_request": {"key": "YQ==", "start_revision": "1"}}',
  });
  const lines = watch.body?.pipeThrough(new TextDecoderStream()).getReader();
  let text = '';
  while (!text.includes('events')) text += (await lines?.read())?.value ?? '';
  t.match(text, /^\{"result":\{"header":.*"created":true\}\}\n\{"result":.*"events":\[\{"kv":/s);
  await lines?.cancel();
  const get = async (path: string): Promise<string> => {
    const response = await fetch(`http://${address}${path}`);
    return `${response.status} ${await response.text()}`;
  };
  t.equal(await get('/version'), '200 {"etcdserver":"3.6.0","etcdcluster":"3.6.0"}');
  t.equal(await get('/nothing'), '404 404 page not found\n');
  const session = connectHttp2(`http://${address}`);
  const stream = session.request({ ':path': '/version' });
  t.equal(
    Buffer.concat(await stream.toArray())
      .toString()
      .slice(0, 13),
    '{"etcdserver"',
  );
  // Over HTTP/1.1, this response has a header that HTTP/2 forbids.
  const invalid = session.request({ ':path': '/%' }).resume();
  t.has(await once(invalid, 'response'), [{ ':status': 400 }]);
  await destroyLater(session);
  await t.resolves(caller.ask(KV.range, ALL_KEYS));
});

t.test('a 64-bit number keeps all its digits', async (t) => {
  const post = await withGateway(t);
  const even = '9007199254740992';
  const odd = '9007199254740993';
  for (const id of [even, odd, '-9223372036854775807', '9223372036854775807']) {
    t.equal(
      await post('/v3/lease/grant', `{"TTL":60,"ID":${id}}`),
      `200 {"ID":"${id}","TTL":"60"}`,
    );
  }
  await post('/v3/kv/put', `{"key":"YQ==","lease":${odd}}`);
  t.match(await post('/v3/kv/range', '{"key":"YQ=="}'), `"lease":"${odd}"`);
  const hasLease = (id: string): Promise<string> =>
    post('/v3/kv/txn', `{"compare":[{"key":"YQ==","target":"LEASE","lease":${id}}]}`);
  t.equal(await hasLease(odd), '200 {"succeeded":true}');
  t.equal(await hasLease('9.007199254740993e15'), '200 {"succeeded":true}');
  t.equal(await hasLease(`${odd}0E-001`), '200 {"succeeded":true}');
  t.equal(await hasLease(even), '200 {}');
  t.match(await post('/v3/lease/keepalive', `{"ID":${odd}}`), `{"ID":"${odd}","TTL":"60"}`);
  await post('/v3/lease/revoke', `{"ID":${odd}}`);
  t.match(await post('/v3/lease/timetolive', `{"ID":${odd}}`), '"TTL":"-1"');
  t.match(await post('/v3/lease/timetolive', `{"ID":${even}}`), '"grantedTTL":"60"');
  t.match(await post('/v3/lease/grant', '{"TTL":60.0,"ID":7.0}'), '{"ID":"7","TTL":"60"}');
  // The first would wrap around to 7.
  for (const id of [
    '18446744073709551623',
    '"18446744073709551623"',
    '-1e19',
    '7.5',
    '75e-1',
    `${even}.5`,
  ]) {
    t.match(await post('/v3/lease/revoke', `{"ID":${id}}`), /^400 .*cannot unmarshal/, id);
  }
});

t.test('spellings that etcd accepts or rejects', async (t) => {
  const post = await withGateway(t);
  t.equal(await post('/v3beta/kv/put', '{"key":"YQ==\\n","value":"YWJj\\r\\nYWJj\\n"}'), '200 {}');
  for (const body of [
    '{"key":"YQ","sortOrder":"DESCEND","sort_target":2.0,"limit":9223372036854775807}',
    '{"key":"YQ=="}}',
    '{"key":"YQ=="}\n{"key":"Yg=="}',
  ]) {
    t.match(await post('/v3/kv/range', body), '"value":"YWJjYWJj"', body);
  }
  for (const body of ['{"key":"YWJjZ"}', '{"key":"YQ==","limit":" "}', '1.0', '[{}]', '}']) {
    t.match(await post('/v3/kv/range', body), /^400 .*(unmarshal|invalid character)/, body);
  }
  t.match(await post('/v3/kv/range', '{"a":'.repeat(100_000)), /^400 .*exceeded max depth/);
  t.match(await post('/v3/nothing', '{}'), /^404 .*"message":"Not Found","code":5/);
});

t.test('the messages of a stream need no separator', async (t) => {
  const post = await withGateway(t);
  const renewals = '200 {"result":{"ID":"1"}}\n{"result":{"ID":"2"}}\n';
  t.equal(await post('/v3/lease/keepalive', '{"ID":1}{"ID":2}'), renewals);
  t.equal(await post('/v3/lease/keepalive', '{\n"ID": 1\n}\n{\n"ID": 2\n}\n'), renewals);
  t.equal(await post('/v3/lease/keepalive', ''), '200 ');
  t.match(await post('/v3/lease/keepalive', '{"ID":'), /^400 /);
  const messages = ['{"a":"}\\"{é","b":{"c":"\\\\"}}', ' {}'];
  const bytes = Buffer.from(`${messages.join('')}{"d"`);
  for (let at = 0; at <= bytes.length; at++) {
    const splitter = new JsonSplitter();
    const found = [...splitter.push(bytes.subarray(0, at)), ...splitter.push(bytes.subarray(at))];
    t.same([found, splitter.bytes, splitter.rest()], [messages, 4, '{"d"']);
  }
});

t.test('a call takes the first message of its body, in however many pieces it comes', async (t) => {
  const post = await withGateway(t);
  const padding = ' '.repeat(200 * 1024);
  await post('/v3/kv/put', `{"key":"YQ=="${padding}}${padding}{"key":"Yg=="}`);
  t.match(await post('/v3/kv/range', '{"key":"AA==","range_end":"AA=="}'), /"YQ==".*"count":"1"/);
});

t.test('an incomplete message retains none of its pieces', (t) => {
  const splitter = new JsonSplitter();
  const message = `{"key":"${'a'.repeat(100)}"}`;
  const reused = Buffer.alloc(1);
  const found = [...Buffer.from(message)].flatMap((byte) => [...splitter.push(reused.fill(byte))]);
  t.same(found, [message]);
  t.end();
});

t.test('a stream is served while its request is open, beyond the memory limit', async (t) => {
  const { address } = await withEtcd(t, {}, 256 * 1024);
  const session = connectHttp2(`http://${address}`);
  t.teardown(() => destroyLater(session));
  const stream = session.request({ ':method': 'POST', ':path': '/v3/lease/keepalive' });
  const lines = createInterface(stream);
  for (let id = 1; id <= 5; id++) {
    stream.write(`{"ID":${id}${' '.repeat(100 * 1024)}}`);
    t.match(await once(lines, 'line'), [`"ID":"${id}"`]);
  }
  stream.end();
  await once(lines, 'close');
});

t.test('headers carry gRPC metadata and a timeout', async (t) => {
  const health = { hasLeader: () => false, onChange: () => () => undefined };
  const post = await withGateway(t, { health });
  for (const path of ['/v3/lease/grant', '/v3/lease/keepalive', '/v3/watch']) {
    const response = await post(path, '{}', { 'Grpc-Metadata-hasleader': 'true' });
    t.match(response, /^503 .*etcdserver: no leader/, path);
  }
  for (const id of [1, 2]) await post('/v3/lease/grant', `{"TTL":600,"ID":${id}}`);
  t.match(await post('/v3/lock/lock', '{"name":"YQ==","lease":1}'), /^200 /);
  const waiter = post('/v3/lock/lock', '{"name":"YQ==","lease":2}', { 'Grpc-Timeout': '1m' });
  t.match(await waiter, /^504 .*context deadline exceeded/);
});

t.test('each call is counted once, also if its client disconnects', async (t) => {
  const seen: string[] = [];
  let onEnd = (): void => undefined;
  const meterCall: MeterCall = ({ kind }) => {
    const events: string[] = [kind];
    return {
      received: (bytes) => events.push(`received ${bytes}`),
      sent: () => events.push('sent'),
      ended: (outcome) => {
        seen.push([...events, outcome].join(', '));
        onEnd();
      },
    };
  };
  const { caller, address } = await withEtcd(t, { meterCall });
  const post = (path: string, body: string): Promise<Response> =>
    fetch(`http://${address}${path}`, { method: 'POST', body });
  const abandon = (cancel: () => unknown): Promise<void> =>
    new Promise((resolve) => {
      onEnd = resolve;
      cancel();
    });
  await caller.ask(KV.range, ALL_KEYS);
  await (await post('/v3/kv/range', '{}')).text();
  const response = await post('/v3/watch', '{"create_request":{}}');
  await abandon(() => response.body?.cancel());
  const watch = caller.open(Watch.watch).on('error', () => undefined);
  watch.write({ createRequest: {} });
  await once(watch, 'data');
  await abandon(() => watch.cancel());
  t.same(seen, [
    'unary, received 6, sent, ok',
    'unary, received 2, invalidArgument',
    'duplex, received 21, sent, cancelled',
    'duplex, received 2, sent, cancelled',
  ]);
});
