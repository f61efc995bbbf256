/** A data directory remembers the flags of encryption and audit. */
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join, relative } from 'node:path';
import t, { type Test } from 'tap';
import { SETTINGS_FILE } from '../data-dir/settings-file';
import { planApiFiles } from './api-file-plan';
import { planBackups } from './backups/backup-plan';
import { LOCAL_DEFAULTS, type ClusterOptions } from './options';
import { prepareCluster } from './start-cluster';

const FILES = {
  keys:
    '{apiVersion: apiserver.config.k8s.io/v1, kind: EncryptionConfiguration, resources: ' +
    '[{resources: [secrets], providers: [{identity: {}}]}]}',
  policy: '{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: None}]}',
  data: {},
};

function open(t: Test) {
  const root = t.testdir(FILES);
  const dataDir = join(root, 'data');
  const encryption = { encryptionProviderConfig: join(root, 'keys') };
  const audit = {
    auditLogPath: join(root, 'audit.log'),
    auditPolicyFile: join(root, 'policy'),
    auditLogMaxsize: 500,
    auditLogMaxbackup: 3,
  };
  const start = (flags: Partial<ClusterOptions> = {}) => {
    const plan = planApiFiles(dataDir, { ...LOCAL_DEFAULTS, ...flags });
    plan.remember((line) => t.fail(line));
    return plan;
  };
  return { dataDir, encryption, audit, all: { ...encryption, ...audit }, start };
}

t.test('an omitted flag changes nothing, and a given one only itself', (t) => {
  const { dataDir, all, start } = open(t);
  t.strictSame(start().summary, ['Encryption at rest is off.', 'The audit log is off.']);
  t.strictSame(readdirSync(dataDir), []);
  start({ ...all, encryptionProviderConfig: relative('.', all.encryptionProviderConfig) });
  planBackups(dataDir, { backupDir: 'backups' }).remember((line) => t.fail(line));
  start({ apiservers: 0 });
  t.strictSame(start().options, all);
  t.match(start().summary, [/keys. --no-encryption/, /audit.log, rotated at 500 MB, keeping 3/]);
  start({ auditLogPath: '-', auditLogMaxbackup: 0 });
  t.strictSame(start().options, { ...all, auditLogPath: '-', auditLogMaxbackup: 0 });
  t.ok(planBackups(dataDir, {}).schedule);
  t.end();
});

t.test('each is turned off by its own flag, also for later starts', (t) => {
  const { all, audit, encryption, start } = open(t);
  start(all);
  start({ encryption: false });
  t.strictSame(start().options, audit);
  start({ ...encryption, auditLog: false });
  t.strictSame(start().options, encryption);
  t.throws(() => start({ ...all, encryption: false }), /--no-encryption cannot be combined/);
  t.throws(() => start({ ...all, auditLog: false }), /--no-audit-log cannot be combined/);
  t.end();
});

t.test('a remembered file that is gone stops the start of an API server', (t) => {
  const { all, start } = open(t);
  start(all);
  rmSync(all.encryptionProviderConfig);
  rmSync(all.auditPolicyFile);
  t.throws(() => start(), /ENOENT.*earlier start.*--no-encryption/);
  t.throws(() => start({ encryption: false }), /ENOENT.*earlier start.*--no-audit-log/);
  t.strictSame(start({ apiservers: 0 }).options, all);
  t.strictSame(start({ encryption: false, auditLog: false }).options, {});
  t.end();
});

t.test('a mistake in the settings stops the start', (t) => {
  const { dataDir, start } = open(t);
  for (const flags of [
    { 'encryption-provider-confg': '/keys' },
    { 'encryption-provider-config': '' },
    { 'audit-log-path': 7 },
    { 'audit-log-maxsize': 0 },
  ]) {
    writeFileSync(join(dataDir, SETTINGS_FILE), JSON.stringify({ flags }));
    t.throws(() => start(), /keelson-settings.json is invalid/);
  }
  t.end();
});

t.test('flags that cannot be stored are a warning', (t) => {
  const { dataDir, all } = open(t);
  const plan = planApiFiles(dataDir, { ...all, apiservers: 1 });
  mkdirSync(join(dataDir, SETTINGS_FILE));
  const lines: string[] = [];
  plan.remember((line) => lines.push(line));
  t.match(lines, [/pass them again/]);
  t.end();
});

t.test('a cluster gives its API server the flags of an earlier start', async (t) => {
  const { dataDir, all } = open(t);
  const options = { ...LOCAL_DEFAULTS, dataDir, replicas: 1 };
  await (await prepareCluster({ ...options, ...all })).close();
  const launched = Promise.withResolvers<readonly string[]>();
  const cluster = await prepareCluster(options, {
    start: (spec, events) => {
      if (spec.role === 'apiserver') launched.resolve(spec.args());
      const stop = (): void => events.onEnd({ how: 'exit code 0', lastMessage: undefined });
      return { pid: process.pid, stop } as never;
    },
  });
  const starting = cluster.start();
  const args = await launched.promise;
  await Promise.all([cluster.close(), starting]);
  t.ok(args.includes(`--encryption-provider-config=${all.encryptionProviderConfig}`));
  t.ok(args.includes(`--audit-log-path=${all.auditLogPath}`));
});
