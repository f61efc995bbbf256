/**
 * Under a real Prometheus, each fault fires its own alerts and no others, and they end with it.
 * A healthy cluster fires none, also through a restart. Needs root for a tmpfs.
 */
import { randomBytes } from 'node:crypto';
import {
  appendFileSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { parse } from 'yaml';
import { issueCertificate } from '../../../base/node';
import { diskSpaceAt } from '../../../base/node/disk/free-bytes';
import { packageRoot } from '../../../base/node/package-info';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { dataPaths, requireClusterFile } from '../../../setup/data-dir/data-directory';
import { readPair } from '../../../setup/pki/issuer';
import { pkiPaths } from '../../../setup/pki/pki';
import { memberProfile } from '../../../setup/pki/profiles';
import {
  empty,
  fill,
  moveFromSmallDisk,
  moveToSmallDisk,
  smallDiskObstacle,
} from '../../fault-injection/harness/small-disk';
import { KEELSON, keelson, ProcessCluster } from '../../launch/process-cluster';
import { missingPrograms } from '../../launch/programs';
import { Workspace } from '../../launch/workspace';
import { Prometheus } from './prometheus';
import { panelQueries, shippedRules } from './shipped';

/** A response of etcd's gateway. An error has no header. */
interface Answer {
  readonly header?: { readonly revision: string };
}

const DAY_MS = 24 * 60 * 60 * 1000;
const MIB = 1024 * 1024;
/** A tenth of it is enough for the member to work. */
const DISK_BYTES = 320 * MIB;
const AUDIT_BYTES = 32 * MIB;
const AUDIT_POLICY =
  '{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata, verbs: [create]}]}';

const skip = missingPrograms('prometheus') || (smallDiskObstacle() ?? false);

t.test('each alert fires by its fault', { skip }, async (t) => {
  const workspace = new Workspace('alerts');
  const backups = join(workspace.directory, 'backups');
  const audit = join(workspace.directory, 'audit');
  mkdirSync(audit);
  moveToSmallDisk(audit, AUDIT_BYTES);
  const policy = join(workspace.directory, 'policy.yaml');
  writeFileSync(policy, AUDIT_POLICY);
  const cluster = await ProcessCluster.start([
    '--no-restart',
    `--backup-dir=${backups}`,
    '--backup-interval=5s',
    `--audit-log-path=${join(audit, 'audit.log')}`,
    `--audit-policy-file=${policy}`,
  ]);
  t.teardown(() =>
    cluster
      .destroy()
      .finally(() => moveFromSmallDisk(audit))
      .finally(() => workspace.close()),
  );
  const metrics = await reserveAddress();
  const folder = dataPaths(cluster.dataDir).monitoring;
  const prometheus = await Prometheus.start(workspace, folder, [jobOfManual(metrics)]);
  t.jobs = 2;
  await Promise.all([
    t.test('keelson up', (t) => checkUp(t, prometheus, cluster, { backups, audit })),
    t.test('keelson etcd', (t) => checkEtcd(t, prometheus, workspace, metrics)),
  ]);
  t.strictSame(
    [...prometheus.fired].sort(),
    shippedRules()
      .map(({ alert }) => alert)
      .sort(),
  );
});

/** The manual's job for `keelson etcd`, with another target. */
function jobOfManual(target: string): object {
  const page = readFileSync(join(packageRoot(), 'docs/store/monitoring.md'), 'utf8');
  const block = page.split('```').find((each) => each.includes('static_configs'))!;
  const text = block.replace(/^yaml/, '').replace(/targets: .*/, `targets: ['${target}']`);
  return (parse(text) as { scrape_configs: [object] }).scrape_configs[0];
}

async function checkUp(
  t: Test,
  prometheus: Prometheus,
  cluster: ProcessCluster,
  { backups, audit }: Readonly<Record<'backups' | 'audit', string>>,
) {
  const paths = dataPaths(cluster.dataDir);
  const { clusterId, members } = requireClusterFile(paths);
  const own = `keelson_cluster="${clusterId}"`;
  const { freeBytes, sizeBytes } = diskSpaceAt(paths.root);
  // The disk of this machine may really be filling.
  const selector = freeBytes / sizeBytes < 0.11 ? `${own}, alertname!="KeelsonDiskFilling"` : own;
  const expect = (fault: string, ...alerts: string[]) =>
    prometheus.expectAlerts(selector, alerts).then(() => t.pass(fault));
  const scraped = (...names: string[]) =>
    prometheus.expect(`up{${own}} == 1`, ({ instance }) => instance!, names);
  const run = async (...args: string[]) =>
    t.match(await keelson([...args, '--data-dir', paths.root]), { exitCode: 0 }, args.join(' '));
  const kill = (name: string) =>
    process.kill(cluster.upFile().processes.find((each) => each.name === name)!.pid, 'SIGKILL');
  const restart = async (whileStopped: () => unknown) => {
    await cluster.stop();
    await whileStopped();
    await cluster.up(['--no-restart']);
  };
  const all = ['apiserver-1', 'replica-1', 'replica-2', 'replica-3'];

  await scraped(...all);
  await restart(() => scraped());
  await scraped(...all);
  await run('member', 'add', 'replica-4');
  await scraped(...all, 'replica-4');
  await run('member', 'remove', 'replica-4');
  await expect('a healthy cluster has no alert, even without the wait');
  const fired = `last_over_time(ALERTS{hurried="", alertstate="firing", ${selector}}[1h])`;
  t.strictSame(
    await prometheus.query(fired),
    [],
    'none fired during a restart or a change of members',
  );

  for (const panel of panelQueries()) {
    const query = panel.replaceAll('$cluster', clusterId).replaceAll('$__rate_interval', '1m');
    await prometheus.expect(`count(${query})`, () => 'data', ['data']);
  }
  t.pass('each panel has data');

  const oldLog = join(audit, 'old.log');
  writeFileSync(oldLog, Buffer.alloc(diskSpaceAt(audit).freeBytes - 2 * MIB));
  await expect('a filling audit volume', 'KeelsonAuditDiskFilling apiserver-1');
  rmSync(oldLog);

  renameSync(backups, `${backups}.aside`);
  writeFileSync(backups, 'a file in the way');
  await expect('backups fail', 'KeelsonBackupFailing', 'KeelsonBackupOld');
  rmSync(backups);
  renameSync(`${backups}.aside`, backups);

  const targets = join(paths.monitoring, 'targets.json');
  const whole = readFileSync(targets, 'utf8');
  writeFileSync(targets, JSON.stringify((JSON.parse(whole) as object[]).slice(1)));
  await expect('an old list of targets', 'KeelsonMemberNotScraped');
  rmSync(targets);
  await expect('no list of targets', 'KeelsonTargetsMissing');

  kill('replica-1');
  await expect('a lost member', 'KeelsonMemberDown replica-1');
  kill('replica-2');
  kill('apiserver-1');
  const down = [
    'KeelsonMemberDown replica-1',
    'KeelsonMemberDown replica-2',
    'KeelsonApiServerDown apiserver-1',
  ];
  await expect(
    'a lost quorum',
    ...down,
    'KeelsonNoQuorum',
    'KeelsonBackupOld',
    'KeelsonBackupFailing',
  );

  await cluster.stop();
  const state = join(paths.member('replica-1'), 'state');
  for (const file of readdirSync(state, { recursive: true, encoding: 'utf8' })) {
    if (/MANIFEST-\d+$/.test(file)) writeFileSync(join(state, file), 'corrupt'.repeat(10_000));
  }
  await cluster.up();
  const rebuilt = 'KeelsonMemberRebuilt replica-1';
  await expect('a corrupt member', rebuilt);

  const pki = pkiPaths(paths.pki);
  const request = {
    ...memberProfile(clusterId, members[2]!),
    validDays: 1,
    nowMs: Date.now() - 2 * DAY_MS,
  };
  const expired = await issueCertificate(readPair(pki.storeAuthority)!, request);
  writeFileSync(pki.member('replica-3').key, expired.key);
  writeFileSync(pki.member('replica-3').certificate, expired.certificate);
  kill('replica-3');
  await expect(
    'an expired certificate',
    rebuilt,
    'KeelsonCertificateExpiring replica-3',
    'KeelsonMemberCutOff replica-3',
  );
  await run('certs', 'renew');
  await expect('a renewal', rebuilt);
}

async function checkEtcd(t: Test, prometheus: Prometheus, workspace: Workspace, metrics: string) {
  const selector = 'keelson_cluster="prod"';
  const expect = (fault: string, ...alerts: string[]) =>
    prometheus.expectAlerts(selector, alerts).then(() => t.pass(fault));
  const here = (alert: string) => `${alert} ${metrics}`;
  const directory = join(workspace.directory, 'etcd');
  mkdirSync(directory);
  moveToSmallDisk(directory, DISK_BYTES);
  // A machine of 8 MiB leaves 2 MiB for the index.
  const preload = join(workspace.directory, 'small-machine.js');
  writeFileSync(preload, `require('node:os').totalmem = () => ${8 * MIB};`);
  const client = `http://${await reserveAddress()}`;
  const peer = `http://${await reserveAddress()}`;
  const member = workspace.run(process.execPath, [
    `--require=${preload}`,
    KEELSON,
    'etcd',
    `--data-dir=${join(directory, 'data')}`,
    `--quota-backend-bytes=${4 * MIB}`,
    `--listen-client-urls=${client}`,
    `--advertise-client-urls=${client}`,
    `--listen-peer-urls=${peer}`,
    `--initial-advertise-peer-urls=${peer}`,
    `--initial-cluster=default=${peer}`,
    `--listen-metrics-urls=http://${metrics}`,
  ]);
  t.teardown(() => member.kill().then(() => moveFromSmallDisk(directory)));
  const call = async (path: string, body: object) => {
    const response = await fetch(`${client}/v3/kv/${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
    });
    return (await response.json()) as Answer;
  };
  const put = (key: string, bytes: number) => ({
    key: btoa(key),
    value: randomBytes(bytes).toString('base64'),
  });
  const share = async (used: string, limit: string) => {
    const text = await (await fetch(`http://${metrics}/metrics`)).text();
    const read = (name: string) => Number(RegExp(`^${name} (.*)`, 'm').exec(text)![1]);
    return read(used) / read(limit);
  };
  const everything = { key: btoa('\0'), range_end: btoa('\0') };
  const clear = async () => {
    const compact = ({ header }: Answer) =>
      call('compaction', { revision: header?.revision, physical: true });
    await compact(await call('deleterange', everything));
    // A compaction keeps the deletions of its own revision.
    await compact(await call('put', put('small', 1)));
  };
  const off = 'KeelsonBackupsOff';
  await expect('no backups', off);

  for (
    let i = 0;
    (await share('keelson_store_index_bytes', 'keelson_store_index_budget_bytes')) <= 0.8;
    i++
  ) {
    const success = Array.from({ length: 128 }, (_, j) => ({ request_put: put(`${i}/${j}`, 0) }));
    await call('txn', { success });
  }
  await expect('many keys', off, here('KeelsonIndexFilling'));
  await clear();

  let count = 0;
  while (
    (await share('etcd_mvcc_db_total_size_in_bytes', 'etcd_server_quota_backend_bytes')) <= 0.8
  ) {
    await call('put', put(`large/${count++}`, 100_000));
  }
  await expect('much data', off, here('KeelsonStoreFilling'));
  while ((await call('put', put(`large/${count++}`, 100_000))).header !== undefined);
  const full = [here('KeelsonStoreFilling'), 'KeelsonStoreFull'];
  await expect('a full store', off, ...full);
  await member.kill('SIGTERM');
  await expect('these outlast the member', ...full, here('KeelsonMemberDown'), 'KeelsonNoQuorum');
  member.start();
  await expect('and its restart', off, ...full);
  await clear();
  await expect('until the data is deleted', off);

  const other = join(directory, 'other');
  // The member frees its old log meanwhile, so another program keeps taking what is over 9%.
  const filling = setInterval(() => {
    const spareBytes = diskSpaceAt(directory).freeBytes - Math.floor(0.09 * DISK_BYTES);
    if (spareBytes > 0) appendFileSync(other, Buffer.alloc(spareBytes));
  }, 500);
  await expect('a filling disk', off, here('KeelsonDiskFilling')).finally(() =>
    clearInterval(filling),
  );
  fill(directory);
  while ((await call('put', put('large/0', 100_000))).header !== undefined) await clear();
  await expect('a full disk', off, here('KeelsonDiskFilling'), here('KeelsonDiskFailing'));
  rmSync(other);
  empty(directory);
  await expect('an emptied disk', off);

  for (let i = 0; i < 10; i++) await call('put', put(`large/${i}`, 100_000));
  await member.kill('SIGTERM');
  member.start();
  await member.ready(() => call('put', put('small', 1)));
  for (const file of readdirSync(directory, { recursive: true, encoding: 'utf8' })) {
    if (!file.endsWith('.ldb')) continue;
    const bytes = readFileSync(join(directory, file));
    bytes[bytes.length >> 1]! ^= 0x10;
    writeFileSync(join(directory, file), bytes, { flag: 'r+' });
  }
  await call('range', everything);
  await expect('a damaged table', off, 'KeelsonCorrupt');
}
