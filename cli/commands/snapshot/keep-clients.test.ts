/** `keelson snapshot restore --keep-clients`: the API's clients need no change. */
import { existsSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { Kubectl } from '../../../cluster-test/launch/kubectl';
import { keelson, ProcessCluster } from '../../../cluster-test/launch/process-cluster';
import { readKeptClients } from '../../../backup/restore/kept-clients';
import { initCluster } from '../../../setup/machines/init';
import { LOCAL_DEFAULTS } from '../../../setup/settings/cluster-options';
import { prepareCluster } from '../../../supervisor/start-cluster';
import { dataPaths } from '../../../setup/data-dir/data-directory';
import { readStoredSettings, SETTINGS_FILE } from '../../../setup/data-dir/settings-file';
import { writeRotationState } from '../../../setup/pki/rotation-state';

const ENCRYPTION = `
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
  - resources: [secrets]
    providers: [secretbox: {keys: [{name: one, secret: ${Buffer.alloc(32, 1).toString('base64')}}]}]`;

/** The first Secret is still readable, and a new one is stored encrypted. */
async function checkEncryption(t: Test, cluster: ProcessCluster, name: string): Promise<void> {
  const kubectl = cluster.kubectl();
  t.equal(await kubectl.ok(['get', 'secret/first', '-ojsonpath={.data.a}']), btoa('b'), name);
  await kubectl.ok(['create', 'secret', 'generic', name]);
  const { stdout } = await cluster.kv('get', `/registry/secrets/default/${name}`);
  t.match(stdout, /^k8s:enc:secretbox:v1:one:/, name);
}

t.test('kubeconfigs and tokens outlast the loss of the data, and a watch gets 410', async (t) => {
  const root = t.testdir({ old: { 'keys.yaml': ENCRYPTION } });
  const at = (...names: string[]): string => join(root, ...names);
  const settings = ['--replicas=1', '--quota-bytes=1GiB'];
  const old = await ProcessCluster.start(
    [...settings, `--encryption-provider-config=${at('old', 'keys.yaml')}`],
    { dataDir: at('old') },
  );
  t.teardown(() => old.destroy());
  const admin = old.kubectl();
  await admin.ok(['create', 'serviceaccount', 'robot']);
  const token = (await admin.ok(['create', 'token', 'robot'])).trim();
  await keelson(['kubeconfig', 'alice', at('alice'), '--data-dir', at('old')]);
  await admin.ok(['create', 'secret', 'generic', 'first', '--from-literal=a=b']);
  await old.stop();
  await old.up();
  await checkEncryption(t, old, 'after-restart');
  const saved = await keelson([
    'snapshot',
    'save',
    at('backup'),
    '--data-dir',
    at('old'),
    '-ojson',
  ]);
  const { revision } = JSON.parse(saved.stdout) as { revision: number };
  await old.stop();
  rmSync(at('old', 'replica-1'), { recursive: true });

  const flags = ['--data-dir', at('new'), '--keep-clients', at('old')];
  const { stdout } = await keelson(['snapshot', 'restore', at('backup'), ...flags]);
  t.match(stdout, /\(replicas: 1\).*Kubeconfigs and service account tokens/s);
  t.equal(readFileSync(at('new', '.gitignore'), 'utf8'), '*\n');
  t.match(stdout, 'encryption-provider-config now names keys.yaml in the new directory');
  rmSync(at('old', 'keys.yaml'));
  const restored = await ProcessCluster.start([], { dataDir: at('new') });
  t.teardown(() => restored.destroy());
  t.match(restored.output, `--quota-bytes=${2 ** 30}`);
  await checkEncryption(t, restored, 'after-restore');
  const alice = new Kubectl(at('alice'));
  t.match(await alice.ok(['auth', 'whoami']), 'alice');
  const text = readFileSync(at('alice'), 'utf8').replace(/client-cert.*/s, `token: ${token}\n`);
  writeFileSync(at('robot'), text);
  t.match(await new Kubectl(at('robot')).ok(['auth', 'whoami']), 'serviceaccount:default:robot');
  const watch = `/api/v1/namespaces?watch=true&resourceVersion=${revision}`;
  t.match(await admin.ok(['get', '--raw', watch]), /"type":"ERROR".*"code":410/);
  const storeAuthority = (name: string) => readFileSync(at(name, 'pki', 'store-ca.key'), 'utf8');
  t.not(storeAuthority('new'), storeAuthority('old'));

  await restored.stop();
  const lacking = await keelson(['snapshot', 'restore', at('backup'), ...flags.with(1, at('y'))]);
  t.match(lacking, { stdout: /Put back the missing files, then/, stderr: /keys.yaml is missing/ });
  rmSync(at('old', 'pki', 'service-account.key'));
  const failed = await keelson(['snapshot', 'restore', at('backup'), ...flags.with(1, at('x'))]);
  t.match(failed, { exitCode: 1, stderr: /service-account.key is missing/ });
  t.notOk(existsSync(at('x')));
});

t.test('the old directory is checked, and its settings are taken over', async (t) => {
  const flags = { replicas: 5, 'token-file': 'tokens', 'audit-log-path': '-', port: 1 };
  const root = t.testdir({ old: { [SETTINGS_FILE]: JSON.stringify({ flags }) }, new: {} });
  const old = dataPaths(join(root, 'old'));
  await (await prepareCluster({ ...LOCAL_DEFAULTS, dataDir: old.root, replicas: 5 })).close();
  const read = (directory = old.root) => readKeptClients(directory, Date.now());
  const kept = await read();
  t.equal(kept.memberCount, 5);
  t.equal(kept.warnings.length, 1);
  t.match(kept.warnings[0], /token-file now names tokens .* is missing, so put it there/);
  symlinkSync(old.root, join(root, 'my data é $x%#'));
  t.equal((await read(join(root, 'my data é $x%#/'))).memberCount, 5, 'through a link');
  kept.writeTo(dataPaths(join(root, 'new')));
  const expected = { 'token-file': 'tokens', 'audit-log-path': '-', port: 1 };
  t.strictSame(readStoredSettings(join(root, 'new')).flags, expected);

  rmSync(old.cluster);
  writeRotationState(old.pki, { step: 'reissue', isComplete: true });
  t.match(await read(), {
    memberCount: 0,
    warnings: [/trusts both/, /token-file/, /no cluster.json/],
  });
  writeFileSync(join(old.pki, 'api-ca.key'), readFileSync(join(old.pki, 'store-ca.key')));
  await t.rejects(read(), /api-ca.key does not match/);
  const dataDir = join(root, 'prod');
  await initCluster({ dataDir, members: [{ name: 'a', address: 'localhost:1' }] });
  await t.rejects(read(dataDir), /several machines.*add --members a=localhost:1$/);
});
