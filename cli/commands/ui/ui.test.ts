/** From the kubeconfig of `keelson init` to the page's routes, with stand-ins for API servers. */
import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import { dataPaths, requireClusterFile } from '../../../setup/data-dir/data-directory';
import { bundleDirectory, writeAddresses } from '../../../setup/machines/admin-directory';
import { initCluster } from '../../../setup/machines/init';
import { pkiPaths, readPem } from '../../../setup/pki/pki';
import { Upstream } from '../../../ui/server/upstream';
import { findTargets } from './ui';

/** Knows the author of one of two revisions. Resolves with its port. */
async function startApiServer(t: Test, dataDir: string, name: string, revision: number) {
  const { certificate, key } = pkiPaths(dataPaths(bundleDirectory(dataDir, name)).pki).apiServer;
  const bodies: Record<string, object> = {
    history: { items: [{ revision: 1 }, { revision: 2 }] },
    authors: { cluster: 'ours', items: [{ revision, author: { user: `user of ${name}` } }] },
    requests: { log: name },
  };
  const tls = { cert: readPem(certificate), key: readPem(key) };
  const server = createServer(tls, ({ url = '' }, response) => {
    const [, route = ''] = /^\/keelson\/v1\/(\w+)/.exec(url) ?? [];
    response.setHeader('content-type', 'application/json').end(JSON.stringify(bodies[route]));
  });
  t.teardown(() => server.close().closeAllConnections());
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

t.test('the page offers each machine, and joins their authors', async (t) => {
  const dataDir = join(t.testdir(), 'admin');
  const addresses = [
    { name: 'a', address: '127.0.0.1:2379' },
    { name: 'b', address: '127.0.0.1:2389' },
  ];
  await initCluster({ dataDir, members: addresses });
  const cluster = requireClusterFile(dataPaths(dataDir));
  const members = await Array.fromAsync(cluster.members, async (member, index) => ({
    ...member,
    apiPort: await startApiServer(t, dataDir, member.name, index + 1),
  }));
  writeAddresses(dataPaths(dataDir), { ...cluster, members });

  const upstream = new Upstream(() => findTargets({ dataDir, context: 'keelson@b' }));
  t.teardown(() => upstream.close());
  const { signal } = new AbortController();
  const get = async (route: string, query = '') =>
    json((await upstream.open(route, new URLSearchParams(query), signal)).body);
  t.same(upstream.session().servers, ['keelson@b', 'keelson@a']);
  t.same(await get('requests'), { log: 'b' });
  t.same(await get('requests', 'server=keelson@a'), { log: 'a' });
  t.same(await get('history'), {
    items: [
      { revision: 1, author: { user: 'user of a' } },
      { revision: 2, author: { user: 'user of b' } },
    ],
  });
});
