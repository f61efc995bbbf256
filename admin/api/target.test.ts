/** Finding a server and its credentials. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { findControlTarget } from './target';

const kubeconfig = `
current-context: keelson
clusters:
- { name: keelson, cluster: { server: "https://127.0.0.1:1", certificate-authority: ca.crt } }
- { name: one, cluster: { server: "https://127.0.0.1:2", certificate-authority-data: Q0E= } }
contexts:
- { name: keelson, context: { cluster: keelson, user: admin } }
- { name: keelson-apiserver-1, context: { cluster: one, user: admin } }
- { name: cloud, context: { cluster: one, user: plugin } }
users:
- { name: admin, user: { token: secret } }
- { name: plugin, user: {} }
`;

t.test('a target comes from a data directory, a kubeconfig and a context', (t) => {
  const dataDir = t.testdir({ kubeconfig, 'ca.crt': 'from file', broken: 'a:\n\tkey: private' });
  const find = (options = {}) => findControlTarget({ dataDir, ...options });
  t.match(find(), {
    url: ':1',
    token: 'secret',
    tls: { ca: 'from file', rejectUnauthorized: true },
  });
  t.same(find().backendContexts, ['keelson-apiserver-1']);
  t.match(find().unreachableHint, /set --context to one of: keelson-apiserver-1\.$/);
  const { url, tls, backendContexts } = find({ context: 'keelson-apiserver-1' });
  t.same([url, tls.ca, backendContexts], ['https://127.0.0.1:2', 'CA', []]);
  t.throws(() => find({ context: 'other' }), /has no context "other"/);
  t.throws(() => find({ context: 'cloud' }), /no client certificate, token or exec plugin/);
  t.throws(() => find({ dataDir: join(dataDir, 'none') }), /No cluster is running/);
  t.throws(() => find({ kubeconfig: join(dataDir, 'broken') }), /broken: line 2: [\w ]+$/);
  t.end();
});

t.test('the peers of a target are the contexts with its user, CA and path', (t) => {
  const sameCa = kubeconfig.replace(
    'certificate-authority: ca.crt',
    'certificate-authority-data: Q0E=',
  );
  const otherUser = sameCa.replace('cluster: one, user: admin', 'cluster: one, user: plugin');
  const withPaths = (own: string, other: string): string =>
    sameCa.replace(':1"', `:1${own}"`).replace(':2"', `:2${other}"`);
  const paths = { samePath: withPaths('/a', '/a/'), otherPath: withPaths('/a', '/b') };
  const dataDir = t.testdir({ kubeconfig, sameCa, otherUser, ...paths, 'ca.crt': 'from file' });
  const peers = (file: string) =>
    findControlTarget({ dataDir, kubeconfig: join(dataDir, file) }).peerUrls;
  t.same(peers('sameCa'), ['https://127.0.0.1:1', 'https://127.0.0.1:2']);
  t.same(peers('samePath'), ['https://127.0.0.1:1/a', 'https://127.0.0.1:2/a/']);
  t.same([peers('kubeconfig'), peers('otherUser'), peers('otherPath')], [[], [], []]);
  t.end();
});

t.test('the servers to choose from are the machines with the same user and CA', (t) => {
  const find = finder(t.testdir());
  const choices = (current: string, names: readonly string[]) => {
    const clusters = names.map((name, index) => ({
      name,
      cluster: {
        server: `https://127.0.0.1:${index + 1}`,
        'certificate-authority-data': btoa(name.endsWith('other-ca') ? 'other' : 'CA'),
      },
    }));
    const contexts = names.map((name) => ({
      name,
      context: { cluster: name, user: name.endsWith('other-user') ? 'other' : 'u' },
    }));
    const users = [{ name: 'u', user: { token: 'a' } }];
    const target = find(JSON.stringify({ 'current-context': current, clusters, contexts, users }));
    return [target.serverContexts, target.backendContexts];
  };
  const machines = ['keelson@a', 'keelson@b'];
  const all = ['keelson', ...machines, 'keelson@other-ca', 'keelson@other-user'];
  t.same(choices('keelson', all), [machines, machines]);
  t.same(choices('keelson@b', all), [machines.toReversed(), []]);
  t.same(choices('keelson@a', ['keelson@a']), [[], []]);
  const ofUser = ['al@example.com@a', 'al@example.com@b'];
  t.same(choices('al@example.com@a', ofUser), [ofUser, []]);
  t.end();
});

const withUser = (user: string, cluster = '') => `current-context: c
contexts: [{ name: c, context: { cluster: c, user: u } }]
clusters:
- { name: c, cluster: { server: "https://127.0.0.1:1", ${cluster} } }
users:
- name: u
  user: { ${user} }
`;

function finder(directory: string) {
  return (text: string) => {
    writeFileSync(join(directory, 'kubeconfig'), text);
    return findControlTarget({ dataDir: directory });
  };
}

t.test('a kubeconfig is read as client-go reads it', (t) => {
  const find = finder(t.testdir({ token: 'from-file\n' }));
  const plain = withUser('token: a');
  for (const text of [
    `${plain}---\n`,
    `current-context: other\n${plain}`,
    plain.replaceAll('\n', '\r'),
    withUser('token: a, tokenFile: absent, password: "", as: null'),
  ]) {
    t.equal(find(text).token, 'a');
  }
  t.equal(find(withUser('token: a, tokenFile: token')).token, 'from-file');
  t.equal(
    find(withUser('token: a', 'insecure-skip-tls-verify: yes')).tls.rejectUnauthorized,
    false,
  );
  const { tls } = find(withUser('token: a', 'tls-server-name: 10.0.0.1'));
  const shown = { subject: {}, subjectaltname: 'IP Address:10.0.0.1' } as never;
  t.equal(tls.servername, '', 'TLS cannot send an address as the name');
  t.equal(tls.checkServerIdentity!('127.0.0.1', shown), undefined);
  const as = 'as: alice, as-uid: "1", as-groups: [a, b], as-user-extra: { x.io/scope: [c] }';
  t.strictSame(find(withUser(`token: a, ${as}`)).headers, {
    'impersonate-user': ['alice'],
    'impersonate-uid': ['1'],
    'impersonate-group': ['a', 'b'],
    'impersonate-extra-x.io%2Fscope': ['c'],
  });
  t.end();
});

t.test('an unused field beside a certificate or a token is ignored', (t) => {
  const find = finder(t.testdir());
  for (const user of ['token: a', 'client-certificate-data: Q0E=, client-key-data: Q0E=']) {
    const plain = find(withUser(user));
    for (const unused of ['username: b, password: c', 'auth-provider: { name: oidc }']) {
      t.strictSame(find(withUser(`${user}, ${unused}`)), plain);
    }
    const { unreachableHint, ...direct } = find(withUser(user, 'proxy-url: "http://a.test"'));
    t.strictSame({ ...direct, unreachableHint: undefined }, plain);
    t.match(unreachableHint, /ignores the kubeconfig's proxy-url/);
  }
  t.end();
});

t.test('a field that cannot be honoured is rejected by name', (t) => {
  const find = finder(t.testdir());
  const cases: [string, RegExp][] = [
    ['token: a, as: no', /users\[0\]\.user\.as must be a string/],
    ['token: a, as-groups: [g]', /as is required with/],
    ['token: a, as: b, as-groups: g', /as-groups must be a list/],
    ['username: b, exec: { command: login }', /username is not supported/],
    ['auth-provider: { name: oidc }', /auth-provider is not supported/],
    ['client-certificate-data: DATA+OMITTED', /client-certificate-data is redacted.*--raw/],
    ['client-certificate-data: Q0E=', /client-key or client-key-data is required/],
  ];
  for (const [user, message] of cases) t.throws(() => find(withUser(user)), message);
  const unverified = 'proxy-url: "http://a.test", insecure-skip-tls-verify: true';
  t.throws(() => find(withUser('token: a', unverified)), /proxy-url is not supported with/);
  t.throws(() => find(`${withUser('token: a')}- name: u\n`), /more than one user "u"/);
  t.end();
});

t.test('an exec plugin provides the credentials', (t) => {
  const directory = t.testdir();
  const apiVersion = 'client.authentication.k8s.io/v1';
  const script = `#!${process.execPath}
    const info = JSON.parse(process.env.KUBERNETES_EXEC_INFO);
    if (process.argv[2] === 'fail') process.exit(3);
    const token = [process.argv[2], process.env.WHO, info.spec.cluster.server, process.pid].join();
    console.log(JSON.stringify({ ...info, status: process.argv[2] === 'empty' ? {} : { token } }));`;
  writeFileSync(join(directory, 'login'), script, { mode: 0o755 });
  const find = (fields: object, user = '') => {
    const exec = {
      apiVersion,
      command: './login',
      interactiveMode: 'Never',
      provideClusterInfo: true,
      env: [{ name: 'WHO', value: 'alice' }],
      ...fields,
    };
    return finder(directory)(withUser(`exec: ${JSON.stringify(exec)}, ${user}`));
  };
  const { token } = find({ args: ['ok'] });
  t.match(token, /^ok,alice,https:\/\/127.0.0.1:1,/);
  t.equal(find({ args: ['ok'] }).token, token, 'it does not run again at once');
  t.equal(find({ args: ['fail'] }, 'token: own').token, 'own');
  t.throws(() => find({ args: ['fail'] }), /login failed: it exited with 3/);
  t.throws(() => find({ args: ['empty'] }), /returned no token/);
  t.throws(() => find({ command: './absent', installHint: 'Get it.' }), /not installed\. Get it\./);
  const env = [{ name: 'PATH', value: directory }];
  const byName = { command: 'env', args: ['login', 'ok'], env };
  t.match(find(byName).token, /^ok,/, "it is found in the caller's PATH, and gets its own");
  t.throws(() => find({ interactiveMode: null }), /interactiveMode must be/);
  t.end();
});
