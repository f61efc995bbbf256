/**
 * Bad input to a real cluster, through the store and over HTTP. Each gets an error that says what
 * is wrong and what to do; nothing hangs, and nothing is lost.
 */
import {
  cpSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import t from 'tap';
import { textOf } from '../../../apiserver/test-support/tls-client';
import { createKvClient } from '../../../store/wire';
import { systemRandom, RealClock } from '../../../base/node';
import { openStoreAccess } from '../../../setup/connect/store-access';
import { keelson, ProcessCluster } from '../../launch/process-cluster';

t.setTimeout(900_000);

const noStackTrace = /\n\s+at .*\(?.*:\d+:\d+\)?/;

/** An HTTP response with its parsed Status. */
interface Answer {
  readonly code: number;
  readonly text: string;
  readonly status: { readonly kind?: string; readonly reason?: string; readonly message?: string };
}

/** Sends an API request with the admin's certificate. */
async function ask(
  cluster: ProcessCluster,
  path: string,
  options: { readonly method?: string; readonly type?: string; readonly body?: string } = {},
): Promise<Answer> {
  const { type, ...request } = options;
  const headers = type === undefined ? {} : { 'content-type': type };
  const response = await cluster.request({ ...request, path, headers });
  const text = await textOf(response);
  const isJson = (response.headers['content-type'] ?? '').includes('json');
  const status = isJson ? (JSON.parse(text.split('\n')[0] ?? '{}') as Answer['status']) : {};
  return { code: response.statusCode ?? 0, text, status };
}

t.test('bad requests get a Status that says what is wrong', async (t) => {
  const cluster = await ProcessCluster.start(['--replicas', '1']);
  t.teardown(() => cluster.destroy());
  const post = (type: string, body: string): Promise<Answer> =>
    ask(cluster, '/api/v1/namespaces/default/configmaps', { method: 'POST', type, body });
  const json = (body: object): Promise<Answer> => post('application/json', JSON.stringify(body));

  await t.test('invalid request bodies', async (t) => {
    const big = 'x'.repeat(1_600_000);
    const rows: [string, Promise<Answer>, number, string, RegExp][] = [
      ['invalid JSON', post('application/json', '{"kind":'), 400, 'BadRequest', /json parse error/],
      ['invalid YAML', post('application/yaml', 'a: [b'), 400, 'BadRequest', /yaml/i],
      [
        'wrong apiVersion',
        json({ apiVersion: 'apps/v9', kind: 'ConfigMap', metadata: { name: 'x' } }),
        400,
        'BadRequest',
        /apps\/v9/,
      ],
      [
        'wrong kind',
        json({ apiVersion: 'v1', kind: 'Secret', metadata: { name: 'x' } }),
        400,
        'BadRequest',
        /Secret/,
      ],
      [
        'no name',
        json({ apiVersion: 'v1', kind: 'ConfigMap', metadata: {} }),
        422,
        'Invalid',
        /metadata\.name: Required value/,
      ],
      [
        'a name that is none',
        json({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'A_b' } }),
        422,
        'Invalid',
        /metadata\.name: Invalid value: "A_b"/,
      ],
      [
        'a field of the wrong type',
        json({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'x' }, data: 5 }),
        400,
        'BadRequest',
        /data/,
      ],
      [
        'an unknown media type',
        post('text/csv', 'a,b'),
        415,
        'UnsupportedMediaType',
        /unknown format/,
      ],
      [
        'a body above the limit',
        json({ metadata: { name: 'x' }, data: { big: 'x'.repeat(3_200_000) } }),
        413,
        'RequestEntityTooLarge',
        /limit is 3145728/,
      ],
      [
        'data above the limit of a ConfigMap',
        json({ metadata: { name: 'x' }, data: { big } }),
        422,
        'Invalid',
        /Too long: may not be more than 1048576 bytes/,
      ],
      [
        'an object above the limit of the store',
        ask(cluster, '/apis/apps/v1/namespaces/default/controllerrevisions', {
          method: 'POST',
          type: 'application/json',
          body: JSON.stringify({ metadata: { name: 'x' }, revision: 1, data: { big } }),
        }),
        500,
        '',
        /^etcdserver: request is too large$/,
      ],
    ];
    for (const [name, answer, code, reason, message] of rows) {
      const { code: found, status, text } = await answer;
      t.equal(found, code, `${name}: ${text.slice(0, 300)}`);
      t.equal(status.kind, 'Status', name);
      t.equal(status.reason ?? '', reason, name);
      t.match(status.message, message, name);
      t.notMatch(text, noStackTrace, name);
    }
  });

  await t.test('invalid reads', async (t) => {
    const pods = '/api/v1/namespaces/default/pods';
    const rows: [string, number, RegExp][] = [
      [`${pods}?resourceVersion=abc`, 400, /strconv\.ParseUint/],
      [`${pods}?labelSelector=a%3D%3D%3Db`, 400, /parse/],
      [`${pods}?fieldSelector=x%3Dy`, 400, /field label not supported: x/],
      [`${pods}?continue=nonsense`, 400, /continue/],
      [`${pods}?resourceVersionMatch=Exact`, 422, /resourceVersionMatch is forbidden/],
      [`${pods}/a%25b`, 400, /may not contain/],
      [`${pods}/nobody`, 404, /"reason":"NotFound"/],
      ['/apis/nothing.io/v1/things', 404, /404 page not found/],
      ['/api/v1/namespaces/%zz/pods', 400, /./],
    ];
    for (const [path, code, message] of rows) {
      const { code: found, text } = await ask(cluster, path);
      t.equal(found, code, `${path}: ${text.slice(0, 300)}`);
      t.match(text, message, path);
      t.notMatch(text, noStackTrace, path);
    }
  });

  await t.test('the store rejects requests over its limits, and compacted revisions', async (t) => {
    const access = openStoreAccess({ dataDir: cluster.dataDir });
    const kv = createKvClient({
      network: access.network,
      endpoints: access.endpoints,
      clock: new RealClock(),
      random: systemRandom().random,
    });
    t.teardown(() => kv.close());
    const key = Buffer.from('limits');
    const none = 0 as Awaited<ReturnType<typeof kv.currentRevision>>;
    const big = kv.optimisticPut(key, new Uint8Array(2_000_000), none);
    await t.rejects(big, { code: 'STORE_TOO_LARGE' });
    const longKey = kv.optimisticPut(new Uint8Array(100_000).fill(0x61), key, none);
    await t.rejects(longKey, { code: 'STORE_TOO_LARGE' });
    for (let i = 0; i < 5; i++) await cluster.kv('put', 'limits', String(i));
    const now = await kv.currentRevision();
    await kv.compact(now);
    const past = await cluster.kv('watch', 'limits', '--revision', '1');
    t.not(past.exitCode, 0);
    t.match(past.stderr, /compacted/);
    t.notMatch(past.stderr, noStackTrace);
    const old = await cluster.kv('get', 'limits', '--revision', '1');
    t.not(old.exitCode, 0);
    t.match(old.stderr, /compacted/);
    const future = await cluster.kv('get', 'limits', '--revision', '99999999');
    t.not(future.exitCode, 0);
    t.match(future.stderr, /99999999/);
  });

  await t.test(
    'keelson kv watch --revision N includes N, while an API watch does not',
    async (t) => {
      const put = JSON.parse((await cluster.kv('put', 'n', '1', '-o', 'json')).stdout) as {
        revision: number;
      };
      const watched = await cluster.kv(
        'watch',
        'n',
        '--revision',
        String(put.revision),
        '--limit',
        '1',
        '-o',
        'json',
      );
      t.match(watched.stdout, `"modRevision":${String(put.revision)}`);
      const created = await json({ metadata: { name: 'first' } });
      const { metadata } = JSON.parse(created.text) as { metadata: { resourceVersion: string } };
      await json({ metadata: { name: 'second' } });
      const path = `/api/v1/namespaces/default/configmaps?watch=1&timeoutSeconds=2`;
      const { text } = await ask(cluster, `${path}&resourceVersion=${metadata.resourceVersion}`);
      const names = text
        .trim()
        .split('\n')
        .map(
          (line) =>
            (JSON.parse(line) as { object: { metadata: { name: string } } }).object.metadata,
        );
      t.strictSame(
        names.map(({ name }) => name),
        ['second'],
      );
    },
  );
});

t.test('a write acknowledged by one API server is returned by every other', async (t) => {
  const cluster = await ProcessCluster.start(['--apiservers', '2']);
  t.teardown(() => cluster.destroy());
  const k8s = await import('@kubernetes/client-node');
  const config = new k8s.KubeConfig();
  config.loadFromFile(cluster.upFile().kubeconfig);
  const apis = config.contexts
    .filter(({ name }) => /apiserver/.test(name))
    .map(({ name }) => {
      const one = new k8s.KubeConfig();
      one.loadFromFile(cluster.upFile().kubeconfig);
      one.setCurrentContext(name);
      return one.makeApiClient(k8s.CoreV1Api);
    });
  t.equal(apis.length, 2);
  const namespace = 'default';
  for (let i = 0; i < 50; i++) {
    const [writer, reader] = i % 2 === 0 ? [apis[0]!, apis[1]!] : [apis[1]!, apis[0]!];
    const name = `agreed-${String(i)}`;
    const body = Object.assign(new k8s.V1ConfigMap(), { metadata: { name } });
    await writer.createNamespacedConfigMap({ namespace, body });
    const read = await reader.readNamespacedConfigMap({ namespace, name });
    const list = await reader.listNamespacedConfigMap({ namespace });
    if (read.metadata?.name !== name || !list.items.some((item) => item.metadata?.name === name)) {
      t.fail(`${name} is not there through the other server`);
    }
  }
  t.pass('50 writes were read through the other server at once');
});

t.test('foreign member directories and a damaged LevelDB are reported', async (t) => {
  const cluster = await ProcessCluster.start();
  t.teardown(() => cluster.destroy());
  await cluster
    .kubectl()
    .ok(['create', '-f', '-'], 'apiVersion: v1\nkind: Namespace\nmetadata: {name: kept}');
  await cluster.stop();
  const other = await ProcessCluster.start(['--replicas', '1']);
  t.teardown(() => other.destroy());
  await other.stop();

  await t.test('a member directory of another cluster', async (t) => {
    const own = join(cluster.dataDir, 'replica-1');
    renameSync(own, `${own}.kept`);
    mkdirSync(own);
    cpSync(join(other.dataDir, 'replica-1'), own, { recursive: true });
    const result = await keelson(['replica', '--name', 'replica-1', '--data-dir', cluster.dataDir]);
    t.not(result.exitCode, 0);
    t.match(result.stderr, /another cluster|cluster [0-9a-f]{16}/);
    t.notMatch(result.stderr, noStackTrace);
    renameSync(own, `${own}.other`);
    renameSync(`${own}.kept`, own);
  });

  await t.test('a member whose log and state are gone does not vote again (R66)', async (t) => {
    const own = join(cluster.dataDir, 'replica-3');
    for (const name of ['wal', 'state']) renameSync(join(own, name), join(cluster.dataDir, name));
    const result = await keelson([
      'replica',
      '--existing',
      '--name',
      'replica-3',
      '--data-dir',
      cluster.dataDir,
    ]);
    t.not(result.exitCode, 0);
    t.match(result.stderr, /The data of replica-3 .* is missing.* could vote twice/);
    t.notMatch(result.stderr, noStackTrace);
    for (const name of ['wal', 'state']) {
      rmSync(join(own, name), { recursive: true, force: true });
      renameSync(join(cluster.dataDir, name), join(own, name));
    }
  });

  await t.test("one member's damaged LevelDB is reported and rebuilt (S7)", async (t) => {
    const home = join(cluster.dataDir, 'replica-2', 'state');
    const entries = readdirSync(home, { recursive: true, encoding: 'utf8' });
    const manifest = entries.find((path) => basename(path).startsWith('MANIFEST'))!;
    writeFileSync(join(home, manifest), 'no manifest');
    await cluster.up();
    const log = readFileSync(join(cluster.dataDir, 'logs', 'replica-2.log'), 'utf8');
    t.match(log, /state is corrupt: rebuilding it.*MANIFEST-\d+: invalid record/);
    t.match(log, /state rebuild complete/);
    t.notMatch(cluster.output, noStackTrace);
    t.match(await cluster.kubectl().ok(['get', 'ns', 'kept', '-o', 'name']), 'namespace/kept');
  });
});
