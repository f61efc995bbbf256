/** Clients that open more connections than the members have descriptors. */
import { randomBytes } from 'node:crypto';
import { connect, type Socket } from 'node:net';
import t from 'tap';
import { parseAddress, type HostPort } from '../../../base/node';
import { page, startLimited, type LimitedMember } from './limited-cluster';

const OPEN_FILES = 256;
const WATCH = '{"create_request":{"key":"eA=="}}';
const REQUEST = `POST /v3/watch HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${WATCH.length}\r\n\r\n${WATCH}`;

/** Opens watches one by one until the limit would be passed. Resolves with their statuses. */
async function crowd({ address }: LimitedMember, sockets: Socket[]): Promise<readonly string[]> {
  const statuses: string[] = [];
  for (let i = 0; i < OPEN_FILES; i++) {
    const socket = connect(parseAddress(address) as HostPort);
    sockets.push(socket);
    const first = await new Promise((resolve) =>
      socket.on('data', resolve).on('error', resolve).write(REQUEST),
    );
    statuses.push(String(first).split(' ')[1] ?? '');
  }
  return statuses;
}

t.test('crowded members write, flush, take a peer back and report their health', async (t) => {
  const members = await startLimited(t, { count: 3, openFiles: OPEN_FILES });
  const [first, , last] = members as [LimitedMember, LimitedMember, LimitedMember];
  const sockets: Socket[] = [];
  const disperse = (): void => sockets.forEach((socket) => socket.destroy());
  t.teardown(disperse);
  await last.program.kill('SIGTERM');
  for (const member of members.slice(0, 2)) {
    const statuses = await crowd(member, sockets);
    t.same([...new Set(statuses)], ['200', '503']);
    t.ok(statuses.indexOf('503') > OPEN_FILES / 2, `${statuses.indexOf('503')} clients are served`);
    for (let i = 0; i < OPEN_FILES; i++) {
      sockets.push(connect(parseAddress(member.address) as HostPort).on('error', () => undefined));
    }
  }
  // Two WAL segments and a flush.
  const value = randomBytes(1_000_000);
  for (let i = 0; i < 20; i++) await first.program.ready(() => first.client.put(`key ${i}`, value));
  last.program.start();
  await last.program.ready(() => last.client.put('back', '1'));
  t.equal((await last.client.get('key 19')).keyValue?.value.equals(value), true);

  await crowd(first, sockets);
  t.equal((await page(first, '/livez')).status, 200);
  t.match((await page(first, '/metrics')).text, /^keelson_connections_refused_total [1-9]\d\d/m);
  t.match(first.log(), /WARN +refusing connections: too many open files/);
  t.notMatch(first.log(), /EMFILE/);
  disperse();
  await first.program.ready(async () => {
    if ((await page(first, '/version')).status !== 200) throw new Error('refused');
  });
  t.same(
    members.flatMap(({ exits }) => exits),
    [],
  );
});
