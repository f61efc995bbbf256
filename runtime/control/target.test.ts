/** Finding a server and its credentials. */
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
- { name: plugin, user: { exec: { command: login } } }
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
  t.throws(() => find({ context: 'cloud' }), /no client certificate or token/);
  t.throws(() => find({ dataDir: join(dataDir, 'none') }), /No cluster is running/);
  t.throws(() => find({ kubeconfig: join(dataDir, 'broken') }), /broken: line 2: [\w ]+$/);
  t.end();
});
