import { randomBytes } from 'node:crypto';
import t from 'tap';
import { MetricsRegistry } from '../../base/metrics';
import { readApiFile } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import { turnUntil } from '../../base/test-support/wait';
import { loadBuiltinTypes } from '../schema';
import { startTestApi } from '../test-support/test-api';
import { readWrite } from './encoding/body';
import { isPretty, negotiate, PLAIN } from './encoding/negotiate';
import { Warnings } from './encoding/warnings';
import { compressed } from './filters/compress';
import { RequestMeter } from './filters/measure';
import { apiMetrics } from './filters/metrics';
import type { RequestContext } from './request-context';
import { isLongRunning, requestInfoOf } from './request-info';

const infoOf = (method: string, url: string): ReturnType<typeof requestInfoOf> => {
  const [path = '', query = ''] = url.split('?');
  return requestInfoOf({ method, path, query: new URLSearchParams(query) });
};

t.test('request info is derived from the path and method (K26, K27)', (t) => {
  const table: readonly [string, string, string][] = [
    // method, URL, verb group/version ns resource/subresource name
    ['GET', '/api/v1/pods', 'list  v1  pods/ '],
    ['GET', '/api/v1/namespaces/a/pods//', 'list  v1 a pods/ '],
    ['HEAD', '/api/v1/namespaces/a/pods/p', 'get  v1 a pods/ p'],
    ['GET', '/api/v1/namespaces/a/pods/p/log', 'get  v1 a pods/log p'],
    ['GET', '/api/v1/namespaces/a', 'get  v1 a namespaces/ a'],
    ['PUT', '/api/v1/namespaces/a/finalize', 'update  v1 a namespaces/finalize a'],
    ['GET', '/api/v1/namespaces', 'list  v1  namespaces/ '],
    ['POST', '/apis/apps/v1/namespaces/a/deployments', 'create apps v1 a deployments/ '],
    ['GET', '/api/v1/pods?watch', 'watch  v1  pods/ '],
    ['GET', '/api/v1/pods?watch=1', 'watch  v1  pods/ '],
    ['GET', '/api/v1/pods?watch=0', 'list  v1  pods/ '],
    ['GET', '/api/v1/pods?watch=false', 'list  v1  pods/ '],
    ['GET', '/api/v1/watch/namespaces/a/pods/p', 'watch  v1 a pods/ p'],
    ['DELETE', '/api/v1/namespaces/a/pods', 'deletecollection  v1 a pods/ '],
    ['GET', '/api/v1/pods?fieldSelector=metadata.name%3Dp', 'list  v1  pods/ p'],
    [
      'GET',
      '/apis/rbac.authorization.k8s.io/v1/clusterroles/system%3Acoredns',
      'get rbac.authorization.k8s.io v1  clusterroles/ system:coredns',
    ],
  ];
  for (const [method, url, expected] of table) {
    const info = infoOf(method, url);
    if (info.kind !== 'resource') {
      t.fail(`${url} is a resource request`);
      continue;
    }
    const { verb, group, version, namespace, resource, subresource, name } = info;
    t.equal(
      `${verb} ${group} ${version} ${namespace} ${resource}/${subresource} ${name}`,
      expected,
      `${method} ${url}`,
    );
  }
  for (const url of ['/', '/api', '/api/v1', '/apis/apps/v1', '/version', '/healthz/ping']) {
    t.match(infoOf('GET', url), { kind: 'nonResource', verb: 'get', path: url });
  }
  t.ok(isLongRunning(infoOf('GET', '/api/v1/pods?watch=1')));
  t.ok(isLongRunning(infoOf('GET', '/api/v1/namespaces/a/pods/p/log')));
  t.notOk(isLongRunning(infoOf('GET', '/api/v1/pods')));
  t.end();
});

t.test('the first clause of Accept that can be served wins, in any order (K29, T27)', (t) => {
  const servable = { table: true, partial: true, yaml: true } as const;
  const table = 'application/json;as=Table;v=v1;g=meta.k8s.io';
  const beta = 'application/json;as=Table;v=v1beta1;g=meta.k8s.io';
  const partial = 'application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1';
  const cases: readonly [string | undefined, string | undefined][] = [
    [undefined, 'application/json object'],
    ['*/*', 'application/json object'],
    ['application/vnd.kubernetes.protobuf, */*', 'application/json object'],
    [
      'application/vnd.kubernetes.protobuf;as=Table;v=v1;g=meta.k8s.io, ' + table,
      'application/json table',
    ],
    [`${table},${beta},application/json`, 'application/json table'],
    [`*/*,${table}`, 'application/json table'],
    [partial, 'application/json partial'],
    [
      `${partial.replace('json', 'vnd.kubernetes.protobuf')},${partial}`,
      'application/vnd.kubernetes.protobuf partial',
    ],
    ['application/yaml', 'application/yaml object'],
    ['application/json;q=0.5,application/yaml', 'application/yaml object'],
    ['application/json; charset="utf-8"', 'application/json object'],
    ['application/json;as=Nonsense;g=meta.k8s.io;v=v1', undefined],
    ['text/html', undefined],
  ];
  for (const [accept, expected] of cases) {
    const found = negotiate(accept, servable);
    const text = found === undefined ? undefined : `${found.mediaType} ${found.form.kind}`;
    t.equal(text, expected, String(accept));
  }
  t.equal(negotiate(table, PLAIN), undefined, 'what cannot be a table is not made one');
  t.end();
});

t.test('responses are indented on request, or for curl and browsers (K38)', (t) => {
  t.ok(isPretty(new URLSearchParams('pretty=true'), undefined));
  t.notOk(isPretty(new URLSearchParams('pretty=false'), 'curl/8.0'));
  t.ok(isPretty(new URLSearchParams(), 'curl/8.0'));
  t.notOk(isPretty(new URLSearchParams(), 'kubectl/v1.35.0'));
  t.end();
});

t.test('warnings are escaped, not repeated, and bounded (K38)', (t) => {
  const warnings = new Warnings(60);
  warnings.add('unknown field "spec.zz"');
  warnings.add('unknown field "spec.zz"');
  warnings.add('größe\n\x9b名');
  t.same(warnings.headers(), ['299 - "unknown field \\"spec.zz\\""', '299 - "größe 名"']);
  warnings.add('a'.repeat(1000));
  warnings.add('past the limit');
  t.same(warnings.headers().slice(2), [`299 - "${'a'.repeat(256)}"`]);
  t.end();
});

t.test('unknown HTTP methods create no new metric series (K65)', (t) => {
  const metrics = apiMetrics(new MetricsRegistry());
  const meter = new RequestMeter({ logger: nullLogger, metrics, isKnown: () => false });
  const series = metrics.durations.series.bind(metrics.durations);
  let targets = 0;
  metrics.durations.series = (labels) => {
    targets += 1;
    return series(labels);
  };
  for (const method of ['BREW', 'STEEP', 'POUR']) {
    const request = { query: new URLSearchParams(), headers: {} };
    const record = { annotations: { 'authorization.k8s.io/decision': 'allow' } };
    const context = { request, info: infoOf(method, '/readyz'), record };
    const answer = { status: 200, headers: {}, body: new Uint8Array() };
    meter.record(context as unknown as RequestContext, answer, 1);
  }
  t.equal(targets, 1, 'all are one target');
  t.end();
});

t.test('custom resources have no protobuf (K31)', async (t) => {
  const types = loadBuiltinTypes({
    resources: JSON.parse(readApiFile('resources.json')) as unknown,
    schemas: () => ({}),
    messages: () => ({}),
  });
  const headers = { 'content-type': 'application/vnd.kubernetes.protobuf' };
  const context = { request: { headers } } as unknown as RequestContext;
  const kind = { group: 'example.com', version: 'v1', kind: 'Foo' };
  const body = readWrite(context, 1000, { types, kind });
  await t.rejects(body, { message: /media types include: application\/json, application\/yaml$/ });
});

t.test(
  'a compressed response keeps its Vary header, and ends when its reader stops (K38, K57)',
  async (t) => {
    let isOver = false;
    async function* endless(): AsyncGenerator<Uint8Array, void, undefined> {
      try {
        // Bytes that do not compress, so that the source has to wait for a reader.
        for (;;) yield await Promise.resolve(randomBytes(64 * 1024));
      } finally {
        isOver = true;
      }
    }
    const source = { status: 200, headers: { vary: 'Accept' }, body: endless() };
    const { headers, body } = await compressed(source);
    t.match(headers, { 'content-encoding': 'gzip', vary: 'Accept, Accept-Encoding' });
    if (body instanceof Uint8Array) throw new Error('the answer is no stream');
    await body[Symbol.asyncIterator]().return?.();
    await turnUntil(() => isOver);
    t.pass('nobody reads, and the source has ended');
  },
);

t.test('/statusz and /flagz are text, or an object if its kind is requested', async (t) => {
  const api = await startTestApi(t, { flags: { listen: '127.0.0.1:6443' } });
  const as = (kind: string) => ({
    accept: `application/json;g=config.k8s.io;v=v1beta1;as=${kind}`,
  });
  t.match((await api.get('/statusz', { accept: '*/*' })).text, /^Paths: \/flagz \/healthz /m);
  t.match((await api.get('/flagz', { accept: 'application/json, */*' })).text, /^listen=127/m);
  t.match((await api.get('/statusz', as('Statusz'))).json, {
    apiVersion: 'config.k8s.io/v1beta1',
    emulationVersion: '1.38',
    uptimeSeconds: 0,
  });
  t.match((await api.get('/flagz', as('Flagz'))).json, { flags: { listen: '127.0.0.1:6443' } });
  t.equal((await api.get('/flagz', as('Statusz'))).status, 406);
});

t.test("a test's wait that fails names its condition and the last response", async (t) => {
  const api = await startTestApi(t);
  let status: number | undefined;
  const waiting = api.until(async () => {
    status ??= (await api.get('/api/v1/namespaces/default')).status;
    return status === 404;
  });
  await t.rejects(waiting, {
    message: /status === 404.*; GET \S+\/default last returned 200 .*"phase":"Active"/,
  });
});
