/** The front port before real servers that come and go. */
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import t from 'tap';
import { ConnectionLimit, parseAddress, RealClock, type HostPort } from '../../base/node';
import { openFrontPort } from './front-port';

/** A server that greets with its name and echoes. */
async function greeter(
  name: string,
): Promise<{ readonly server: Server; readonly at: HostPort; readonly sockets: Set<Socket> }> {
  const sockets = new Set<Socket>();
  const server = createServer((socket) => {
    sockets.add(socket);
    socket.on('error', () => undefined);
    socket.write(`${name}:`);
    socket.pipe(socket);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  return {
    server,
    at: { host: '127.0.0.1', port: (server.address() as AddressInfo).port },
    sockets,
  };
}

/** Sends `text`, ends, and resolves with all that came back. */
function ask(at: HostPort, text: string): Promise<string> {
  return new Promise((resolve) => {
    let answer = '';
    const socket = connect({ ...at, allowHalfOpen: true }, () => socket.end(text));
    socket.on('data', (chunk) => (answer += chunk.toString()));
    socket.on('error', () => undefined);
    socket.on('close', () => resolve(answer));
  });
}

t.test('the front port hands connections to those that live', async (t) => {
  const [one, two] = await Promise.all([greeter('one'), greeter('two')]);
  const live = [one.at, two.at];
  const front = await openFrontPort({
    listen: { host: '127.0.0.1', port: 0 },
    backends: () => live,
  });
  const at = parseAddress(front.address) as HostPort;
  const answers = await Promise.all(Array.from({ length: 4 }, () => ask(at, 'hello')));
  t.same(answers.toSorted(), ['one:hello', 'one:hello', 'two:hello', 'two:hello'], 'in turn');
  const big = 'x'.repeat(3_000_000);
  t.equal((await ask(at, big)).length, big.length + 4);
  // One dies without the supervisor knowing yet: connections go to the other.
  one.server.close();
  for (const socket of one.sockets) socket.destroy();
  for (let i = 0; i < 4; i++) t.equal(await ask(at, 'again'), 'two:again');
  two.server.close();
  t.equal(await ask(at, 'anyone'), '', 'nobody lives: the connection ends');
  await t.rejects(openFrontPort({ listen: at, backends: () => [] }), {
    code: 'NETWORK_ADDRESS_IN_USE',
  });
  front.close();
});

t.test("the front port refuses connections beyond the clients' descriptors", async (t) => {
  const { server, at } = await greeter('one');
  t.teardown(() => server.close());
  const warnings: string[] = [];
  const logger = { warn: (message: string) => warnings.push(message) };
  const front = await openFrontPort({
    listen: { host: '127.0.0.1', port: 0 },
    backends: () => [at],
    connections: new ConnectionLimit({ clock: new RealClock(), logger, openFilesLimit: 8 }),
  });
  t.teardown(() => front.close());
  for (const text of ['first', 'second'])
    t.equal(await ask(parseAddress(front.address) as HostPort, text), '');
  t.equal(warnings.length, 1);
});
