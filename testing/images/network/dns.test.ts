import { once } from 'node:events';
import { connect, createServer, type AddressInfo } from 'node:net';
import { buffer } from 'node:stream/consumers';
import t from 'tap';
import { serveTcp } from './dns';

t.test('the response to 10,000 compressed questions fits its length prefix', async (t) => {
  const query = Buffer.concat([
    Buffer.alloc(2 + 12),
    Buffer.of(60, ...Buffer.alloc(60, 'a'), 0, 0, 1, 0, 1),
    Buffer.alloc(6 * 9_999, Buffer.of(0xc0, 12, 0, 1, 0, 1)),
  ]);
  query.writeUInt16BE(query.length - 2, 0);
  query.writeUInt16BE(10_000, 2 + 4);
  const server = createServer((socket) => serveTcp(socket, () => undefined));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.teardown(() => server.close());
  const { port } = server.address() as AddressInfo;
  const response = await buffer(connect(port, '127.0.0.1').end(query));
  t.equal(response.length, 2 + response.readUInt16BE());
  t.equal(response.readUInt16BE(2 + 2) & 0xf, 1, 'a format error');
});
