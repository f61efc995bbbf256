/** `keelson kubeconfig` gives a user an identity, and no rights. */
import { X509Certificate } from 'node:crypto';
import { existsSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { splitWords } from '../../../base/encoding/shell';
import { Kubectl } from '../../../cluster-test/launch/kubectl';
import { eventually, keelson, ProcessCluster } from '../../../cluster-test/launch/process-cluster';
import { issueUserKubeconfig } from '../../../admin/user-kubeconfig';
import { initCluster } from '../../../setup/machines/init';

const DAY_MS = 86_400_000;

t.test('a user gets the name, the groups and the expiry, and then what is bound', async (t) => {
  const cluster = await ProcessCluster.start(['--replicas=1', '--tls-san=api.example.com']);
  t.teardown(() => cluster.destroy());
  const root = t.testdir();
  const issue = (...args: string[]) =>
    keelson(['kubeconfig', ...args, '--data-dir', cluster.dataDir]);
  const file = join(root, 'zoe');
  const name = 'Zoë, O=x';
  const startMs = Date.now();
  const { stdout } = await issue(name, file, '--group=dev,ops', '--group=qa', '--expires=8h');
  const endMs = Date.now();
  t.equal(statSync(file).mode & 0o777, 0o600);
  const text = readFileSync(file, 'utf8');
  const pem = Buffer.from(/client-certificate-data: (.*)/.exec(text)?.[1] ?? '', 'base64');
  const issuedMs = new X509Certificate(pem).validToDate.getTime() - DAY_MS / 3;
  t.ok(issuedMs > startMs - 1_000 && issuedMs <= endMs, 'it expires in eight hours');

  const user = new Kubectl(file);
  const review = JSON.parse(await user.ok(['auth', 'whoami', '-o', 'json'])) as unknown;
  const groups = ['dev', 'ops', 'qa', 'system:authenticated'];
  t.has(review, { status: { userInfo: { username: name, groups } } });
  t.match((await user.run(['get', 'configmaps'])).stderr, 'Forbidden');
  await cluster.kubectl().ok(splitWords(/ {2}kubectl (.*)/.exec(stdout)?.[1] ?? ''));
  await eventually('it may read', async () => (await user.run(['get', 'cm'])).exitCode === 0);
  t.match((await user.run(['get', 'secrets'])).stderr, 'Forbidden');

  writeFileSync(join(root, 'piped'), (await issue('bob', '-')).stdout);
  t.match(await new Kubectl(join(root, 'piped')).ok(['auth', 'whoami']), 'bob');
  writeFileSync(join(root, 'mktemp'), '');
  t.match(await issue('Zoë O’Neil, Jr. <zoe@example.com>', join(root, 'mktemp')), { exitCode: 0 });
  t.equal(statSync(join(root, 'mktemp')).mode & 0o777, 0o600);
  t.match(await issue('bob', file), { exitCode: 1, stderr: 'already exists' });
  t.equal(readFileSync(file, 'utf8'), text);
  t.match(await issue('bob', join(root, 'x'), '--group=system:masters'), { stderr: 'bypasses' });
  t.notOk(existsSync(join(root, 'x')));

  await cluster.stop();
  const { dataDir } = cluster;
  const request = { dataDir, user: 'a', groups: [], validMs: DAY_MS, nowMs: endMs };
  const server = 'https://api.example.com:6443';
  t.match((await issueUserKubeconfig({ ...request, server })).text, `server: "${server}"`);
  for (const other of ['https://localhost:1', 'https://[::1]:1', 'https://API.example.com']) {
    const lasting = { ...request, user: 'System:a', server: other, validMs: 365 * DAY_MS };
    await t.resolves(issueUserKubeconfig(lasting), other);
  }
  for (const [change, expected] of [
    [{ server: 'https://other.example.com' }, /--tls-san other.example.com/],
    [{ server: 'api.example.com:6443' }, /must be a URL/],
    [{ user: 'system:kube-controller-manager' }, /begin with system:/],
    [{ groups: ['system:nodes'] }, /begin with system:/],
    [{ user: '' }, /Invalid name/],
    [{ groups: ['a\n'] }, /Invalid name/],
    [{ nowMs: endMs + 3_650 * DAY_MS }, /keelson certs renew/],
  ] as const) {
    await t.rejects(issueUserKubeconfig({ ...request, ...change }), expected);
  }
});

t.test('on several machines, the directory of init issues it', async (t) => {
  const dataDir = join(t.testdir(), 'prod');
  const members = [{ name: 'a', address: '127.0.0.1:2379' }];
  await initCluster({ dataDir, members, loadBalancer: 'localhost:443' });
  const request = { dataDir, user: 'a', groups: [], validMs: DAY_MS, nowMs: Date.now() };
  t.strictSame((await issueUserKubeconfig(request)).contexts, [
    { name: 'a@keelson', server: 'https://localhost:443' },
  ]);
  const bundle = join(dataDir, 'bundles', 'a');
  await t.rejects(issueUserKubeconfig({ ...request, dataDir: bundle }), /has no CA keys/);
});
