/** A data directory remembers the flags of `up` and `serve`. */
import { mkdirSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';
import { Command } from 'commander';
import t, { type Test } from 'tap';
import { apiFileSummary } from '../../../supervisor/api-file-summary';
import { planBackups } from '../../../backup/schedule/backup-plan';
import { pathProblem } from '../../../base/arguments/paths';
import { flagName } from '../../../base/arguments/settings';
import type { ClusterOptions } from '../../../setup/settings/cluster-options';
import { checkProcessOptions } from '../../../supervisor/preparation';
import { SETTINGS_FILE } from '../../../setup/data-dir/settings-file';
import { registerServe } from '../../commands/serve/command';
import { registerUp } from '../../commands/up/command';
import { planSettings } from './plan-settings';
import { STORABLE } from './rules';

const FILES = {
  keys:
    '{apiVersion: apiserver.config.k8s.io/v1, kind: EncryptionConfiguration, resources: ' +
    '[{resources: [secrets], providers: [{identity: {}}]}]}',
  policy: '{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: None}]}',
  data: {},
};

function open(t: Test, name: keyof typeof STORABLE = 'up') {
  const root = t.testdir(FILES);
  const dataDir = join(root, 'data');
  const file = join(dataDir, SETTINGS_FILE);
  const plan = (...words: string[]) => {
    const program = new Command().exitOverride();
    (name === 'up' ? registerUp : registerServe)(program);
    const command = program.commands[0]!.action(() => undefined);
    command.parse([`--data-dir=${dataDir}`, ...words], { from: 'user' });
    const isGiven = (option: string) => command.getOptionValueSource(option) === 'cli';
    return planSettings(STORABLE[name], command.opts<ClusterOptions>(), isGiven);
  };
  const start = (...words: string[]) => {
    const planned = plan(...words);
    planned.remember((line) => t.fail(line));
    return planned;
  };
  const write = (flags: object): void => writeFileSync(file, JSON.stringify({ flags }));
  const encryption = `--encryption-provider-config=${join(root, 'keys')}`;
  const audit = [`--audit-log-path=${root}/audit.log`, `--audit-policy-file=${root}/policy`];
  return { root, dataDir, file, plan, start, write, encryption, audit };
}

t.test('a plain start has the options of the flags that earlier ones had', (t) => {
  const { dataDir, start, encryption, audit } = open(t);
  t.strictSame(start().summary, []);
  t.strictSame(readdirSync(dataDir), []);
  const words = (
    '--port=7000 --apiservers=2 --tls-san=a,b --quota-bytes=1GiB --undelete-retention=0 ' +
    '--auto-compaction-retention=30m --warning-apply-duration=1s --self-heal --controllers= ' +
    '--workloads --nodes=0 --feature-gates=A=true,B=false --anonymous-auth=false ' +
    '--log-level=debug --audit-log-maxsize=500 --audit-log-maxbackup=3'
  ).split(' ');
  const { options, summary } = start(...words, encryption, ...audit);
  planBackups(dataDir, { backupDir: 'backups' }).remember((line) => t.fail(line));
  start('--apiservers=0');
  t.strictSame(start().options, options);
  t.strictSame(start().summary, summary);
  t.strictSame(start().warnings, []);
  t.match(summary, [/keelson-settings.json: .*--apiservers=2.*--port=7000/]);
  t.match(apiFileSummary(options), [/keys. --no-encryption/, /log, rotated at 500 MB, keeping 3/]);
  start('--audit-log-path=-', '--tls-san=c');
  t.strictSame(start().options, { ...options, auditLogPath: '-', tlsSan: ['c'] });
  start(`--audit-log-path=${relative('.', resolve('log'))}`, '--port=6443');
  t.has(start().options, { auditLogPath: resolve('log'), port: 6443 });
  t.ok(planBackups(dataDir, {}).schedule);
  t.end();
});

t.test('a flag that widens access holds for one start, but the file can keep it', (t) => {
  const { dataDir, start, write } = open(t);
  const { options } = start();
  for (const word of (
    '--enable-faults --authorization-mode=AlwaysAllow --anonymous-auth=true --token-file=t ' +
    '--bind-address=0.0.0.0 --disable-admission-plugins=PodSecurity --allow-undecodable ' +
    '--skip-simulated-webhooks --apiservers=0 ' +
    '--enable-priority-and-fairness=false'
  ).split(' ')) {
    t.match(start(word).summary, [`For this start only: ${word.split('=')[0]}`]);
    t.strictSame(start().options, options, word);
  }
  write({ 'enable-faults': true, 'token-file': 't', 'anonymous-auth': false });
  t.has(start('--anonymous-auth=true').options, { anonymousAuth: true });
  const kept = { enableFaults: true, tokenFile: join(dataDir, 't'), anonymousAuth: false };
  t.strictSame(start().options, { ...options, ...kept });
  t.end();
});

t.test('each start warns of a protection that the file turns off', (t) => {
  const { start, write } = open(t);
  for (const [flag, off, on] of [
    ['authorization-mode', 'AlwaysAllow', 'RBAC'],
    ['enable-faults', true, false],
    ['disable-admission-plugins', ['PodSecurity'], []],
    ['skip-simulated-webhooks', true, false],
    ['allow-undecodable', true, false],
    ['enable-priority-and-fairness', false, true],
  ] as const) {
    write({ [flag]: on });
    t.strictSame(start().warnings, [], flag);
    write({ [flag]: off });
    const warning = `^--${flag}.* is in force from .*json, and widens access: .*--forget ${flag} `;
    t.match(start().warnings, [new RegExp(warning)]);
    t.strictSame(start('--apiservers=0').warnings, [], 'no API is served');
    t.strictSame(start(`--forget=${flag}`).warnings, []);
  }
  write({ 'disable-admission-plugins': 'PodSecurity' });
  start('--disable-admission-plugins=');
  t.strictSame(start().warnings, [], 'a flag that turns it on again is remembered');
  write({ 'authorization-mode': 'AlwaysAllow' });
  t.strictSame(start('--authorization-mode=RBAC').warnings, [], 'a flag overrides the file');
  t.end();
});

t.test('a plain restart keeps whatever may deny a user', (t) => {
  for (const command of ['up', 'serve'] as const) {
    const { start } = open(t, command);
    const { options } = start(
      '--authorization-mode=Webhook,RBAC',
      '--authorization-webhook-config-file=/etc/webhook',
      '--authorization-webhook-cache-authorized-ttl=0s',
      '--authentication-config=/etc/login',
      '--oidc-required-claim=team=a,b',
      '--oidc-required-claim=site=c',
      '--oidc-username-prefix=-',
      ...(command === 'serve' ? ['--api-listen=10.0.0.1:1', '--listen=[fd00::1]:2'] : []),
    );
    start('--authorization-mode=AlwaysAllow');
    t.strictSame(start().options, options);
  }
  t.end();
});

/**
 * Each setting with values that one start may have, by what a start without it would allow.
 * Settings that are forgotten must not matter afterwards, or have a default that allows less.
 */
const KEPT = {
  'lets in a user who was denied': [
    '--authorization-mode=Webhook,RBAC --anonymous-auth=false --authentication-config=/a',
    '--oidc-issuer-url=https://a --oidc-client-id=a --oidc-ca-file=/a --oidc-signing-algs=ES256',
    '--oidc-username-claim=a --oidc-username-prefix=a --oidc-groups-claim=a --oidc-groups-prefix=a',
    '--oidc-required-claim=a=b --authentication-token-webhook-config-file=/a',
    '--authentication-token-webhook-version=v1 --authentication-token-webhook-cache-ttl=0s',
    '--authorization-webhook-config-file=/a --authorization-webhook-version=v1',
    '--authorization-webhook-cache-authorized-ttl=0s',
    '--authorization-webhook-cache-unauthorized-ttl=1h',
  ],
  'opens a port on a more public address, which is the default or in the file': [
    '--listen=10.0.0.1:1 --api-listen=127.0.0.1:2 --bind-address=::1 --metrics-listen=localhost:3',
  ],
  'admits a write that was rejected': [
    '--enable-admission-plugins=A --admission-control-config-file=/a --feature-gates=A=false',
    '--service-address=a/b=c:1 --service-cluster-ip-range=10.0.0.0/24 --quota-bytes=1MiB',
    '--enable-priority-and-fairness=true --service-node-port-range=80-90',
  ],
  'stores in plain text, or without a record': [
    '--encryption-provider-config=/a --audit-log-path=/a --audit-policy-file=/a',
    '--log-level=debug --log-format=json',
    '--warning-apply-duration=1ms --warning-unary-request-duration=1ms',
  ],
  'deletes what was kept, or keeps what was deleted': [
    '--compaction-keep-revisions=9 --auto-compaction-mode=revision --auto-compaction-retention=0',
    '--undelete-retention=0 --retained-log-bytes=0 --controllers=-a',
    '--audit-log-maxsize=900 --audit-log-maxbackup=1',
  ],
  'takes away what clients rely on': [
    '--apiservers=1 --port=1 --tls-san=a --profile=fast --self-heal',
    '--watch-progress-notify-interval=1s --workloads --cert-manager',
    '--nodes=1 --node-cpu=1 --node-memory=1Gi --node-pods=1',
  ],
};
const FORGOTTEN = {
  'closes a port': [
    '--bind-address=0.0.0.0 --metrics-listen=0.0.0.0:1 --listen=0.0.0.0:2 --api-listen=[::]:3',
    '--bind-address=10.0.0.1 --metrics-listen=10.0.0.1:1',
  ],
  'shuts out a user': ['--token-file=/a --authorization-mode=AlwaysAllow --anonymous-auth=true'],
  'turns a protection on': [
    '--enable-faults --disable-admission-plugins=A --skip-simulated-webhooks --allow-undecodable',
    '--enable-priority-and-fairness=false',
  ],
  'nothing, since the data records it': ['--replicas=1 --kubernetes-version=1.33'],
  'ends a step of a migration, or is rejected by cluster.json': [
    '--apiservers=0 --storage=etcd --etcd-servers=https://a:1',
    '--etcd-cafile=/a --etcd-certfile=/a --etcd-keyfile=/a',
  ],
  'writes the kubeconfig to the private data directory': ['--kubeconfig=/a'],
};

t.test('a plain restart keeps a setting unless forgetting it allows nothing', (t) => {
  const wordsIn = (table: object) => Object.values(table).flat().join(' ').split(' ');
  for (const command of ['up', 'serve'] as const) {
    const { file, start } = open(t, command);
    const flags = Object.keys(STORABLE[command]).map((name) => `--${flagName(name)}`);
    const flagOf = (word: string) => word.split('=')[0]!;
    const [kept, forgotten] = [KEPT, FORGOTTEN].map((table) =>
      wordsIn(table).filter((word) => flags.includes(flagOf(word))),
    ) as [string[], string[]];
    const judged = new Set([...kept, ...forgotten].map(flagOf));
    t.strictSame([...new Set(flags).difference(judged)], [], 'a new setting needs a row');
    const plain = start().options;
    for (const word of forgotten) {
      start(word);
      t.strictSame(start().options, plain, word);
    }
    const { options } = start(...kept);
    const stored = (JSON.parse(readFileSync(file, 'utf8')) as { flags: object }).flags;
    t.same(
      Object.keys(stored)
        .map((flag) => `--${flag}`)
        .sort(),
      kept.map(flagOf).sort(),
    );
    t.strictSame(start().options, options);
    for (const word of forgotten) {
      start(word);
      t.strictSame(start().options, options, `${word} replaces nothing that is kept`);
    }
  }
  t.end();
});

t.test('serve remembers its own flags', (t) => {
  const { start } = open(t, 'serve');
  const { options } = start('--profile=fast', '--quota-bytes=1GiB');
  start('--api-listen=0.0.0.0:1', '--listen=0.0.0.0:2', '--metrics-listen=0.0.0.0:3');
  t.strictSame(start().options, options);
  t.end();
});

t.test('a setting is turned off by a flag, also for later starts', (t) => {
  const { start, encryption, audit } = open(t);
  const { options } = start();
  start(encryption, ...audit, '--port=1', '--self-heal');
  start('--no-encryption');
  t.match(apiFileSummary(start().options), ['Encryption at rest is off.', /^Audit log: to/]);
  start(encryption, '--no-audit-log');
  t.match(apiFileSummary(start().options), [/^Encryption at rest: /, 'The audit log is off.']);
  t.has(start('--forget=port,--self-heal,encryption-provider-config').options, { port: 6443 });
  t.strictSame(start().options, options);
  t.throws(() => start(encryption, '--no-encryption'), /--no-encryption cannot be combined/);
  t.throws(() => start(...audit, '--no-audit-log'), /--no-audit-log cannot be combined/);
  t.throws(() => start('--port=1', '--forget=port'), /--forget port cannot be combined/);
  t.throws(() => start('--forget=quota'), /no such setting. Did you mean quota-bytes/);
  t.throws(() => start('--forget=backup-dir'), /Pass --no-backups/);
  t.end();
});

t.test('a remembered file that is gone stops the start of an API server', (t) => {
  const { root, plan, start, encryption, audit } = open(t);
  start(encryption, ...audit);
  rmSync(join(root, 'keys'));
  rmSync(join(root, 'policy'));
  const check = (...words: string[]) => plan(...words).check(checkProcessOptions);
  t.throws(() => check(), /^(?!.*--forget).*ENOENT.*without its keys. Put a good copy there/);
  t.throws(() => check('--no-encryption'), /ENOENT.*json adds .*--audit-policy-file=/);
  t.doesNotThrow(() => check('--apiservers=0'));
  t.doesNotThrow(() => check('--no-encryption', '--no-audit-log'));
  writeFileSync(join(root, 'keys'), FILES.keys);
  t.throws(() => check(), /^(?!.*--encryption).*json adds .*--audit-policy-file=.*--forget NAME/);
  t.end();
});

t.test('an edited file has the values of the command line, or of JSON', (t) => {
  const { start, write } = open(t);
  write({
    port: '7000',
    'quota-bytes': '1GiB',
    'tls-san': 'a, b',
    'feature-gates': 'A=true',
    'auto-compaction-retention': 1,
    workloads: true,
    later: 1,
  });
  t.has(start('--nodes=1').options, {
    port: 7000,
    quotaBytes: 2 ** 30,
    tlsSan: ['a', 'b'],
    featureGates: { A: true },
    autoCompactionRetention: '1',
    workloads: true,
  });
  t.match(start().warnings, [/ignores: "later"/]);
  t.strictSame(start('--forget=later').warnings, []);
  t.end();
});

t.test('a mistake in the file stops the start', (t) => {
  const { file, start, write } = open(t);
  for (const [flags, reason] of [
    [{ 'encryption-provider-confg': '/keys' }, 'should be "encryption-provider-config"'],
    [{ '--port': 1 }, 'should be "port"'],
    [{ quotaBytes: 1 }, 'should be "quota-bytes"'],
    [{ 'encryption-provider-config': '' }, 'Must be a path'],
    [{ 'audit-log-path': 7 }, 'Must be a path'],
    [{ 'audit-log-maxsize': 0 }, '"audit-log-maxsize" is 0. Must be an integer from 1'],
    [{ 'self-heal': 'false' }, 'Must be true or false'],
    [{ 'log-level': 'loud' }, 'Allowed choices'],
    [{ 'tls-san': [1] }, 'array of strings'],
    [{ 'feature-gates': { A: 'yes' } }, 'NAME=true'],
    [{ 'audit-log-path': '~/audit.log' }, 'No shell has expanded ~'],
    [{ 'token-file': '$HOME/tokens' }, 'No shell has expanded .HOME'],
    [{ 'token-file': '${HOME}/tokens' }, 'No shell has expanded'],
    [{ 'token-file': '~alice/tokens' }, 'No shell has expanded ~alice'],
    [{ 'token-file': '%APPDATA%\\tokens' }, 'No shell has expanded %APPDATA%'],
    [{ 'audit-log-path': ' /var/log/audit' }, 'Must not start with a space'],
    [{ 'audit-log-path': 's3://bucket/log' }, 'Must be a local path'],
    [{ port: null }, 'Must be a single value'],
  ] as const) {
    write(flags);
    t.throws(() => start(), new RegExp(`keelson-settings.json is invalid.*${reason}`));
  }
  t.has(start('--port=1').options, { port: 1 }, 'a flag replaces a bad value');
  for (const [text, reason] of [
    ['{"flags": {}, "port": 1}', /"port" belongs inside "flags"/],
    [
      '{"flags": {}, "--backup-dir": "b"}',
      /"--backup-dir" belongs inside "flags", as "backup-dir"/,
    ],
    ['{"flags": {}, "quotaBytes": 1}', /"quotaBytes" belongs inside "flags", as "quota-bytes"/],
    ['{"flags": {"port": 1}, "flags": {}}', /"flags" occurs twice/],
    ['{"flags": {"port": 1, "port": 2}}', /"flags.port" occurs twice/],
  ] as const) {
    writeFileSync(file, text);
    t.throws(() => start(), reason);
  }
  writeFileSync(file, '{"flags": {}, "settings": {"port": 1}}');
  t.match(start().warnings, [/ignores: "settings"/]);
  rmSync(file);
  symlinkSync('unmounted', file);
  t.throws(() => start(), /a link to a file that is missing/);
  rmSync(file);
  write({ 'backup-dir': '~/backups' });
  t.throws(() => planBackups(dirname(file), {}), /"backup-dir" is "~.backups". No shell/);
  t.end();
});

t.test('a path may hold any character that no shell or URL explains', (t) => {
  const { dataDir, start, write } = open(t);
  for (const path of [
    './~/a',
    './$HOME',
    'a~/b$c',
    '~$draft',
    'a:b/c',
    '~a',
    ' a',
    '50%/a',
    '$',
    '/s3://a',
    '2:/a',
  ]) {
    write({ 'token-file': path });
    t.has(start().options, { tokenFile: resolve(dataDir, path) });
  }
  t.equal(pathProblem('C://data'), undefined, 'a drive of Windows');
  t.equal(pathProblem('~'), 'No shell has expanded ~. Write the whole path, or ./~ for that name.');
  t.end();
});

t.test('a failed start takes its changes back', (t) => {
  const { file, plan, start, encryption } = open(t);
  start(encryption, '--port=1');
  const before: unknown = JSON.parse(readFileSync(file, 'utf8'));
  plan('--no-encryption', '--port=2', '--self-heal').remember((line) => t.fail(line))();
  t.strictSame(JSON.parse(readFileSync(file, 'utf8')), before);
  t.end();
});

t.test('flags that cannot be stored are a warning', (t) => {
  const { file, plan, encryption } = open(t);
  const planned = plan(encryption);
  mkdirSync(file);
  const lines: string[] = [];
  planned.remember((line) => lines.push(line));
  t.match(lines, [/pass the flags again/]);
  t.end();
});
