/** The guard decides by a scripted table, and each real table is read with real sockets. */
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect, createServer, Socket, type AddressInfo } from 'node:net';
import { endianness } from 'node:os';
import { text } from 'node:stream/consumers';
import t, { type Test } from 'tap';
import type { Protocol } from '../../../ports/network';
import { parseAddress } from '../address';
import { runToEnd } from '../../process/child-process';
import { builtPath } from '../../package-info';
import { WsNetwork } from '../ws-network';
import { LsofTable, runLsof } from './lsof-table';
import { ProcTable } from './proc-table';
import { SameUserGuard } from './same-user-guard';
import { OwnerLookups, socketName, type SocketOwner, type SocketTable } from './socket-table';

const REAL_UID = process.geteuid!();
/** The guard admits root anyway, so its own user must be another. */
const OWN_UID = 1000;
process.geteuid = () => OWN_UID;
const OTHER_UID = OWN_UID + 1;
const ON_LINUX = { skip: process.platform !== 'linux' && 'needs /proc' };

type Answer = SocketOwner | undefined | Error;

/** Gives the answers in turn, and then repeats the last. */
function scripted(...answers: readonly (Answer | (() => Promise<Answer>))[]): SocketTable {
  let reads = 0;
  return {
    requireUsable: () => Promise.resolve(),
    find: async (names) => {
      const next = answers[Math.min(reads++, answers.length - 1)];
      const owner = typeof next === 'function' ? await next() : next;
      if (owner instanceof Error) throw owner;
      return new Map(owner === undefined ? [] : [...names].map((name) => [name, owner]));
    },
  };
}

async function listen(t: Test, table?: SocketTable, isOptional = false) {
  const seen = { served: 0, warnings: 0 };
  const logger = { warn: () => void (seen.warnings += 1) };
  const network = new WsNetwork({
    security: {
      kind: 'plaintext',
      sameUser: table && { remedy: 'use TLS', logger, table, isOptional },
    },
    web: {
      onHttp2: (socket) => socket.destroy(),
      onRequest: (_request, response) => response.end(String((seen.served += 1))),
    },
  });
  const listener = await network.listen('127.0.0.1:0', (link) => {
    seen.served += 1;
    link.send(new Uint8Array(1));
    return { onFrame: () => undefined, onClose: () => undefined };
  });
  t.teardown(() => listener.close());
  return { ...listener, seen };
}

/** Resolves with `served`, or with the reason of the close. */
function dial(address: string, table?: SocketTable, protocol: Protocol = 'kv'): Promise<string> {
  const sameUser = table && { remedy: 'use TLS', table };
  return new Promise((resolve) => {
    const network = new WsNetwork({ security: { kind: 'plaintext', sameUser } });
    const link = network.dial(address, protocol, {
      onFrame: () => link.close(1000, 'served'),
      onClose: ({ message }) => resolve(message),
    });
  });
}

t.test('both ends need this user or root, and a doubt is a refusal (N14)', async (t) => {
  const rows: readonly [Answer[], listener: RegExp, dialler: RegExp][] = [
    [[OWN_UID], /^served$/, /^served$/],
    [[0], /^served$/, /^served$/],
    [[undefined, undefined, OWN_UID], /^served$/, /^served$/],
    [[...Array<Answer>(4).fill('unaccepted'), OWN_UID], /^served$/, /^served$/],
    [['unaccepted', OTHER_UID], /only uid \d+, not uid \d+: .*use TLS/, /another user .*use TLS/],
    [[undefined], /not an unknown user: .*use TLS/, /cannot tell .*not listed.*use TLS/],
    [[new Error('EMFILE')], /not an unknown user/, /cannot tell .*EMFILE/],
    [['closed'], /hang up|ECONNRESET/, /closed unexpectedly/],
  ];
  for (const [answers, atListener, atDialler] of rows) {
    const guarded = await listen(t, scripted(...answers));
    const open = await listen(t);
    t.match(await dial(guarded.address), atListener);
    t.match(await dial(open.address, scripted(...answers)), atDialler);
    const served = atListener.test('served') ? 1 : 0;
    t.same([guarded.seen.served, open.seen.served], [served, served], String(answers));
  }
});

t.test('a dial that may reach other hosts is checked on loopback', async (t) => {
  const check = (remoteAddress: string | undefined, dialsOtherHosts = true) => {
    const guard = new SameUserGuard({ remedy: '', table: scripted(OTHER_UID), dialsOtherHosts });
    const ends = { localAddress: remoteAddress, localPort: 1, remoteAddress, remotePort: 2 };
    const socket = new Socket();
    for (const [name, value] of Object.entries(ends))
      Object.defineProperty(socket, name, { value });
    return guard.checkDialled(socket);
  };
  for (const ip of ['127.0.1.1', '::1', '::ffff:127.0.0.1']) t.match(await check(ip), /another/);
  for (const ip of ['192.0.2.1', '2001:db8::1']) t.equal(await check(ip), undefined);
  t.match(await check('192.0.2.1', false), /another user/);
  t.match(await check(undefined), /closed unexpectedly/);
});

t.test('a stranger learns the cause in each protocol, and the member logs it once', async (t) => {
  const { address, seen } = await listen(t, scripted(OTHER_UID));
  const cause = `not uid ${OTHER_UID}: run as that user, or use TLS`;
  for (const protocol of ['kv', 'raft', 'snapshot'] as const) {
    t.match(await dial(address, undefined, protocol), cause);
  }
  const response = await fetch(`http://${address}/v3/kv/range`, { method: 'POST' });
  t.match([response.status, await response.text()], [403, cause]);
  const session = connectHttp2(`http://${address}`);
  const [headers] = (await once(session.request({ ':method': 'POST' }), 'response')) as [object];
  session.destroy();
  t.match(headers, { 'grpc-status': '7', 'grpc-message': cause });
  t.same(seen, { served: 0, warnings: 1 });
});

t.test(
  'a request is not served after a reset, even if this user has its port by then',
  async (t) => {
    const reset = async (): Promise<Answer> => {
      await once(client.resetAndDestroy(), 'close');
      return OWN_UID;
    };
    const { address, seen } = await listen(t, scripted(reset, OWN_UID));
    const client: Socket = connect(parseAddress(address)!);
    // More than the server buffers, so that its reads stop before the reset.
    client.write(`POST / HTTP/1.1\r\nhost: a\r\ncontent-length: 200000\r\n\r\n${'x'.repeat(2e5)}`);
    await once(client, 'close');
    t.equal(await dial(address), 'served');
    t.equal(seen.served, 1);
  },
);

t.test('a listener that has closed during the check serves nothing', async (t) => {
  const close = (): Promise<Answer> => {
    void listener.close();
    return Promise.resolve(OWN_UID);
  };
  const listener = await listen(t, scripted(close));
  t.not(await dial(listener.address), 'served');
});

t.test('a listener does not start where users cannot be told apart', async (t) => {
  await t.rejects(listen(t, new ProcTable(t.testdir())), {
    code: 'NETWORK_ADDRESS_UNUSABLE',
    message: /Cannot keep other local users from .*net is missing\): use TLS/,
  });
});

t.test('an optional guard admits all only where users cannot be told apart', async (t) => {
  const dialTo = async (table: SocketTable) => dial((await listen(t, table, true)).address);
  t.equal(await dialTo(new ProcTable(t.testdir())), 'served');
  t.match(await dialTo(scripted(OTHER_UID)), /admits only/);
  t.match(await dialTo(scripted(undefined)), /admits only/);
});

t.test('in a user namespace, the ID of all outsiders is no identity', async (t) => {
  const procWith = (map: string) => ({
    self: { net: { dev: 'lo\n' }, uid_map: map },
    sys: { kernel: { overflowuid: '999\n' } },
  });
  const root = t.testdir({ host: procWith(' 0 0 4294967295\n'), inner: procWith('999 1000 1\n') });
  await new ProcTable(`${root}/host`).requireUsable(999);
  await new ProcTable(`${root}/inner`).requireUsable(1000);
  await t.rejects(new ProcTable(`${root}/inner`).requireUsable(999), /appear as uid 999/);
});

t.test('connections that arrive during a read share the next one', async (t) => {
  const reads: string[] = [];
  const first: PromiseWithResolvers<void> = Promise.withResolvers();
  const lookups = new OwnerLookups({
    find: async (names) => {
      const count = reads.push([...names].join());
      await first.promise;
      return new Map([...names].map((name) => [name, count]));
    },
  });
  const owners = Promise.all(['a', 'a', 'b'].map((name) => lookups.ownerOf(name)));
  first.resolve();
  t.same(await owners, [1, 2, 2]);
  t.same(reads, ['a', 'a,b']);
});

t.test('a long table gives each socket its owner, and root none that is unheld', async (t) => {
  const host = endianness() === 'LE' ? '0100007F' : '7F000001';
  const row = (port: number, state: string, uid: number, inode: number): string =>
    `   1: ${host}:${port.toString(16)} ${host}:0050 ${state} 0:0 00:0 0 ${uid}  0 ${inode} 1\n`;
  const ports = Array.from({ length: 10_000 }, (_, at) => 5000 + at);
  const held = ports.map((port) => row(port, '01', port, 7)).join('');
  const tcp = held + row(20_000, '06', 0, 0) + row(20_001, '01', 0, 0);
  const table = new ProcTable(t.testdir({ self: { net: { tcp } } }));
  const names = [...ports, 20_000, 20_001].map((port) => `127.0.0.1:${port}->127.0.0.1:80`);
  const owners = await table.find(new Set([...names, '127.0.0.2:5000->127.0.0.1:80']));
  t.equal([...owners.values()].join(), [...ports, 'closed', 'unaccepted'].join());
});

/** Returns both ends of a new connection by their names, or nothing if IPv6 is off. */
async function connectPair(t: Test, listenHost: string, host: string) {
  const server = createServer({ allowHalfOpen: true }).listen(0, listenHost);
  if ((await once(server, 'listening').catch(() => undefined)) === undefined) return undefined;
  const client = connect({ host, port: (server.address() as AddressInfo).port });
  const [[accepted]] = (await Promise.all([
    once(server, 'connection'),
    once(client, 'connect'),
  ])) as [[Socket], unknown];
  server.close();
  t.teardown(() => [client, accepted].forEach((each) => each.destroy()));
  const local = { host: accepted.localAddress!, port: accepted.localPort! };
  const remote = { host: accepted.remoteAddress!, port: accepted.remotePort! };
  return { client, names: [socketName(remote, local), socketName(local, remote)] as const };
}

t.test('the real tables find both ends, over IPv4, IPv6 and mapped addresses', async (t) => {
  const names: string[] = [];
  for (const [listenHost, host] of [
    ['127.0.0.1', '127.0.0.1'],
    ['127.0.0.1', '::ffff:127.0.0.1'],
    ['::ffff:127.0.0.1', '127.0.0.1'],
    ['::1', '::1'],
  ] as const) {
    names.push(...((await connectPair(t, listenHost, host).catch(() => undefined))?.names ?? []));
  }
  const expected = new Map(names.map((name) => [name, REAL_UID]));
  t.ok(expected.size >= 2);
  await t.test('/proc', ON_LINUX, async (t) => {
    await new ProcTable().requireUsable(REAL_UID);
    t.same(await new ProcTable().find(new Set(names)), expected);
  });
  const skip = await runLsof(['-v']).then(
    () => false,
    () => 'needs lsof',
  );
  await t.test('lsof', { skip }, async (t) => {
    t.same(await new LsofTable().find(new Set(names)), expected);
  });
});

t.test('a burst of clients is served, also if they half-close at once', ON_LINUX, async (t) => {
  process.geteuid = () => REAL_UID;
  t.teardown(() => void (process.geteuid = () => OWN_UID));
  const { address, seen } = await listen(t, new ProcTable());
  const ask = (): Promise<string> =>
    text(connect(parseAddress(address)!).end('GET / HTTP/1.0\r\n\r\n'));
  const responses = await Promise.all(Array.from({ length: 200 }, ask));
  t.equal(responses.filter((each) => each.startsWith('HTTP/1.1 200')).length, 200);
  t.same(seen, { served: 200, warnings: 0 });
});

t.test('a socket that its client has closed has no owner', ON_LINUX, async (t) => {
  const { client, names } = (await connectPair(t, '127.0.0.1', '127.0.0.1'))!;
  await once(client.destroy(), 'close');
  t.equal((await new ProcTable().find(new Set(names))).get(names[0]), 'closed');
});

t.test("under Node's permission model, /proc needs no grant", ON_LINUX, async (t) => {
  const { names } = (await connectPair(t, '127.0.0.1', '127.0.0.1'))!;
  const module = builtPath('base/node/network/same-user/proc-table.ts');
  const script = `const table = new (require(process.argv[1]).ProcTable)();
    table.requireUsable(${REAL_UID}).then(() => table.find(new Set([process.argv[2]])))
      .then((owners) => console.log([...owners.values()].join()))`;
  const grants = ['--allow-worker', `--allow-fs-read=${module.replace(/dist\/base.*/, '*')}`];
  const flags = ['--permission', ...grants];
  const args = [...flags, '-e', script, module, names[0]];
  t.same(await runToEnd(process.execPath, args, { env: {} }), {
    stdout: `${REAL_UID}\n`,
    complaint: undefined,
  });
});
