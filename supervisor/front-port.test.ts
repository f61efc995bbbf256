/** The front port before real servers that come and go. */
import { EventEmitter, once } from 'node:events';
import { connect, createServer, type AddressInfo, type Server, type Socket } from 'node:net';
import t from 'tap';
import { ConnectionLimit, parseAddress, RealClock, type HostPort } from '../base/node';
import { ManualClock } from '../base/test-support/manual-clock';
import { pollUntil } from '../base/test-support/wait';
import { BackendHealth, TICK_MS } from './backend-health';
import { openFrontPort } from './front-port';

const PLAIN = { clock: new RealClock(), log: () => undefined };

/** A server that greets with its name and echoes. */
async function greeter(
  name: string,
): Promise<{ readonly server: Server; readonly at: HostPort; readonly sockets: Set<Socket> }> {
  const sockets = new Set<Socket>();
  const server = createServer({ allowHalfOpen: true }, (socket) => {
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
    ...PLAIN,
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
  await t.rejects(openFrontPort({ listen: at, backends: () => [], ...PLAIN }), {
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
    ...PLAIN,
    connections: new ConnectionLimit({ clock: new RealClock(), logger, openFilesLimit: 8 }),
  });
  t.teardown(() => front.close());
  for (const text of ['first', 'second'])
    t.equal(await ask(parseAddress(front.address) as HostPort, text), '');
  t.equal(warnings.length, 1);
});

t.test('the most clients are served at once, and those that have left do not count', async (t) => {
  const { server, at } = await greeter('one');
  t.teardown(() => server.close());
  const listen = { host: '127.0.0.1', port: 0 };
  const front = await openFrontPort({ listen, backends: () => [at], ...PLAIN, connectionsMax: 50 });
  t.teardown(() => front.close());
  const address = parseAddress(front.address) as HostPort;
  const clients = Array.from({ length: 50 }, () => connect(address));
  const greetings = await Promise.all(clients.map((client) => once(client, 'data')));
  t.same(new Set(greetings.map(String)), new Set(['one:']));
  t.equal(await ask(address, 'one more'), '');
  clients.pop()?.resetAndDestroy();
  await pollUntil(async () => (await ask(address, 'next')) === 'one:next');
  for (const client of clients) client.destroy();
});

t.test('a server that hangs loses its clients, and is used again when it recovers', async (t) => {
  const [one, two] = await Promise.all([greeter('one'), greeter('two')]);
  const clock = new ManualClock();
  const lines = new EventEmitter();
  const front = await openFrontPort({
    listen: { host: '127.0.0.1', port: 0 },
    backends: () => [one.at, two.at],
    clock,
    log: (line) => lines.emit('line', line),
  });
  t.teardown(() => [front, one.server, two.server].forEach((each) => each.close()));
  const at = parseAddress(front.address) as HostPort;
  const open = async (): Promise<Socket> => {
    const socket = connect(at);
    await once(socket, 'data');
    return socket;
  };
  const toTwo = await open();
  const toOne = await open();
  const closed = once(toOne, 'close');
  // As the kernel does for a paused process, it accepts connections and leaves them alone.
  const [greet] = one.server.listeners('connection') as [(socket: Socket) => void];
  const waiting: Socket[] = [];
  one.server.off('connection', greet).on('connection', (socket) => waiting.push(socket));
  const pass = async (ticks: number): Promise<void> => {
    for (let i = 0; i < ticks; i++) {
      clock.advance(TICK_MS);
      toTwo.write('x');
      await once(toTwo, 'data');
    }
  };
  await pass(4);
  for (let i = 0; i < 3; i++) t.equal(await ask(at, 'a'), 'two:a');
  t.notOk(toOne.destroyed, 'it may only be slow');
  await pass(2);
  await closed;
  const recovered = once(lines, 'line');
  one.server.removeAllListeners('connection').on('connection', greet);
  waiting.forEach(greet);
  await pass(2);
  t.match(await recovered, [/responds again/]);
  t.same([await ask(at, 'b'), await ask(at, 'b')].toSorted(), ['one:b', 'two:b']);
});

t.test('neither a slow server nor the last one loses its clients', (t) => {
  const both = ['a', 'b'];
  const disconnected: string[] = [];
  const disconnect = (address: string): number => disconnected.push(address);
  const health = new BackendHealth({ disconnect, probe: () => undefined, log: () => undefined });
  for (let tick = 1; tick <= 90; tick++) {
    health.tick(both);
    health.heard('a');
    if (tick % 5 === 0) health.heard('b');
  }
  for (let tick = 1; tick <= 60; tick++) health.tick(both);
  t.same(health.usable(both), both, 'both are silent');
  health.heard('a');
  health.tick(both);
  t.same(health.usable(both), ['a']);
  t.same(health.usable(['b']), ['b']);
  t.same(disconnected, [], 'after a common stall, the second has time to follow the first');
  t.end();
});
