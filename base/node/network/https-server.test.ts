import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { connect } from 'node:tls';
import t from 'tap';
import { createAuthority } from '../certificates/certificates';
import { createTlsServer } from './https-server';

t.test('a body may arrive before the previous response is flushed', async (t) => {
  const validity = { nowMs: Date.now(), validDays: 1 };
  const { certificate, key } = await createAuthority({ commonName: 'server', ...validity });
  const server = createTlsServer(
    { identity: { certificate, key } },
    (request, response) => {
      if (request.method === 'GET') response.end('x'.repeat(16e6));
      else void text(request).then((body) => response.end(`got ${body.length}`));
    },
    {},
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => server.close());
  const { port } = server.address() as AddressInfo;
  const socket = connect({ host: '127.0.0.1', port, rejectUnauthorized: false });
  const head = 'POST / HTTP/1.1\r\nHost: a\r\nConnection: close\r\nContent-Length: 200000\r\n\r\n';
  const received = text(socket);
  socket.once('data', () => socket.write(head + 'y'.repeat(200_000)));
  socket.write('GET / HTTP/1.1\r\nHost: a\r\n\r\n');
  t.equal((await received).slice(-10), 'got 200000');
});
