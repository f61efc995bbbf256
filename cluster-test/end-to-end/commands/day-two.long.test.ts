/**
 * Goal: clients that are never restarted or given new files outlast an upgrade, a new name, a lost
 * machine, the loss of all machines, and a restore.
 * Method: hosts in network namespaces run the manual's commands, its load balancer and its service.
 * There is no systemd: `systemctl` stops and starts `serve`, and `npm install` replaces a link.
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { packageRoot } from '../../../base/node/package-info';
import { RELEASE_NUMBER, releaseName } from '../../../base/releases';
import { eventually, KEELSON } from '../../launch/process-cluster';
import { missingPrograms } from '../../launch/programs';
import { LAST_RELEASE, releasedCommand, whyUnavailable } from '../../upgrade/release';
import { HostNetwork, whyNoNamespaces } from './host-network';
import { commandsUnder, ManualHosts, sectionOf } from './manual-hosts';

const A = '10.0.0.1';
const B = '10.0.0.2';
const C = '10.0.0.3';
const D = '10.0.0.4';
const SERVE = 'keelson serve --data-dir keelson';
const READY = /ready .*process=serve/;
const NAME = 'A name or a load balancer';
const KUBECTL = 'kubectl --kubeconfig prod/kubeconfig';
const STORE_FILES = '--cacert store-ca.crt --cert store-client.crt --key store-client.key';
const ETCDCTL = `etcdctl --endpoints ${A}:2379,${B}:2379,${C}:2379 ${STORE_FILES} --dial-timeout 30s --command-timeout 30s`;

/** A controller with a service account's token. Its library leaves the retry to it. */
const INFORMER = `
import { readFileSync } from 'node:fs';
import * as k8s from '@kubernetes/client-node';
const config = new k8s.KubeConfig();
const user = { name: 'robot', token: readFileSync('token', 'utf8').trim() };
config.loadFromClusterAndUser({ name: 'a', server: 'https://${A}:6443', caFile: 'api-ca.crt' }, user);
const list = () => config.makeApiClient(k8s.CoreV1Api).listNamespacedConfigMap({ namespace: 'default' });
const informer = k8s.makeInformer(config, '/api/v1/namespaces/default/configmaps', list);
for (const verb of ['add', 'delete']) informer.on(verb, (it) => console.error(verb, it.metadata.name));
const start = () => informer.start().catch(() => setTimeout(start, 500));
informer.on('error', () => setTimeout(start, 500));
await start();`;

function sampleOf(heading: string, language: string): string {
  return sectionOf(heading)
    .split('```' + language + '\n')[1]!
    .split('```')[0]!;
}

async function setUp(t: Test) {
  const root = mkdtempSync(join(tmpdir(), 'keelson-day-two-'));
  const network = await HostNetwork.create(root, [A, B, C, D]);
  const hosts = new ManualHosts(root, network);
  t.teardown(async () => {
    if (!t.passing()) t.comment(hosts.lastLines());
    await hosts.close().finally(() => network.close());
    rmSync(root, { recursive: true });
  });
  const file = (name: string): string => join(hosts.home('admin'), name);
  mkdirSync(file('node_modules'));
  symlinkSync(packageRoot(), file('node_modules/keelson'));
  symlinkSync(join(packageRoot(), 'node_modules/@kubernetes'), file('node_modules/@kubernetes'));
  writeFileSync(file('informer.mjs'), INFORMER);
  writeFileSync(file('service.mjs'), sampleOf('Restoring', 'js'));
  writeFileSync(file('haproxy.cfg'), sampleOf(NAME, 'haproxy'));
  return { hosts, file, admin: (line: string) => hosts.run('admin', line) };
}

async function startClients(hosts: ManualHosts): Promise<void> {
  const binding = '--clusterrole=edit --serviceaccount=default:robot --user=alice';
  for (const line of [
    'cp prod/pki/store-ca.crt prod/pki/store-client.* prod/pki/api-ca.crt .',
    `${KUBECTL} create serviceaccount robot`,
    `${KUBECTL} create rolebinding clients ${binding}`,
    `${KUBECTL} create token robot > token`,
  ]) {
    await hosts.run('admin', line);
  }
  hosts.start('admin', 'node informer.mjs', 'informer');
  hosts.start('admin', 'node service.mjs >&2', 'service');
  hosts.start('admin', `${ETCDCTL} watch --prefix /app/ --rev 1 >&2`, 'etcdctl');
  await hosts.logged('service', /listed/);
}

async function upgrade(hosts: ManualHosts, host: string): Promise<void> {
  for (const [, , line = ''] of commandsUnder('Several machines', 'docs/upgrading.md')) {
    if (line === 'sudo systemctl stop keelson')
      await hosts.run(host, 'keelson down --data-dir keelson');
    else if (line.startsWith('sudo npm install -g')) hosts.install(host, KEELSON);
    else if (line === 'sudo systemctl start keelson') hosts.start(host, SERVE);
    else throw new Error(`Cannot follow: ${line}`);
  }
  await hosts.logged(host, READY);
}

/** Scrapes each target with the files that the restore has written. */
async function checkTargets(t: Test, hosts: ManualHosts): Promise<void> {
  const folder = 'prod-2/keelson-monitoring';
  const groups = JSON.parse(await hosts.run('admin', `cat ${folder}/targets.json`)) as {
    targets: [string];
    labels: { __scheme__: string; keelson_role: string };
  }[];
  t.equal(groups.length, 6);
  for (const { targets, labels } of groups) {
    const url = `${labels.__scheme__}://${targets[0]}/metrics`;
    const curl = `curl -fsS --cacert ${folder}/ca.crt --cert ${folder}/client.pem ${url}`;
    const prefix = labels.keelson_role === 'replica' ? 'keelson' : 'apiserver';
    t.match(await hosts.run('admin', `${curl} | grep -c ^${prefix}_`), /^[1-9]/, url);
  }
}

const skip =
  whyNoNamespaces() ||
  missingPrograms('etcdctl', 'haproxy', 'curl') ||
  whyUnavailable(LAST_RELEASE);

t.test('unchanged clients outlast the life of a cluster', { skip, timeout: 900_000 }, async (t) => {
  const { hosts, file, admin } = await setUp(t);
  /** Writes through both APIs, and waits until each watcher has seen that. */
  const writeAndSee = async (name: string, kubectl: string, watchers = ['service', 'etcdctl']) => {
    await admin(`${kubectl} create configmap ${name} && ${ETCDCTL} put /app/${name} ''`);
    await hosts.logged('informer', RegExp(`add ${name}`));
    for (const watcher of watchers) await hosts.logged(watcher, RegExp(`/app/${name}`));
    t.pass(name);
  };
  const releases = async () =>
    (await admin('keelson status --data-dir prod'))
      .match(/ 0\.\d+$/gm)
      ?.join('')
      .trim();

  for (const host of ['admin', A, B, C]) hosts.install(host, releasedCommand(LAST_RELEASE));
  await hosts.follow('On several machines');
  await startClients(hosts);
  const [last, current] = [RELEASE_NUMBER - 1, RELEASE_NUMBER].map(releaseName);
  hosts.install('admin', KEELSON);
  await upgrade(hosts, A);
  t.equal(await releases(), `${current} ${last} ${last}`);
  for (const host of [B, C]) await upgrade(hosts, host);
  await writeAndSee('upgraded', KUBECTL);

  await admin('keelson kubeconfig bob bob.kubeconfig --data-dir prod');
  hosts.start('admin', 'haproxy -db -f haproxy.cfg', 'haproxy');
  await hosts.follow(NAME);
  const alice = 'kubectl --kubeconfig alice.kubeconfig';
  t.match(readFileSync(file('alice.kubeconfig'), 'utf8'), 'https://api.example.com:443');
  await writeAndSee('named', alice);
  const byName = `--resolve api.example.com:2379:${A} https://api.example.com:2379/version`;
  t.match(
    await admin(`curl -fsS ${STORE_FILES} ${byName}`),
    'etcdserver',
    'the store has the name',
  );

  // Before the removal, so that the backup does not know of it.
  await hosts.follow('Backing up');
  await hosts.powerOff(C);
  t.match(await admin('kubectl --kubeconfig bob.kubeconfig --context bob@b auth whoami'), 'bob');
  t.match(await hosts.follow('Replacing a lost machine'), /voter \(3 in total\).*^hello /ms);
  await hosts.logged('haproxy', /keelson\/c is DOWN/);
  await writeAndSee('replaced', alice);
  t.notMatch(hosts.server('service').log, /starting over/, 'the lock was never lost');

  await Promise.all([A, B, D].map((host) => hosts.powerOff(host)));
  hosts.server('service').log = '';
  const restored = await hosts.follow('Restoring');
  t.match(restored, /^hello .*^named .*^upgraded /ms);
  // These wait beside the service, whose restored lock must expire first.
  await admin(`mkdir removed && cp -r ../${C}/keelson/cluster.json ../${C}/keelson/pki removed`);
  await Promise.all([
    t.rejects(admin('keelson kv get /app/named --data-dir removed'), /another cluster's machine/),
    checkTargets(t, hosts),
  ]);
  await hosts.logged('informer', /delete replaced/);
  await hosts.logged('service', /starting over.*listed \/app\/named,\/app\/upgraded\n/s);
  // Its watch requires a leader, so it may end at the first member that has started.
  await hosts.logged('etcdctl', /watch was canceled .*(no leader|has been compacted)/);
  await t.rejects(admin(`${ETCDCTL} watch /app/named --rev 2`), /has been compacted/);
  await eventually('alice is served', () =>
    admin(`${alice} auth whoami`).then(Boolean, () => false),
  );
  await writeAndSee('restored', alice, ['service']);
});
