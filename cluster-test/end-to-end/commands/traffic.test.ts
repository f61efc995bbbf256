/**
 * Stops an API server under load, with the audit log and encryption at rest enabled through
 * `keelson up`, as users enable them.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { textOf } from '../../../apiserver/test-support/tls-client';
import type { SupervisedProcess } from '../../../setup/connect/up-file';
import { eventually, ProcessCluster } from '../../launch/process-cluster';

t.setTimeout(240_000);

const CM = '/api/v1/namespaces/default/configmaps';

/** Sends a request with the admin's certificate; resolves when the response headers arrive. */
function open(cluster: ProcessCluster, path: string, body?: object): Promise<IncomingMessage> {
  return cluster.request({ path, ...(body && { method: 'POST', body: JSON.stringify(body) }) });
}

/** The API server's process; undefined while it is being restarted. */
function runningApiServer(cluster: ProcessCluster): SupervisedProcess | undefined {
  return cluster.upFile().processes.find(({ role }) => role === 'apiserver');
}

function apiServer(cluster: ProcessCluster): SupervisedProcess {
  const found = runningApiServer(cluster);
  if (found === undefined) throw new Error('Cannot find an API server that runs');
  return found;
}

t.test('SIGTERM under load loses no acknowledged write (K41, T22)', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-files-'));
  t.teardown(() => rmSync(directory, { recursive: true, force: true }));
  const file = (name: string, text = ''): string => {
    if (text !== '') writeFileSync(join(directory, name), text);
    return join(directory, name);
  };
  const secret = Buffer.alloc(32, 7).toString('base64');
  const cluster = await ProcessCluster.start([
    '--replicas',
    '1',
    '--audit-log-path',
    file('audit.log'),
    '--audit-policy-file',
    file('policy', 'apiVersion: audit.k8s.io/v1\nkind: Policy\nrules: [{level: Metadata}]'),
    '--encryption-provider-config',
    file(
      'keys',
      'apiVersion: apiserver.config.k8s.io/v1\nkind: EncryptionConfiguration\nresources: ' +
        `[{resources: [secrets], providers: [{aesgcm: {keys: [{name: k, secret: ${secret}}]}}]}]`,
    ),
  ]);
  t.teardown(() => cluster.destroy());

  const watch = await open(cluster, `${CM}?watch=1`);
  const watched = textOf(watch);
  const acknowledged: string[] = [];
  const refusals: IncomingMessage[] = [];
  const write = async (writer: number): Promise<void> => {
    for (let i = 0; refusals.length < 8; i++) {
      const name = `w-${String(writer)}-${String(i)}`;
      const answer = await open(cluster, CM, { metadata: { name } });
      await textOf(answer);
      if (answer.statusCode === 201) acknowledged.push(name);
      else refusals.push(answer);
    }
  };
  const { pid } = apiServer(cluster);
  // A writer whose connection is refused has also seen the shutdown.
  const writers = [0, 1, 2, 3].map((writer) => write(writer).catch(() => undefined));
  await eventually('there is load', () => (acknowledged.length > 50 ? true : undefined));
  process.kill(pid, 'SIGTERM');
  await Promise.all(writers);
  t.ok(refusals.length > 0);
  for (const { statusCode, headers } of refusals) {
    t.equal(statusCode, 429);
    t.match(headers, { 'retry-after': '5', connection: 'close' });
  }
  await watched;
  t.ok(watch.complete, 'the watch ended cleanly');
  await eventually('another process is ready', async () => {
    const next = runningApiServer(cluster);
    if (next === undefined || next.pid === pid) return undefined;
    const answer = await open(cluster, '/readyz').catch(() => undefined);
    return answer?.statusCode === 200 ? true : undefined;
  });
  const list = JSON.parse(await textOf(await open(cluster, CM))) as {
    readonly items: readonly { readonly metadata: { readonly name: string } }[];
  };
  const names = new Set(list.items.map(({ metadata }) => metadata.name));
  t.same(
    acknowledged.filter((name) => !names.has(name)),
    [],
  );

  await textOf(
    await open(cluster, '/api/v1/namespaces/default/secrets', { metadata: { name: 's' } }),
  );
  const { stdout } = await cluster.kv('get', '/registry/secrets/default/s');
  t.match(stdout, /^k8s:enc:aesgcm:v1:k:/);
  t.match(readFileSync(file('audit.log'), 'utf8'), /"verb":"create".*"name":"w-0-0"/);
});
