/** The close of a server that gets its sockets from another port. */
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import t from 'tap';
import { closerOf } from './http-listener';

t.test('a close waits for an adopted socket, whose client still gets its bytes', async (t) => {
  const http = createHttpServer();
  const close = closerOf(http);
  const port = createServer((socket) => http.emit('connection', socket)).listen(0, '127.0.0.1');
  t.teardown(() => void port.close());
  await once(port, 'listening');
  const client = connect((port.address() as AddressInfo).port, '127.0.0.1');
  client.write('GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: test\r\n\r\n');
  const [, socket] = (await once(http, 'upgrade')) as [unknown, Socket];
  socket.resume().end('goodbye');
  const received = client.toArray();
  await close();
  t.ok(socket.closed);
  t.equal(Buffer.concat(await received).toString(), 'goodbye');
});
