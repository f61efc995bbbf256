/** The steps of a CA rotation, on one machine in this process. See also rotation.long.test.ts. */
import { X509Certificate } from 'node:crypto';
import { cpSync, mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { reserveAddress } from '../base/test-support/free-ports';
import { get1, open1, session2, type Http1Request } from '../apiserver/test-support/tls-client';
import { RealClock, systemRandom } from '../base/node';
import { nullLogger } from '../base/ports/logger';
import { certificatesIn } from '../base/tls';
import { eventually } from '../cluster-test/launch/process-cluster';
import { startApiServer } from '../runtime/apiserver/start-apiserver';
import type { ClusterOptions } from '../setup/settings/cluster-options';
import { prepareCluster } from './start-cluster';
import { stopCluster } from './stop-cluster';
import { dataPaths, updateClusterFile } from '../setup/data-dir/data-directory';
import { writeKubeconfig } from '../setup/data-dir/kubeconfig';
import { bundleDirectory } from '../setup/machines/admin-directory';
import { checkBundle } from '../setup/machines/check-bundle';
import { initCluster } from '../setup/machines/init';
import { pkiPaths, readPem } from '../setup/pki/pki';
import { ROTATION_STEPS, type RotationStep } from '../setup/pki/rotation-state';
import { startReplica } from '../runtime/replica/start-replica';
import { checkCertificates } from '../admin/certificate-check';
import { renewCertificates } from '../admin/certificates';
import { addMember, listMembers } from '../admin/members';
import { rotateAuthorities } from '../admin/rotation';

const context = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };
const DEFAULT = '/api/v1/namespaces/default';

const filesOf = (directory: string) =>
  Object.fromEntries(readdirSync(directory).map((name) => [name, readPem(join(directory, name))]));
const rotate = (dataDir: string, step: RotationStep, force = false) =>
  rotateAuthorities(step, { dataDir, force, waitMs: 0 }, Date.now());

async function init(t: Test) {
  const root = t.testdir();
  const dataDir = join(root, 'prod');
  const address = await reserveAddress();
  const apiAddress = await reserveAddress();
  const port = Number(apiAddress.split(':')[1]);
  await initCluster({ dataDir, members: [{ name: 'a', address }], apiPort: port });
  const bundle = dataPaths(bundleDirectory(dataDir, 'a'));
  return { root, dataDir, port, bundle, pki: pkiPaths(dataPaths(dataDir).pki) };
}

async function serve(t: Test) {
  const files = await init(t);
  const { root, port, bundle, pki } = files;
  const host = dataPaths(join(root, 'host'));
  cpSync(bundle.root, host.root, { recursive: true });
  const own = { dataDir: host.root, name: 'a' };
  const replica = await startReplica({ ...own, profile: 'fast' }, context);
  const api = await startApiServer(
    {
      ...own,
      listen: `127.0.0.1:${port}`,
      serviceAccountIssuer: 'https://issuer.test',
      authorizationMode: 'AlwaysAllow',
      anonymousAuth: false,
      cache: true,
    },
    context,
  );
  const stop = () => api.close().finally(() => replica.close());
  const copy = async () => {
    cpSync(bundle.pki, host.pki, { recursive: true });
    for (const service of [replica, api]) await service.renewCertificates();
  };
  const target = () => ({ port, authority: readPem(pki.apiAuthority.certificate) });
  const admin = () => ({
    certificate: readPem(pki.admin.certificate),
    key: readPem(pki.admin.key),
  });
  const call = async <Body>(path: string, body?: object) => {
    const headers = { 'content-type': 'application/json' };
    const post = body && { method: 'POST', body: JSON.stringify(body), headers };
    return JSON.parse((await get1(target(), { path, pair: admin(), ...post })).text) as Body;
  };
  const statusOf = async (request: Http1Request) =>
    (await get1(target(), { path: DEFAULT, ...request })).status;
  const token = async () => {
    const path = `${DEFAULT}/serviceaccounts/default/token`;
    const { status } = await call<{ status: { token: string } }>(path, { spec: {} });
    return { authorization: `Bearer ${status.token}` };
  };
  return { ...files, host, stop, copy, target, admin, call, statusOf, token };
}

t.test('a step waits for the previous one, and the last revokes what was issued', async (t) => {
  const { root, dataDir, pki, stop, copy, target, admin, call, statusOf, token } = await serve(t);
  const old = { admin: admin(), token: await token(), dataDir: join(root, 'old') };
  cpSync(bundleDirectory(dataDir, 'a'), old.dataDir, { recursive: true });
  const annotations = { 'kubernetes.io/service-account.name': 'default' };
  const type = 'kubernetes.io/service-account-token';
  await call(`${DEFAULT}/secrets`, { metadata: { name: 'token', annotations }, type });
  const keyCount = async () => (await call<{ keys: object[] }>('/openid/v1/jwks')).keys.length;
  const published = () =>
    eventually('the CAs are published', async () => {
      const data = async (path: string) =>
        (await call<{ data?: Record<string, string> }>(path)).data;
      const extension = await data(
        '/api/v1/namespaces/kube-system/configmaps/extension-apiserver-authentication',
      );
      const ca = readPem(pki.apiAuthority.certificate);
      return (
        (await data(`${DEFAULT}/configmaps/kube-root-ca.crt`))?.['ca.crt'] === ca &&
        (await data(`${DEFAULT}/secrets/token`))?.['ca.crt'] === btoa(ca) &&
        extension?.['client-ca-file'] === ca &&
        extension['requestheader-client-ca-file'] === readPem(pki.frontProxyAuthority.certificate)
      );
    });
  await published();

  await rotate(dataDir, 'trust');
  await t.rejects(
    rotate(dataDir, 'reissue'),
    /a \(.*store-ca.crt, api-ca.crt\n.*-a .*service-account.pub/,
  );
  await copy();
  await published();
  t.equal(await keyCount(), 2);

  await rotate(dataDir, 'reissue');
  await t.rejects(rotate(dataDir, 'drop'), /member-a.crt.*\n.*service-account.key.*apiserver.crt/);
  await copy();
  const fresh = await token();
  t.equal(await statusOf({ pair: old.admin }), 200);
  const path = `${DEFAULT}/configmaps?watch=1`;
  const session = await session2(target());
  const watches = [old.token, fresh].map((headers) =>
    session.request({ ':path': path, ...headers }),
  );
  await Promise.all(watches.map((watch) => new Promise((done) => watch.once('response', done))));
  const { response } = await open1(target(), { path, headers: old.token });
  t.equal(response.statusCode, 200);
  const ended = [watches[0]!, response].map(
    (stream) => new Promise((done) => stream.on('error', done).on('close', done).resume()),
  );

  await rotate(dataDir, 'drop');
  await copy();
  await Promise.all(ended);
  await published();
  t.notOk(watches[1]!.closed, 'a watch with a new token on the same connection continues');
  session.destroy();
  t.equal(await keyCount(), 1);
  t.equal(await statusOf({ pair: old.admin }), 401);
  t.equal(await statusOf({ headers: old.token }), 401);
  t.equal(await statusOf({ headers: fresh }), 200);
  t.match(await checkCertificates({ dataDir }), [{ status: 'current' }, { status: 'current' }]);
  await stop();
});

t.test('a bad copy revokes no token, and unknown or stopped members block a step', async (t) => {
  const { dataDir, bundle, stop, copy, statusOf, token } = await serve(t);
  const headers = await token();
  await rotate(dataDir, 'trust');
  await copy();
  await rotate(dataDir, 'reissue');
  const { publicKeys } = pkiPaths(bundle.pki).serviceAccounts;
  writeFileSync(publicKeys, readPem(publicKeys).slice(0, -60));
  await copy();
  t.equal(await statusOf({ headers }), 200);
  await rotate(dataDir, 'reissue');
  await copy();

  const address = await reserveAddress();
  await addMember('b', { dataDir, address });
  await t.rejects(rotate(dataDir, 'drop'), /b \(.*connection refused/);
  const paths = dataPaths(dataDir);
  updateClusterFile(paths, (cluster) => ({ ...cluster, members: cluster.members.slice(0, 1) }));
  await t.rejects(rotate(dataDir, 'drop'), /b \(.*is a member, but not in/);
  t.equal((await listMembers({ dataDir })).members.length, 2);
  await stop();
});

t.test('steps run in order, and can be repeated or interrupted', async (t) => {
  const { dataDir, bundle, pki } = await init(t);
  const before = filesOf(bundle.pki);
  await t.rejects(rotate(dataDir, 'drop', true), /no rotation is in progress/);
  await t.rejects(rotate(bundle.root, 'trust'), /has no CA keys/);
  for (const [index, step] of ROTATION_STEPS.entries()) {
    const next = ROTATION_STEPS[(index + 1) % 3]!;
    // The CAs have been changed by the time this file is read.
    const { publicKeys } = pki.serviceAccounts;
    if (step === 'trust') await rotate(dataDir, step);
    renameSync(publicKeys, `${publicKeys}.aside`);
    mkdirSync(publicKeys);
    await t.rejects(rotate(dataDir, step, true), /EISDIR/);
    rmSync(publicKeys, { recursive: true });
    renameSync(`${publicKeys}.aside`, publicKeys);
    await t.rejects(rotate(dataDir, next, true), RegExp(`${step} was interrupted`));
    await rotate(dataDir, step);
    const done = filesOf(bundle.pki);
    await rotate(dataDir, step);
    t.same(filesOf(bundle.pki), done, `${step} again changes nothing`);
    t.equal(certificatesIn(done['store-ca.crt']!).length, step === 'drop' ? 1 : 2);
    t.doesNotThrow(() => checkBundle(bundle, Date.now()));
    if (step === 'trust') {
      const keys = Object.keys(done).filter((name) => done[name]!.includes('PRIVATE'));
      t.ok(
        keys.every((name) => done[name] === before[name]),
        'no machine gets a new key yet',
      );
      await t.rejects(rotate(dataDir, 'drop', true), /the last step was trust/);
    }
    if (step === 'reissue') await t.rejects(rotate(dataDir, 'trust'), /last step was reissue/);
  }
  const after = filesOf(bundle.pki);
  t.same(Object.keys(after), Object.keys(before));
  const kept = Object.keys(before).filter((name) => after[name]!.includes(before[name]!));
  t.same(kept, [], 'nothing of the old bundle remains');
});

t.test('a renewal keeps both CAs, and missing files are errors', async (t) => {
  const { dataDir, pki } = await init(t);
  await rotate(dataDir, 'trust');
  const keysOf = () =>
    certificatesIn(readPem(pki.storeAuthority.certificate)).map((ca) => ca.subject);
  const before = keysOf();
  await renewCertificates(dataDir, Date.now() + 3400 * 86_400_000);
  t.same(keysOf(), before);
  rmSync(`${pki.apiAuthority.key}.next`);
  await t.rejects(rotate(dataDir, 'reissue', true), /api-ca.key.next is missing/);
  rmSync(pki.apiAuthority.certificate);
  await t.rejects(rotate(dataDir, 'trust'), /api-ca.crt is missing/);
});

t.test('a stopped local cluster is rotated with its kubeconfig', async (t) => {
  const paths = dataPaths(t.testdir());
  const options = { dataDir: paths.root, apiservers: 1, port: 0, bindAddress: '127.0.0.1' };
  await (await prepareCluster(options as ClusterOptions)).close();
  const contexts = [{ name: 'keelson', server: 'https://127.0.0.1:1' }];
  writeKubeconfig(paths.kubeconfig, { authority: 'a', certificate: 'c', key: 'k', contexts });
  const { apiAuthority, admin } = pkiPaths(paths.pki);
  const old = new X509Certificate(readPem(apiAuthority.certificate));
  for (const step of ROTATION_STEPS) await rotate(paths.root, step);
  t.notOk(new X509Certificate(readPem(admin.certificate)).verify(old.publicKey));
  const rotated = readPem(paths.kubeconfig);
  const [authority = '', certificate = '', key = ''] = [
    apiAuthority.certificate,
    admin.certificate,
    admin.key,
  ].map(readPem);
  writeKubeconfig(paths.kubeconfig, { authority, certificate, key, contexts });
  t.equal(rotated, readPem(paths.kubeconfig));
});

t.test('down does not call a cluster on several machines stopped', async (t) => {
  const { dataDir, bundle } = await init(t);
  await t.rejects(stopCluster(dataDir), /belongs to a cluster on several machines/);
  t.equal(await stopCluster(bundle.root), false, 'a bundle speaks for its own machine');
});
