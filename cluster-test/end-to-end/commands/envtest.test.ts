/** The stand-ins as processes, driven the way envtest harnesses drive them. */
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs';
import type { IncomingHttpHeaders } from 'node:http';
import { connect } from 'node:http2';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { freePorts } from '../../../base/test-support/free-ports';
import { createSigningKey } from '../../../base/node';
import { AS_ROOT, relayAsStranger } from '../../../base/node/network/same-user/test-support';
import { isLongRun, LONG_RUN_ONLY } from '../../../base/test-support/run-size';
import { writeAssets } from '../../../testing/envtest/assets';
import { runKeelson } from '../../../testing/faults/command';
import { waitFor } from '../../fault-injection/harness/processes';

const DEFAULT = '/api/v1/namespaces/default';

/** Resolves when the program is ready or has exited. */
async function run(t: Test, program: string, args: readonly string[]) {
  const child = spawn(program, args);
  const exited = once(child, 'close').then(([code]) => code as number | null);
  const stop = (signal: NodeJS.Signals) => {
    child.kill(signal);
    return exited;
  };
  t.teardown(() => stop('SIGKILL'));
  const running = { log: '', stdout: '', exited, stop };
  child.stdout.on('data', (chunk) => (running.stdout += String(chunk)));
  await new Promise((resolve) => {
    child.once('close', resolve).stderr.on('data', (chunk) => {
      running.log += String(chunk);
      if (/ ready\b.*address/.test(running.log)) resolve(undefined);
    });
  });
  return running;
}

async function request(url: string, headers: object, body?: object, ca?: Buffer) {
  const session = connect(url, { ca });
  try {
    const stream = session.request({ ...headers }).end(body && JSON.stringify(body));
    const [response] = (await once(stream, 'response')) as [IncomingHttpHeaders];
    return response;
  } finally {
    session.destroy();
  }
}

async function standIns(t: Test, ...flags: string[]) {
  const dir = t.testdir({ 'sa.key': createSigningKey(), tokens: 'root,root,1,system:masters' });
  const assets = join(dir, "it's here");
  t.equal(await runKeelson(['envtest', '--dir', assets, ...flags]), `${assets}\n`);
  const [port = 0, etcdPort = 0] = await freePorts(2);
  const etcdUrl = `http://127.0.0.1:${etcdPort}`;
  return {
    assets,
    etcdPort,
    etcdUrl,
    etcd: (url = etcdUrl) =>
      run(t, join(assets, 'etcd'), ['-data-dir', join(dir, 'data'), `--listen-client-urls=${url}`]),
    apiServer: (...args: string[]) =>
      run(t, join(assets, 'kube-apiserver'), [
        `--etcd-servers=${etcdUrl}`,
        '--bind-address=127.0.0.1',
        `--secure-port=${port}`,
        `--cert-dir=${dir}/certs`,
        `--token-auth-file=${dir}/tokens`,
        '--authorization-mode=RBAC',
        '--service-account-issuer=https://issuer.test',
        `--service-account-key-file=${dir}/sa.key`,
        `--service-account-signing-key-file=${dir}/sa.key`,
        ...args,
      ]),
    send: async (method: string, path: string, body?: object) => {
      const headers = { ':method': method, ':path': path, authorization: 'Bearer root' };
      const ca = readFileSync(join(dir, 'certs/apiserver.crt'));
      return Number((await request(`https://127.0.0.1:${port}`, headers, body, ca))[':status']);
    },
  };
}

t.test('the stand-ins serve from memory, and fail clearly where that is not enough', async (t) => {
  const { assets, etcdUrl, etcdPort, send, ...start } = await standIns(t);
  const help = spawnSync(join(assets, 'kube-apiserver'), ['--help'], { encoding: 'utf8' });
  t.match(help, { status: 0, stdout: '--secure-port' });
  const [clash, etcd] = await Promise.all([
    start.apiServer(`--secure-port=${etcdPort}`),
    start.etcd(),
  ]);
  t.match(clash.log, 'address already in use');
  t.same(await (await fetch(`${etcdUrl}/health`)).json(), { health: 'true' });

  const policy = join(assets, '..', 'policy.yaml');
  writeFileSync(policy, '{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata}]}');
  const audit = ['--audit-log-path=-', `--audit-policy-file=${policy}`];
  const server = await start.apiServer(
    '--event-ttl=1m',
    '--etcd-servers-overrides=/events#http://127.0.0.1:1',
    ...audit,
  );
  t.match(
    server.log,
    /flags without effect: --etcd-servers-overrides \(one store.*\), --event-ttl\n/,
  );
  t.equal(await send('POST', `${DEFAULT}/serviceaccounts`, { metadata: { name: 'default' } }), 201);
  t.equal(await send('GET', `${DEFAULT}/services/kubernetes`), 200);
  t.equal(await send('POST', '/keelson/v1/faults', { action: 'error', code: 503 }), 201);
  t.equal(await send('GET', DEFAULT), 503);
  t.equal(await send('POST', '/keelson/v1/reset', {}), 200);
  t.equal(await send('GET', `${DEFAULT}/serviceaccounts/default`), 404);

  const range = await request(etcdUrl, { ':method': 'POST', ':path': '/etcdserverpb.KV/Range' });
  t.match(range, { 'grpc-status': '9', 'grpc-message': /--persistent/ });
  t.equal(await server.stop('SIGTERM'), 0);
  t.match(server.stdout, '"requestURI":"/api/v1/namespaces/default/services/kubernetes"');
  t.match((await start.apiServer()).log, /Another API server has used .*--persistent/);
  t.equal(await etcd.stop('SIGTERM'), 0);
  t.match((await start.etcd()).log, /that data is gone/);
});

const skip = !isLongRun && LONG_RUN_ONLY;

t.test('--controllers deletes namespaces; the API server exits with etcd', { skip }, async (t) => {
  const { send, ...start } = await standIns(t, '--controllers');
  const [etcd, server] = await Promise.all([start.etcd(), start.apiServer()]);
  const metadata = { name: 'a' };
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1' } } };
  await send('POST', '/api/v1/namespaces', { metadata });
  t.equal(
    await send('POST', '/api/v1/namespaces/a/persistentvolumeclaims', { metadata, spec }),
    201,
  );
  await send('DELETE', '/api/v1/namespaces/a');
  await waitFor('the namespace is gone', async () => {
    if ((await send('GET', '/api/v1/namespaces/a')) !== 404) throw new Error('still there');
  });
  await etcd.stop('SIGKILL');
  t.equal(await server.exited, 1);
  t.match(server.log, 'etcd stand-in stopped');
});

t.test('--workloads runs Pods, and brings the built-in controllers', { skip }, async (t) => {
  const { send, ...start } = await standIns(t, '--workloads', '--nodes=1');
  await Promise.all([start.etcd(), start.apiServer()]);
  const responds = (path: string, status: number) =>
    waitFor(`${path} is a ${status}`, async () => {
      if ((await send('GET', path)) !== status) throw new Error('not yet');
    });
  const sets = '/apis/apps/v1/namespaces/default/statefulsets';
  const labels = { app: 'web' };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'c', image: 'i' }] } };
  const spec = { replicas: 2, selector: { matchLabels: labels }, template };
  t.equal(await send('POST', sets, { metadata: { name: 'web' }, spec }), 201);
  // The second Pod follows only once the first is ready.
  await responds(`${DEFAULT}/pods/web-1`, 200);
  t.equal(await send('GET', `${DEFAULT}/pods/web-0/log`), 200);
  t.equal(await send('GET', '/api/v1/nodes/keelson-node-2'), 404);
  await send('DELETE', `${sets}/web`);
  await responds(`${DEFAULT}/pods/web-0`, 404);
});

t.test('with --persistent, data survives a restart of both on a new port', { skip }, async (t) => {
  const { send, etcdUrl, ...start } = await standIns(t, '--persistent');
  const first = await Promise.all([start.etcd(), start.apiServer()]);
  t.has(await (await fetch(`${etcdUrl}/health`)).json(), { health: 'true' });
  t.equal(await send('POST', `${DEFAULT}/configmaps`, { metadata: { name: 'a' } }), 201);
  await t.test('another user is refused', AS_ROOT, async (t) => {
    const relay = await relayAsStranger(t, etcdUrl);
    const response = await fetch(`http://${relay}/v3/kv/range`, { method: 'POST', body: '{}' });
    t.match([response.status, await response.text()], [403, /not uid 4321: .*TEST_ASSET_ETCD/]);
  });
  await Promise.all(first.map((each) => each.stop('SIGKILL')));
  const url = `http://127.0.0.1:${(await freePorts(1)).join()}`;
  await Promise.all([start.etcd(url), start.apiServer(`--etcd-servers=${url}`)]);
  t.equal(await send('GET', `${DEFAULT}/configmaps/a`), 200);
  t.equal(await send('GET', `${DEFAULT}/configmaps?limit=`), 400, 'it fails as Kubernetes does');
  for (const route of ['cluster', 'history?resource=cm&name=a', 'object?resource=cm&name=a']) {
    t.equal(await send('GET', `/keelson/v1/${route}`), 200);
  }
});

t.test('the folder links kubectl, and real binaries are never overwritten', (t) => {
  const dir = t.testdir({ etcd: 'real' });
  mkdirSync(join(dir, 'bin'));
  writeFileSync(join(dir, 'bin/kubectl'), '', { mode: 0o755 });
  const options = { args: [], env: { XDG_CACHE_HOME: dir, PATH: join(dir, 'bin') } };
  const folder = writeAssets(options);
  t.equal(readlinkSync(join(folder, 'kubectl')), join(dir, 'bin/kubectl'));
  t.equal(writeAssets(options), folder);
  t.not(writeAssets({ ...options, args: ['--persistent'] }), folder);
  t.throws(() => writeAssets({ ...options, directory: dir }), /etcd exists and is not a stand-in/);
  t.equal(readFileSync(join(dir, 'etcd'), 'utf8'), 'real');
  t.end();
});
