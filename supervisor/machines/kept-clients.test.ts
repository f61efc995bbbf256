/** A restore onto machines keeps the clients, and locks out every old machine (S89). */
import { cpSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { RealClock, systemRandom } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import { reserveAddress } from '../../base/test-support/free-ports';
import { renewCertificates } from '../../admin/certificates';
import { addMember, listMembers, removeMember } from '../../admin/members';
import { clusterStatus } from '../../admin/status';
import { askForSuccessor } from '../../admin/successor';
import { withStoppedMember } from '../../backup/offline/open-member';
import { restoreCluster, type RestoreOptions } from '../../backup/restore/restore';
import { saveSnapshot } from '../../backup/save/snapshot';
import { verifyMember } from '../../backup/state/verify';
import { startReplica } from '../../runtime/replica/start-replica';
import { connectStore } from '../../runtime/store-entry';
import { openStoreAccess } from '../../setup/connect/store-access';
import { dataPaths, requireClusterFile } from '../../setup/data-dir/data-directory';
import { bundleDirectory } from '../../setup/machines/admin-directory';
import { checkBundle } from '../../setup/machines/check-bundle';
import { initCluster } from '../../setup/machines/init';
import { Issuer } from '../../setup/pki/issuer';
import { loadAuthorities, peerNameOf, pkiPaths, readPem } from '../../setup/pki/pki';
import { storeClientProfile } from '../../setup/pki/profiles';

const FOREIGN = /another cluster's machine: start it from its bundle .* if it has none/;
/** Only the serial number of such a certificate shows that it is a machine's. */
const UNNAMED = /certificate of a removed member/;
const directory = t.testdir();

async function setUp(t: Test) {
  const root = mkdtempSync(join(directory, 'cluster-'));
  const at = (name: string): string => join(root, name);
  const address = await reserveAddress();
  const members = [{ name: 'a', address }];
  const names = { apiPort: 7443, loadBalancer: 'lb:443', tlsSan: ['api'] };
  const { clusterId } = await initCluster({ dataDir: at('prod'), members, ...names });
  const start = async (name: string) => {
    const context = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };
    const dataDir = bundleDirectory(at(name), 'a');
    const running = await startReplica({ dataDir, name: 'a', profile: 'up' }, context);
    t.teardown(() => running.close());
    return running;
  };
  const save = (file: string, from: string) =>
    saveSnapshot(at(file), (use) => use(openStoreAccess({ dataDir: at(from) })), {});
  const restore = (file: string, into: string, from: string, more?: Partial<RestoreOptions>) => {
    const options = { dataDir: at(into), keepClients: at(from), members, ...more };
    return restoreCluster(at(file), { ...options, restoredAtMs: Date.now() });
  };
  /** With the name of the first cluster. A client retries until its timeout. */
  const connect = (folder: string, file = 'store-client', requestTimeoutMs = 10_000) => {
    const pki = join(at(folder), 'pki');
    const files = { cert: join(pki, `${file}.crt`), key: join(pki, `${file}.key`) };
    const trust = { ca: join(pki, 'store-ca.crt'), peerName: peerNameOf(clusterId) };
    const client = connectStore({ endpoints: [address], ...files, ...trust, requestTimeoutMs });
    t.teardown(() => client.close());
    return client;
  };
  const rejects = (folder: string, file?: string) =>
    t.rejects(
      connect(folder, file, 2_000).get('/k'),
      folder === 'unnamed' ? UNNAMED : FOREIGN,
      `${folder} ${file ?? ''}`,
    );
  return { at, clusterId, start, save, restore, connect, rejects };
}

t.test('clients go on, and no old machine gets in, through two restores', async (t) => {
  const { at, clusterId, start, save, restore, connect, rejects } = await setUp(t);
  const dataDir = at('prod');
  const first = await start('prod');
  const running = connect('prod');
  await running.put('/k', 'saved');
  await save('backup', 'prod');

  // The backup knows neither machine. The directory has no trace of one, and the other has a
  // certificate of 0.9.0, which looks like the administrator's.
  for (const name of ['erased', 'unnamed']) {
    await addMember(name, { dataDir, address: await reserveAddress() });
    const bundle = bundleDirectory(dataDir, name);
    if (name === 'unnamed') {
      const issuer = new Issuer({ nowMs: Date.now(), renewAll: true });
      const { store } = await loadAuthorities(issuer, pkiPaths(at('prod/pki')), clusterId);
      const { storeClient } = pkiPaths(dataPaths(bundle).pki);
      await issuer.leaf(storeClient, store, storeClientProfile(clusterId));
      issuer.write();
    }
    cpSync(bundle, at(name), { recursive: true });
    await removeMember(name, { dataDir });
  }
  rmSync(bundleDirectory(dataDir, 'erased'), { recursive: true });
  await addMember('unnamed', { dataDir, address: await reserveAddress() });
  await removeMember('unnamed', { dataDir });

  const lock = await running.lock('/lock', { ttlSeconds: 3_600 });
  const lost = Promise.withResolvers<unknown>();
  lock.signal.addEventListener('abort', () => lost.resolve(lock.signal.reason));
  const watch = running.watch({ key: '/k' });
  const ended = Array.fromAsync(watch.events()).catch((error: unknown) => error);
  await running.put('/later', '');
  await first.close();

  const { cluster, warnings } = await restore('backup', 'second', 'prod');
  t.strictSame(warnings, []);
  t.strictSame(cluster.machines, requireClusterFile(dataPaths(dataDir)).machines);
  for (const file of ['api-ca.crt', 'front-proxy-ca.crt', 'service-account.key']) {
    t.equal(readPem(at(`second/bundles/a/pki/${file}`)), readPem(at(`prod/pki/${file}`)));
  }
  t.notOk(existsSync(at('second/bundles/a/pki/store-ca.key')));
  const member = at('second/bundles/a/a');
  await t.resolves(withStoppedMember(member, 'verify', (each) => verifyMember(each)));
  await renewCertificates(at('second'), Date.now());
  const second = await start('second');
  const replaced = { code: 'STORE_UNREACHABLE', retriable: false, message: /has replaced/ };
  t.match(await ended, replaced);
  t.match(await lost.promise, replaced, 'long before its next renewal');

  const checkAccess = async (own: string, ...others: string[]): Promise<void> => {
    for (const folder of ['prod', own, `${own}/bundles/a`]) {
      t.equal(String((await connect(folder).get('/k')).keyValue?.value), 'saved', folder);
    }
    await Promise.all([
      ...['erased', 'unnamed', 'prod/bundles/a', ...others].map((folder) => rejects(folder)),
      rejects('erased', 'member-erased'),
      rejects('prod/bundles/a', 'member-a'),
    ]);
    const { hasWithdrawals } = await listMembers({ dataDir: at(own) });
    t.equal(hasWithdrawals, true, 'so API servers accept only tokens that are on record');
  };
  await checkAccess('second');
  const address = await reserveAddress();
  await t.rejects(addMember('b', { dataDir, address }), /has replaced that of .*prod/);
  await addMember('b', { dataDir: at('second'), address });
  await t.resolves(connect('second/bundles/b').get('/k'), 'a later machine');
  await save('later-backup', 'second');
  await second.close();

  // Either the directory or the backup is too old to know the second cluster.
  for (const [file, from] of [
    ['backup', 'second'],
    ['later-backup', 'prod'],
  ] as const) {
    const restored = await restore(file, `from-${from}`, from);
    t.equal(restored.warnings.join().includes('has no record of'), from === 'prod');
    const third = await start(`from-${from}`);
    await checkAccess(`from-${from}`, 'second/bundles/b');
    await third.close();
  }

  const moved = { members: [{ name: 'a', address }], loadBalancer: 'new:1', tlsSan: ['more'] };
  t.match(await restore('backup', 'moved', 'prod', moved), {
    cluster: { machines: { apiPort: 7443, loadBalancer: 'new:1', tlsSan: ['lb', 'api', 'more'] } },
    warnings: [/^No machine serves at 127.0.0.1:\d+ any more/],
  });
});

t.test('the machines of a restore get into neither the original nor a sibling', async (t) => {
  const { at, clusterId, start, save, restore, connect, rejects } = await setUp(t);
  const checkAccess = async (own: string): Promise<void> => {
    for (const folder of ['prod', `${own}/bundles/a`]) {
      await t.resolves(connect(folder).get('/k'), folder);
    }
    await t.resolves(connect(`${own}/bundles/a`, 'member-a').get('/k'));
    await Promise.all([rejects('drill/bundles/a'), rejects('drill/bundles/a', 'member-a')]);
  };
  const original = await start('prod');
  await save('backup', 'prod');
  await restore('backup', 'drill', 'prod');
  await checkAccess('prod');
  const { responses } = await clusterStatus({ dataDir: at('drill') });
  t.match(responses, [{ reason: `runs a bundle of another cluster, ${clusterId}` }]);
  await t.resolves(askForSuccessor(at('prod')), 'a restore that does not run replaces nothing');
  await original.close();
  await restore('backup', 'sibling', 'prod');
  await start('sibling');
  await checkAccess('sibling');
  await t.rejects(askForSuccessor(at('prod')), /has replaced that of/);

  for (const [from, to] of [
    ['prod', 'drill'],
    ['sibling', 'prod'],
  ] as const) {
    const bundle = dataPaths(bundleDirectory(at(to), 'a'));
    t.equal(checkBundle(bundle, Date.now()).name, 'a');
    cpSync(at(`${from}/bundles/a/pki`), bundle.pki, { recursive: true });
    t.throws(() => checkBundle(bundle, Date.now()), /member-a.crt belongs to another cluster/);
  }
});

t.test(
  'a directory that cannot keep the clients is rejected, and nothing is written',
  async (t) => {
    const { at, restore } = await setUp(t);
    await t.rejects(restore('none', 'new', 'prod/bundles/a'), /has no CA keys/);
    await t.rejects(restore('none', 'new', 'missing'), /has no cluster.json of one/);
    cpSync(at('prod/pki/api-ca.key'), at('prod/pki/store-ca.key'));
    await t.rejects(restore('none', 'new', 'prod'), /store-ca.key does not match/);
    rmSync(at('prod/pki/store-ca.key'));
    await t.rejects(restore('none', 'new', 'prod'), /store-ca.key is missing/);
    t.notOk(existsSync(at('new')));
  },
);
