/**
 * Rotates the CAs of real processes under writes: on three hosts as docs/store/certificates.md
 * says, and under `keelson up`. Clients never retry, and pick up new credentials as a restarted
 * one would.
 */
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { connect as connectHttp2 } from 'node:http2';
import { Agent, request } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import t from 'tap';
import { freePorts } from '../../../base/test-support/free-ports';
import { utf8 } from '../../../base/encoding/bytes';
import { connectStore } from '../../../runtime/library/store/connect-store';
import { ManualHosts } from './manual-hosts';
import { eventually, keelson, ProcessCluster } from '../../launch/process-cluster';

const A = '10.0.0.1';
const B = '10.0.0.2';
const C = '10.0.0.3';
const CONFIGMAPS = '/api/v1/namespaces/default/configmaps';
const onLinux = { skip: process.platform !== 'linux' && 'needs 127.0.0.0/8', timeout: 600_000 };

function credentials(pki: string, ca: string, client: string) {
  const read = (file: string) => readFileSync(join(pki, file));
  return { ca: read(`${ca}.crt`), cert: read(`${client}.crt`), key: read(`${client}.key`) };
}

/** Four writers per server, each with a connection that stays open. */
function startWrites(servers: readonly string[], pki: string) {
  const newAgent = () => new Agent({ ...credentials(pki, 'api-ca', 'admin'), keepAlive: true });
  const state = { agent: newAgent(), isOver: false, written: 0, failures: [] as string[] };
  const send = (url: string, method: string, body = '') =>
    new Promise<string>((resolve, reject) => {
      const headers = { 'content-type': 'application/json' };
      const outgoing = request(url, { method, headers, agent: state.agent }, (response) => {
        const isOk = (response.statusCode ?? 0) < 300;
        text(response).then((said) => (isOk ? resolve(said) : reject(new Error(said))), reject);
      });
      outgoing.on('error', reject).end(body);
    });
  const write = async (server: string) => {
    while (!state.isOver) {
      const body = JSON.stringify({ metadata: { generateName: 'load-', labels: { load: 'x' } } });
      try {
        await send(server + CONFIGMAPS, 'POST', body);
        state.written += 1;
        await send(`${server}${CONFIGMAPS}/kube-root-ca.crt`, 'GET');
      } catch (error) {
        state.failures.push(`${server}: ${String(error)}`);
      }
    }
  };
  const writers = servers.flatMap((server) => Array.from({ length: 4 }, () => write(server)));
  return {
    reconnect: () => void (state.agent = newAgent()),
    stop: async () => {
      const before = state.written;
      await eventually('more writes', () => state.written > before + 100);
      state.isOver = true;
      await Promise.all(writers);
      const list = await send(`${servers[0]}${CONFIGMAPS}?labelSelector=load`, 'GET');
      return { ...state, stored: (JSON.parse(list) as { items: object[] }).items.length };
    },
  };
}

t.test('three hosts: no request fails, and a leaked bundle is rejected', onLinux, async (t) => {
  const [replica, api] = (await freePorts(2)) as [number, number];
  const root = mkdtempSync(join(tmpdir(), 'keelson-rotation-'));
  const hosts = new ManualHosts(root, { replica, api });
  t.teardown(async () => {
    await hosts.close();
    rmSync(root, { recursive: true });
  });
  await hosts.follow('On several machines');
  await hosts.powerOff(C);
  const replaced = await hosts.follow('Replacing a lost machine');
  t.match(replaced, /now rejects the certificates of c.*keelson certs rotate trust/s);

  const lost = connectStore({ dataDir: join(hosts.home(C), 'keelson'), requestTimeoutMs: 3_000 });
  t.teardown(() => lost.close());
  await t.rejects(lost.get(utf8('key')), /certificate of a removed member/);

  const leaked = join(root, 'leaked');
  for (const name of ['cluster.json', 'pki']) {
    cpSync(join(hosts.home('admin'), 'prod/bundles/a', name), join(leaked, name), {
      recursive: true,
    });
  }
  const trusted = join(hosts.home('admin'), 'prod/pki');
  const native = connectStore({ dataDir: leaked, requestTimeoutMs: 3_000 });
  t.teardown(() => native.close());
  await t.resolves(native.get(utf8('key')), 'until the rotation, the bundle reads the store');
  const oldClient = credentials(join(leaked, 'pki'), 'store-ca', 'store-client');
  const ips = ['127.0.0.2', '127.0.0.3', '127.0.0.5'];
  const sessions = ips.map((ip) => connectHttp2(`https://${ip}:${replica}`, oldClient));
  await Promise.all(sessions.map((session) => once(session, 'remoteSettings')));
  const closed = sessions.map(
    (session) => new Promise((done) => session.on('error', done).on('close', done)),
  );
  const leaderChanges = () => hosts.server(A).log.match(/leader changed/g)?.length;
  const changesBefore = leaderChanges();

  const writes = startWrites(
    ips.map((ip) => `https://${ip}:${api}`),
    trusted,
  );
  const output = await hosts.follow('Rotating the CAs', (line) => {
    if (/rotate (trust|reissue)/.test(line)) writes.reconnect();
    if (line.includes('rotate drop')) t.notOk(sessions.some((session) => session.destroyed));
  });
  const { failures, written, stored } = await writes.stop();
  t.same(failures, []);
  t.equal(stored, written);
  t.equal(output.match(/ current /g)?.length, 6);
  t.comment(`${written} writes; leader changes: ${changesBefore} before, ${leaderChanges()} after`);
  for (const host of [A, B]) t.notMatch(hosts.server(host).log, /exited/);

  await t.resolves(Promise.all(closed), 'its open etcd connections are closed');
  await t.rejects(native.get(utf8('key')), 'and so is its open native one');
  // Trusting the new CA, so that it is the server that rejects the connection.
  cpSync(join(trusted, 'store-ca.crt'), join(leaked, 'pki/store-ca.crt'));
  const again = connectStore({ dataDir: leaked, requestTimeoutMs: 3_000 });
  t.teardown(() => again.close());
  await t.rejects(again.get(utf8('key')));
});

t.test('keelson up: no request fails, and an old kubeconfig is rejected', onLinux, async (t) => {
  const cluster = await ProcessCluster.start(['--apiservers', '2']);
  t.teardown(() => cluster.destroy());
  const { dataDir } = cluster;
  const pki = join(dataDir, 'pki');
  const old = credentials(pki, 'api-ca', 'admin');
  const url = /server: "(.+)"/.exec(readFileSync(join(dataDir, 'kubeconfig'), 'utf8'))![1]!;
  const writes = startWrites([url], pki);
  const certs = async (...args: string[]) =>
    t.match(
      await keelson(['certs', ...args, '--data-dir', dataDir]),
      { exitCode: 0 },
      args.join(' '),
    );
  await certs('rotate', 'trust');
  writes.reconnect();
  await certs('rotate', 'reissue');
  writes.reconnect();
  await certs('rotate', 'drop');
  await certs('check');
  const { failures, written, stored } = await writes.stop();
  t.same(failures, []);
  t.equal(stored, written);
  const session = connectHttp2(url, { ...old, ca: credentials(pki, 'api-ca', 'admin').ca });
  t.teardown(() => session.destroy());
  const responses = await once(session.request({ ':path': CONFIGMAPS }), 'response');
  t.match(responses[0], { ':status': 401 });
});
