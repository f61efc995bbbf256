import { spawnSync } from 'node:child_process';
import t from 'tap';
import { isLongRun } from '../../../base/test-support/run-size';
import { checkApiFiles } from '../../../runtime/apiserver/check-options';
import { honouredGates, standInOptionsOf } from './apiserver-options';
import { APISERVER_FLAGS } from './flags/apiserver-flags';
import { ETCD_FLAGS } from './flags/etcd-flags';
import { helpText, typeOfFlag } from '../../flags/go/flag-table';
import { GoFlags } from '../../flags/go/go-flags';
import { readFlags } from './stand-in';

const REQUIRED =
  '--etcd-servers 127.0.0.1:1 --service-account-issuer=a --service-account-key-file=k ' +
  '--service-account-signing-key-file=k --allow-privileged';

const parse = (line: string) => new GoFlags(APISERVER_FLAGS, line.split(' '));
const optionsOf = (line: string) => standInOptionsOf(parse(`${REQUIRED} ${line}`), () => undefined);

t.test('flags have the syntax and defaults of upstream', (t) => {
  const cases = {
    '': { listen: '0.0.0.0:6443', authorizationMode: 'AlwaysAllow', anonymousAuth: false },
    '--authorization-mode Node,RBAC': { authorizationMode: 'RBAC', anonymousAuth: true },
    '--authorization-mode=RBAC --anonymous-auth=F': { anonymousAuth: false },
    '--authorization-mode=Node,Webhook,RBAC': { authorizationMode: 'Webhook,RBAC' },
    '--oidc-required-claim=a=b,c --oidc-required-claim d=e': {
      oidcRequiredClaim: ['a=b,c', 'd=e'],
    },
    '--secure-port=1 -v2 --secure_port 2 --bind-address ::1': { listen: '[::1]:2' },
    '--service-account-issuer b,c': { serviceAccountIssuers: ['a', 'b,c'] },
    '--api-audiences=a,b --api-audiences c': { apiAudiences: ['a', 'b', 'c'] },
    '--request-timeout=1m1.5s': { limits: { requestTimeoutMs: 61_500 } },
    '--etcd-prefix=/a/': { etcdPrefix: '/a', etcdServers: ['http://127.0.0.1:1'] },
  };
  for (const [line, expected] of Object.entries(cases)) t.has(optionsOf(line), expected, line);
  t.equal(new GoFlags(ETCD_FLAGS, ['-data-dir', 'd', '-wal-dir', 'w']).text('data-dir'), 'd');
  t.notMatch(helpText(APISERVER_FLAGS), /--insecure-port/, 'controller-runtime would pass it');
  t.end();
});

t.test('flags that kube-apiserver 1.36 and etcd 3.6 added are known', (t) => {
  const flag = '--min-compatibility-version';
  t.same(parse(`${flag}=1.35`).unmet('ignored'), [flag]);
  const etcd = new GoFlags(ETCD_FLAGS, ['--memory-mlock', '--max-learners', '2']);
  t.same(etcd.unmet('ignored'), ['--max-learners', '--memory-mlock']);
  t.end();
});

t.test('the gates that keelson implements are honoured, and any other is only a warning', (t) => {
  const warnings: string[] = [];
  const flags = parse(
    '--feature-gates=kube:ComponentFlagz=T,AllBeta=true --feature-gates ImageVolume=false,x,' +
      'SidecarContainers=true,APIServerIdentity=true',
  );
  t.strictSame(
    honouredGates(flags, '1.36', (text) => warnings.push(text)),
    { ComponentFlagz: true, SidecarContainers: true },
  );
  t.same(warnings, [
    '--feature-gates without effect: AllBeta=true, ImageVolume=false, x, APIServerIdentity=true',
  ]);
  t.end();
});

t.test('invalid flags are errors', (t) => {
  const cases = {
    '--constructor': /^unknown flag: --constructor$/,
    '-cert-dir d': /unknown shorthand flag: 'c'/,
    '--watch-cache false': /does not take any arguments/,
    '--cert-dir': /flag needs an argument/,
    '--event-ttl=5': /invalid argument "5" for "--event-ttl" flag/,
    '--secure-port=0': /must be from 1 to 65535/,
    '--max-requests-inflight=-1': /must not be negative/,
    '--authorization-mode=Node': /not supported/,
    '--authorization-mode=Webhook,AlwaysAllow': /not supported/,
    '--service-account-signing-key-file=': /is required/,
  };
  for (const [line, error] of Object.entries(cases)) t.throws(() => optionsOf(line), error, line);
  t.throws(() => new GoFlags(ETCD_FLAGS, ['--x']), /flag provided but not defined: -x/);
  t.end();
});

t.test('a flag whose loss weakens security is an error, unless its value is met anyway', (t) => {
  for (const flag of ['--allow-privileged=0', '--tls-min-version=VersionTLS13']) {
    t.throws(() => readFlags(APISERVER_FLAGS, [flag], String), /weaken security/, flag);
  }
  t.throws(() => readFlags(ETCD_FLAGS, ['--client-cert-auth'], String), /--client-cert-auth/);
  t.same(parse('--tls-min-version=VersionTLS12 --authorization-config=').unmet('rejected'), []);
  t.same(parse('--profiling=false --event-ttl=1h').unmet('ignored'), ['--event-ttl']);
  t.end();
});

t.test('the admission configuration is passed on', (t) => {
  const flags = parse(`${REQUIRED} --admission-control-config-file=a.yaml`);
  t.same(flags.unmet('rejected'), []);
  t.has(standInOptionsOf(flags, String), { admissionControlConfigFile: 'a.yaml' });
  t.end();
});

t.test('the flags of bootstrap tokens and the Node authorizer say that they are absent', (t) => {
  const written = t.capture(process.stderr, 'write', () => true);
  readFlags(APISERVER_FLAGS, ['--enable-bootstrap-token-auth'], String);
  t.match(written.args(), [[/--enable-bootstrap-token-auth \(keelson has no bootstrap tokens/]]);
  const warnings: string[] = [];
  const flags = parse(`${REQUIRED} --authorization-mode=Node,RBAC`);
  standInOptionsOf(flags, (text) => warnings.push(text));
  t.match(warnings, [/keelson has no Node authorizer/]);
  t.end();
});

t.test('an unusable login flag is an error that names it', (t) => {
  const oidc = '--oidc-issuer-url=https://id.test --oidc-client-id=a';
  const check = (line: string) => () => checkApiFiles(optionsOf(line));
  t.throws(check(`${oidc} --oidc-ca-file=absent`), /absent.*ENOENT/);
  t.throws(check('--authentication-token-webhook-config-file=absent'), /absent.*ENOENT/);
  const odd =
    '--oidc-issuer-url=https://[::1]:8443/realms/a%20b/ --oidc-client-id=urn:a:b ' +
    '--oidc-username-prefix=- --oidc-groups-prefix=system: --oidc-groups-claim=https://id.test/g ' +
    '--oidc-required-claim=a=b,c --oidc-signing-algs=RS256,ES512,PS384';
  t.doesNotThrow(check(odd), 'an odd one that is usable passes');
  t.end();
});

t.test('every honoured flag of kube-apiserver changes the options', (t) => {
  const values = {
    bool: 'false',
    int: '7',
    duration: '7s',
    string: '127.0.0.7',
    strings: 'AlwaysAllow',
  };
  const base = '--authorization-mode=RBAC';
  for (const [name, type] of Object.entries(APISERVER_FLAGS.honoured)) {
    if (['help', 'version', 'v', 'logging-format', 'feature-gates'].includes(name)) continue;
    t.notSame(optionsOf(`${base} --${name}=${values[type]}`), optionsOf(base), name);
  }
  t.end();
});

for (const table of [APISERVER_FLAGS, ETCD_FLAGS]) {
  const help = isLongRun ? spawnSync(table.program, ['--help'], { encoding: 'utf8' }) : undefined;
  const skip = help?.status !== 0 && 'needs a long run and the real program';
  t.test(`every flag of the real ${table.program} is classified`, { skip }, (t) => {
    const names = help?.output.join('').match(/(?<=^ {2,6}--)[\w-]+/gm) ?? [];
    t.ok(names.length > 50);
    t.same(
      names.filter((name) => typeOfFlag(table, name) === undefined),
      [],
    );
    t.end();
  });
}
