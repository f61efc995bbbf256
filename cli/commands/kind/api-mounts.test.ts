/** The API server of a kind cluster stays within the mounts, whatever a Pod leaves there. */
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { RealClock } from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import { openAuditLog } from '../../../runtime/apiserver/audit-log';
import { loadWebhookTarget } from '../../../setup/kubeconfig/webhook-kubeconfig';
import { locateFiles } from '../../../testing/kind/api-files';
import { readWithoutLinks } from '../../../testing/kind/without-links';
import { withFlags } from './test-support';

const PKI = '/etc/kubernetes/pki';
const POLICY = '{apiVersion: audit.k8s.io/v1, kind: Policy, rules: [{level: Metadata}]}';

const hookOf = (tokenFile: string) => `{current-context: c,
  contexts: [{name: c, context: {cluster: c, user: u}}],
  clusters: [{name: c, cluster: {server: "https://127.0.0.1"}}],
  users: [{name: u, user: {tokenFile: ${tokenFile}}}]}`;

/** The API server sees the folder `mount` as `/in`. The folder `home` is not mounted. */
function setUp(t: Test) {
  const folder = realpathSync(
    t.testdir({
      mount: { hook: hookOf('token'), token: 'given', policy: POLICY, sub: {} },
      home: { token: 'private', hook: hookOf('token'), deep: { token: 'private' } },
    }),
  );
  const at = (path: string) => join(folder, path);
  const own = { authority: at('ca.crt'), auditLog: at('own.log'), apiFiles: at('copies') };
  const mounts = [{ hostPath: at('mount'), containerPath: '/node' }];
  return {
    at,
    own,
    locate: (flags: object, hostPath = '/node') =>
      locateFiles(withFlags(flags, [{ hostPath, mountPath: '/in' }], mounts), own),
    link: (path: string, target: string) => {
      rmSync(at(path), { force: true, recursive: true });
      symlinkSync(target, at(path));
    },
  };
}

t.test('a link is followed as in the container', (t) => {
  const { at, link, locate } = setUp(t);
  const read = (path: string, volume?: string) =>
    readFileSync(locate({ 'token-auth-file': path }, volume).tokenFile ?? '', 'utf8');
  for (const target of ['token', '/in/token', 'sub/../token']) {
    link('mount/link', target);
    t.equal(read('/in/link'), 'given', target);
  }
  for (const target of [at('home/token'), '../home/token']) {
    link('mount/link', target);
    t.throws(() => read('/in/link'), /which is a link to .*home\/token: add it/);
  }
  t.throws(() => read('/in/sub'), /not a regular file/);
  link('mount/sub', at('home'));
  t.throws(() => read('/in/sub/token'), /which is a link/);
  t.throws(() => read('/in/token', '/node/sub/deep'), /to the extraMounts/);
  if (process.platform === 'linux')
    t.throws(() => readWithoutLinks(at('mount/sub/token')), /through a symbolic link/);
  link('mount/sub', '/node');
  t.equal(read('/in/token', '/node/sub'), 'given', 'the path of a volume is one of the Node');
  t.end();
});

t.test("a webhook's files do not change while the cluster runs", (t) => {
  const { at, link, locate } = setUp(t);
  const start = () => {
    const options = locate({ 'authentication-token-webhook-config-file': '/in/hook' });
    const file = options.authenticationTokenWebhookConfigFile ?? '';
    return () => loadWebhookTarget({ ...options, file }).headers?.['authorization'];
  };
  const read = start();
  t.equal(read(), 'Bearer given');
  link('mount/token', at('home/token'));
  t.equal(read(), 'Bearer given');
  writeFileSync(at('mount/other'), 'other');
  writeFileSync(at('mount/hook'), hookOf('other'));
  t.equal(read(), 'Bearer given');
  writeFileSync(at('mount/hook'), hookOf('token'));
  t.throws(start(), /the file \/in\/token, which is a link/, 'the next cluster');
  link('mount/hook', at('home/hook'));
  t.throws(start, /\/in\/hook, which is a link/);
  t.end();
});

t.test('no link leads the audit log out of the mounts', async (t) => {
  const { at, own, link, locate } = setUp(t);
  const context = { clock: new RealClock(), logger: nullLogger };
  const open = (path: string) => {
    const options = locate({ 'audit-policy-file': '/in/policy', 'audit-log-path': path });
    const log = openAuditLog(options, context);
    t.teardown(() => log?.close());
    return async (line: string) => {
      log?.write(line);
      await log?.written();
    };
  };
  link('mount/left.log', at('home/token'));
  await open('/in/left.log')('left');
  t.match(readFileSync(own.auditLog, 'utf8'), 'left');

  const write = open('/in/logs/token');
  await write('first');
  renameSync(at('mount/logs/token'), at('mount/old'));
  link('mount/logs/token', at('home/token'));
  await write('second');
  t.match(readFileSync(at('mount/old'), 'utf8'), /first\s+second/);
  if (process.platform === 'linux') {
    renameSync(at('mount/logs'), at('mount/moved'));
    rmSync(at('mount/moved/token'));
    link('mount/logs', at('home'));
    await write('third');
    t.match(readFileSync(at('mount/moved/token'), 'utf8'), 'third');
  }
  t.equal(readFileSync(at('home/token'), 'utf8'), 'private');
  t.strictSame(readdirSync(at('home')).sort(), ['deep', 'hook', 'token']);
});

t.test("a mounted CA of kubeadm's is an error, and its other files are not", (t) => {
  const { at, own } = setUp(t);
  const planOf = (path: string, containerPath: string, volumes: object[] = []) =>
    withFlags({}, volumes, [{ hostPath: at(path), containerPath }]);
  for (const name of ['ca.crt', 'ca.key', 'front-proxy-ca.crt', 'front-proxy-ca.key']) {
    const message = new RegExp(`cannot use the mounted ${PKI}/${name}`);
    t.throws(() => locateFiles(planOf('mount/token', `${PKI}/${name}`), own), { message });
  }
  const volume = { hostPath: '/node/token', mountPath: `${PKI}/ca.crt` };
  t.throws(() => locateFiles(planOf('mount', '/node', [volume]), own), /mounted .*ca.crt/);
  t.doesNotThrow(() => locateFiles(planOf('mount/token', `${PKI}/oidc-ca.crt`), own));

  mkdirSync(at('pki'));
  writeFileSync(at('pki/sa.key'), 'a key');
  for (const plan of [planOf('pki', PKI), planOf('pki/sa.key', `${PKI}/sa.key`)]) {
    t.strictSame(plan.warnings, []);
    t.equal(locateFiles(plan, own).serviceAccounts.signingKey, 'a key');
  }
  t.match(planOf('pki', '/etc/containerd').warnings, [/only hostPath volumes see/]);
  writeFileSync(at('pki/ca.crt'), '');
  t.throws(() => locateFiles(planOf('pki', PKI), own), /mounted .*ca.crt/);
  t.end();
});
