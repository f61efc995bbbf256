/** WebSockets as a `Network`: the shared suite over TLS and plain, and what is special to TLS. */
import dns from 'node:dns';
import { isIP, connect } from 'node:net';
import t, { type Test } from 'tap';
import { networkConformance, type NetworkUnderTest } from '../../ports/network-conformance';
import type { CloseReason, Link } from '../../ports/network';
import { createAuthority, issueCertificate, type CertifiedKey } from '../certificates/certificates';
import { parseAddress } from './address';
import type { WebHandler } from './http-listener';
import type { TlsIdentity } from './https-server';
import type { Traffic } from './traffic';
import { WsLink, type WsNetworkLimits } from './ws-link';
import { WsNetwork, type WsNetworkOptions } from './ws-network';

const PEER_NAME = 'peer.test.keelson';
const FRAME_BYTES_MAX = 2 * 1024 * 1024;

async function until(what: string, condition: () => boolean): Promise<void> {
  const deadline = Date.now() + 30_000;
  while (!condition()) {
    if (Date.now() > deadline) throw new Error(`never happened: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
}

async function identity(authority: CertifiedKey, names: readonly string[]): Promise<TlsIdentity> {
  const pair = await issueCertificate(authority, {
    commonName: names[0] ?? '',
    organizations: [],
    dnsNames: names.filter((name) => isIP(name) === 0),
    ipAddresses: names.filter((name) => isIP(name) !== 0),
    usages: ['server', 'client'],
    validDays: 1,
    nowMs: Date.now(),
  });
  return { ...pair, authority: authority.certificate };
}

const newAuthority = (): Promise<CertifiedKey> =>
  createAuthority({ commonName: 'test authority', validDays: 1, nowMs: Date.now() });

function mutualTls(own: TlsIdentity): WsNetworkOptions['security'] {
  return { kind: 'tls', identity: own, peerName: PEER_NAME };
}

const NO_ROUTES: WebHandler = {
  onHttp2: (socket) => socket.destroy(),
  onRequest: (_request, response) => response.writeHead(404).end(),
};

function underTest(security: WsNetworkOptions['security']): Promise<NetworkUnderTest> {
  const limits: Partial<WsNetworkLimits> = { frameBytesMax: FRAME_BYTES_MAX };
  return Promise.resolve({
    // With a web handler, so that the port also has to separate protocols.
    server: new WsNetwork({ security, limits, web: NO_ROUTES }),
    client: new WsNetwork({ security, limits }),
    address: '127.0.0.1:0',
    deadAddress: '127.0.0.1:1',
    frameBytesMax: FRAME_BYTES_MAX,
    until,
    close: () => Promise.resolve(),
  });
}

interface Dialled {
  readonly names: readonly (readonly string[])[];
  readonly opened: boolean;
  readonly reason: CloseReason | undefined;
}

/** Dials once; reports whether the link opened and which names each end saw. */
async function dialOnce(server: WsNetwork, client: WsNetwork): Promise<Dialled> {
  const links: Link[] = [];
  const listener = await server.listen('127.0.0.1:0', (link) => {
    links.push(link);
    return { onFrame: () => undefined, onClose: () => undefined };
  });
  const seen: { opened: boolean; reason: CloseReason | undefined } = {
    opened: false,
    reason: undefined,
  };
  const near = client.dial(listener.address, 'raft', {
    onOpen: () => (seen.opened = true),
    onFrame: () => undefined,
    onClose: (why) => (seen.reason = why),
  });
  await until('the dial ends', () => {
    return seen.reason !== undefined || (seen.opened && links.length === 1);
  });
  const names = seen.opened ? [near.peerNames, ...links.map((link) => link.peerNames)] : [];
  await listener.close();
  return { names, ...seen };
}

t.test('plain WebSockets', (t) => {
  networkConformance(t, () => underTest({ kind: 'plaintext' }));
  t.end();
});

t.test('WebSockets with certificates on both sides (N1)', async (t: Test) => {
  const own = await identity(await newAuthority(), ['replica-1', PEER_NAME]);
  networkConformance(t, () => underTest(mutualTls(own)));
});

t.test('the name that a server must have may be an IP address', async (t) => {
  const own = await identity(await newAuthority(), ['replica-1', PEER_NAME, '10.0.0.1']);
  const opensFor = async (peerName: string) => {
    const client = new WsNetwork({ security: { kind: 'tls', identity: own, peerName } });
    return (await dialOnce(new WsNetwork({ security: mutualTls(own) }), client)).opened;
  };
  t.same([await opensFor('10.0.0.1'), await opensFor('10.0.0.2')], [true, false]);
});

t.test('each end knows the verified names of the other (N1)', async (t) => {
  const authority = await newAuthority();
  const server = new WsNetwork({
    security: mutualTls(await identity(authority, ['replica-1', PEER_NAME])),
  });
  const client = new WsNetwork({ security: mutualTls(await identity(authority, ['client.test'])) });
  const { names } = await dialOnce(server, client);
  t.same(names, [['replica-1', PEER_NAME], ['client.test']]);
});

t.test('a peer from outside the cluster gets no link (N1)', async (t) => {
  const authority = await newAuthority();
  const member = await identity(authority, ['replica-1', PEER_NAME]);
  const nameless = await identity(authority, ['client.test']);
  const stranger = await identity(await newAuthority(), ['replica-1', PEER_NAME]);
  const impostor = { ...stranger, authority: authority.certificate };
  const network = (own: TlsIdentity): WsNetwork => new WsNetwork({ security: mutualTls(own) });
  const cases = [
    ['a client of another authority', network(member), network(stranger)],
    ['a client that only trusts the right one', network(member), network(impostor)],
    ['a server of another authority', network(stranger), network(member)],
    ['a server without the peer name', network(nameless), network(member)],
    ['a client without TLS', network(member), new WsNetwork({ security: { kind: 'plaintext' } })],
    ['a server without TLS', new WsNetwork({ security: { kind: 'plaintext' } }), network(member)],
  ] as const;
  for (const [name, server, client] of cases) {
    t.equal((await dialOnce(server, client)).opened, false, name);
  }
});

t.test('new certificates are used for new links', async (t) => {
  const authority = await newAuthority();
  const network = new WsNetwork({
    security: mutualTls(await identity(authority, ['old', PEER_NAME])),
  });
  const client = new WsNetwork({ security: mutualTls(await identity(authority, ['client'])) });
  const links: Link[] = [];
  const handler = { onFrame: () => undefined, onClose: () => undefined };
  const listener = await network.listen('127.0.0.1:0', (link) => (links.push(link), handler));
  network.replaceIdentity(await identity(authority, ['new', PEER_NAME]));
  const near = client.dial(listener.address, 'raft', handler);
  await until('it opens', () => links.length === 1 && near.peerNames.length > 0);
  t.same(near.peerNames, ['new', PEER_NAME]);
  await listener.close();
});

t.test('bytes are counted by protocol and peer, over all their links', async (t) => {
  const authority = await newAuthority();
  const network = async (name: string): Promise<WsNetwork> =>
    new WsNetwork({ security: mutualTls(await identity(authority, [name, PEER_NAME])) });
  const server = await network('r1');
  const client = await network('r2');
  let received = 0;
  const onClose = (): void => undefined;
  const onFrame = (frame: Uint8Array): number => (received += frame.length);
  const listener = await server.listen('127.0.0.1:0', () => ({ onFrame, onClose }));
  for (const protocol of ['raft', 'raft', 'kv'] as const) {
    const onOpen = (): boolean => link.send(new Uint8Array(100));
    const link = client.dial(listener.address, protocol, { onOpen, onFrame, onClose });
  }
  await until('all has arrived', () => received === 300);
  const byProtocol = (a: Traffic, b: Traffic): number => (a.protocol < b.protocol ? -1 : 1);
  t.has([...client.traffic].sort(byProtocol), [
    { protocol: 'kv', peer: 'r1', sentBytes: 100, receivedBytes: 0 },
    { protocol: 'raft', peer: 'r1', sentBytes: 200, receivedBytes: 0 },
  ]);
  t.has([...server.traffic].sort(byProtocol), [
    { protocol: 'kv', peer: 'r2', sentBytes: 0, receivedBytes: 100 },
    { protocol: 'raft', peer: 'r2', sentBytes: 0, receivedBytes: 200 },
  ]);
  await listener.close();
});

t.test('an unresponsive peer is detected (N8)', async (t) => {
  const limits = { pingIntervalMs: 20, deadAfterMs: 100 };
  const server = new WsNetwork({ security: { kind: 'plaintext' } });
  const client = new WsNetwork({ security: { kind: 'plaintext' }, limits });
  let far: Link | undefined;
  const listener = await server.listen('127.0.0.1:0', (link) => {
    far = link;
    return { onFrame: () => undefined, onClose: () => undefined };
  });
  let reason: CloseReason | undefined;
  client.dial(listener.address, 'raft', {
    onFrame: () => undefined,
    onClose: (why) => (reason = why),
  });
  await until('it is accepted', () => far !== undefined);
  await until('a ping is timed', () => (client.traffic[0]?.roundTripsMs[0] ?? 0) > 0);
  // A paused end reads nothing, so it responds to no ping and looks dead.
  far?.pause();
  await until('the client gives up', () => reason !== undefined);
  t.match(reason?.message, /no data received/);
  await listener.close();
});

t.test('a local stall does not count as silence of the peer (N8)', async (t) => {
  const security = { kind: 'plaintext' } as const;
  const server = new WsNetwork({ security });
  // Long enough that only the explicit liveness checks below run.
  const limits = { pingIntervalMs: 1_000_000, deadAfterMs: 4_000_000 };
  const client = new WsNetwork({ security, limits });
  let far: Link | undefined;
  const ends: CloseReason[] = [];
  const listener = await server.listen('127.0.0.1:0', (link) => {
    far = link;
    return { onFrame: () => undefined, onClose: () => undefined };
  });
  const onClose = (why: CloseReason): void => void ends.push(why);
  const near = client.dial(listener.address, 'raft', { onFrame: () => undefined, onClose });
  await until('both ends are open', () => far !== undefined && near.send(new Uint8Array(1)));
  far?.pause();
  let nowMs = performance.now();
  const look = (afterMs: number): void => {
    if (near instanceof WsLink) near.checkLife((nowMs += afterMs));
  };
  for (const afterMs of [1_900_000, 1_000_000_000, 1_900_000]) look(afterMs);
  await Promise.resolve();
  t.same(ends, [], 'three looks, however far apart');
  look(1_000_000);
  await until('it is given up at the fourth', () => ends.length > 0);
  t.match(ends[0]?.message, 'no data received for 4000000 ms');
  await listener.close();
});

t.test('an invalid address is reported as a failed dial', async (t) => {
  const network = new WsNetwork({ security: { kind: 'plaintext' } });
  const reason = await new Promise<CloseReason>((resolve) => {
    const handler = { onFrame: () => undefined, onClose: resolve };
    const link = network.dial('10.0.0.256:1', 'raft', handler);
    t.equal(link.send(new Uint8Array(1)), false);
    link.close(1000, 'not needed');
  });
  t.match(reason, { code: 1006, message: /Invalid URL/ });
});

t.test('the lookup of a host name does not count against the time to connect', async (t) => {
  const security = { kind: 'plaintext' } as const;
  const limits = { connectTimeoutMs: 500 };
  const listener = await new WsNetwork({ security }).listen('127.0.0.1:0', () => ({
    onFrame: () => undefined,
    onClose: () => undefined,
  }));
  t.teardown(() => listener.close());
  t.capture(dns, 'lookup', ((
    _name: string,
    _options: object,
    done: (...given: unknown[]) => void,
  ) => {
    setTimeout(done, 2 * limits.connectTimeoutMs, null, [{ address: '127.0.0.1', family: 4 }]);
  }) as never);
  const outcome = await new Promise((resolve) => {
    const address = listener.address.replace('127.0.0.1', 'localhost');
    const handler = { onOpen: () => resolve('open'), onFrame: () => undefined, onClose: resolve };
    new WsNetwork({ security, limits }).dial(address, 'raft', handler);
  });
  t.equal(outcome, 'open');
});

t.test('a frame over the limit ends the link, not the process (R93)', async (t) => {
  const server = new WsNetwork({
    security: { kind: 'plaintext' },
    limits: { frameBytesMax: 1000 },
  });
  const client = new WsNetwork({ security: { kind: 'plaintext' } });
  const reasons: CloseReason[] = [];
  const handler = {
    onFrame: () => t.fail('delivered'),
    onClose: (why: CloseReason) => reasons.push(why),
  };
  const listener = await server.listen('127.0.0.1:0', () => handler);
  const near = client.dial(listener.address, 'kv', {
    onOpen: () => near.send(new Uint8Array(1001)),
    onFrame: () => undefined,
    onClose: (why) => reasons.push(why),
  });
  await until('both ends end', () => reasons.length === 2);
  t.equal(reasons.filter((why) => why.code === 1009).length > 0, true);
  await listener.close();
});

t.test('a send buffer overflow closes the link instead of filling memory', async (t) => {
  const limits = { frameBytesMax: 1024 * 1024, bufferedBytesMax: 4 * 1024 * 1024 };
  const server = new WsNetwork({ security: { kind: 'plaintext' } });
  const client = new WsNetwork({ security: { kind: 'plaintext' }, limits });
  const listener = await server.listen('127.0.0.1:0', (link) => {
    link.pause();
    return { onFrame: () => undefined, onClose: () => undefined };
  });
  let reason: CloseReason | undefined;
  const near = client.dial(listener.address, 'raft', {
    onOpen: () => {
      for (let i = 0; i < 64 && near.send(new Uint8Array(1024 * 1024)); i++);
    },
    onFrame: () => undefined,
    onClose: (why) => (reason = why),
  });
  await until('the link ends', () => reason !== undefined);
  t.equal(reason?.code, 1013);
  await listener.close();
});

t.test('onDrain keeps firing until a large buffer is nearly empty', async (t) => {
  const network = new WsNetwork({ security: { kind: 'plaintext' } });
  const accepted: Link[] = [];
  const listener = await network.listen('127.0.0.1:0', (link) => {
    accepted.push(link);
    link.pause();
    return { onFrame: () => undefined, onClose: () => undefined };
  });
  const unsent: number[] = [];
  let isOpen = false;
  const near = network.dial(listener.address, 'kv', {
    onOpen: () => (isOpen = true),
    onFrame: () => undefined,
    onClose: () => undefined,
    onDrain: () => unsent.push(near.bufferedBytes),
  });
  await until('both ends are open', () => isOpen && accepted.length === 1);
  const send = (bytes: number): Promise<void> => {
    t.ok(near.send(new Uint8Array(bytes)));
    return new Promise((resolve) => setImmediate(resolve));
  };
  await send(13_000_000);
  await send(9_000_000);
  accepted[0]?.resume();
  await until('it hears that all of it has left', () => unsent.at(-1) === 0);
  await listener.close();
});

t.test('an idle client does not keep a listener from closing', async (t) => {
  const own = await identity(await newAuthority(), ['replica-1', PEER_NAME]);
  for (const security of [{ kind: 'plaintext' } as const, mutualTls(own)]) {
    const network = new WsNetwork({ security, web: NO_ROUTES });
    const listener = await network.listen('127.0.0.1:0', () => undefined);
    const socket = connect(Number(listener.address.split(':')[1]), '127.0.0.1');
    const closed = new Promise<string>((resolve) => socket.once('close', () => resolve('closed')));
    await new Promise((resolve) => socket.once('connect', resolve));
    const soon = new Promise<string>((resolve) => setTimeout(resolve, 10_000, 'late').unref());
    t.equal(await Promise.race([closed, listener.close().then(() => closed), soon]), 'closed');
  }
});

t.test('the listener survives garbage on its port', async (t) => {
  const own = await identity(await newAuthority(), ['replica-1', PEER_NAME]);
  for (const security of [{ kind: 'plaintext' } as const, mutualTls(own)]) {
    const network = new WsNetwork({ security });
    const listener = await network.listen('127.0.0.1:0', () => {
      t.fail('accepted');
      return undefined;
    });
    const port = parseAddress(listener.address)?.port ?? 0;
    await new Promise<void>((resolve) => {
      const socket = connect(port, '127.0.0.1', () => socket.end('\u0016\u0003 nonsense\r\n\r\n'));
      socket.resume();
      socket.on('error', () => undefined);
      socket.on('close', () => resolve());
    });
    await listener.close();
  }
  t.pass('still here');
});

t.test('an accepted link has the name that its dialler claims, if that is a word', async (t) => {
  const security = { kind: 'plaintext' } as const;
  const links: Link[] = [];
  const ignore = { onFrame: () => undefined, onClose: () => undefined };
  const listener = await new WsNetwork({ security }).listen('127.0.0.1:0', (link) => {
    links.push(link);
    return ignore;
  });
  t.teardown(() => listener.close());
  for (const [index, program] of ['backups', 'a\tb', 'a'.repeat(21), undefined].entries()) {
    new WsNetwork({ security, program }).dial(listener.address, 'kv', ignore);
    await until('the link is accepted', () => links.length > index);
  }
  t.strictSame(
    links.map(({ program }) => program),
    ['backups', undefined, undefined, undefined],
  );
});
