import { once } from 'node:events';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import t from 'tap';
import { testCertificate } from '../../base/test-support/ca-hierarchy';
import { ControlClient } from './client';

t.test("a 404 names another server, unless it is a route's own", async (t) => {
  const { certificate: cert, key } = await testCertificate('CN=server', {});
  const status = (message: string) => JSON.stringify({ kind: 'Status', code: 404, message });
  const responses: Record<string, [type: string, body: string]> = {
    text: ['text/plain', '404 page not found\n'],
    status: ['application/json', status('404 page not found')],
    own: ['application/json', status('no such fault')],
  };
  const server = createServer({ cert, key }, (request, response) => {
    const [type, body] = responses[request.url?.split('/').at(-1) ?? ''] ?? [];
    response.writeHead(404, { 'content-type': type }).end(body);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const client = new ControlClient({ url, tls: { rejectUnauthorized: false } });
  t.teardown(() => {
    client.close();
    server.close();
  });

  await t.rejects(client.call('GET', 'text'), /it is not keelson$/, 'before Kubernetes 1.38');
  await t.rejects(client.call('GET', 'status'), /it is not keelson$/, 'from 1.38 on');
  await t.rejects(client.call('GET', 'own'), { status: 404, message: 'no such fault' });
});
