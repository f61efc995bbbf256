/** A slow line delays the frames of a WebSocket link, and never ends it (N8). */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import t from 'tap';
import { WebSocket, WebSocketServer } from 'ws';
import type { CloseReason, Link, LinkHandler } from '../../ports/network';
import { createAuthority, issueCertificate } from '../certificates/certificates';
import { WsNetwork, type WsNetworkOptions } from './ws-network';

const PLAINTEXT = { kind: 'plaintext' } as const;
const MIB = 1024 * 1024;
const IGNORING: LinkHandler = { onFrame: () => undefined, onClose: () => undefined };

async function until(what: string, condition: () => boolean): Promise<void> {
  const deadline = Date.now() + 30_000;
  while (!condition()) {
    if (Date.now() > deadline) throw new Error(`never happened: ${what}`);
    await new Promise((resolve) => setTimeout(resolve, 2));
  }
}

async function withTls(): Promise<WsNetworkOptions['security']> {
  const validity = { validDays: 1, nowMs: Date.now() };
  const authority = await createAuthority({ commonName: 'authority', ...validity });
  const pair = await issueCertificate(authority, {
    commonName: 'peer',
    organizations: [],
    dnsNames: ['peer'],
    ipAddresses: [],
    usages: ['server', 'client'],
    ...validity,
  });
  return { kind: 'tls', identity: { ...pair, authority: authority.certificate }, peerName: 'peer' };
}

/** A proxy that forwards client data slowly, in small pieces, and server data at once. */
async function slowLine(to: string): Promise<{ address: string; close: () => void }> {
  const ends: Socket[] = [];
  const server = createServer((near) => {
    const far = connect(Number(to.split(':')[1]), '127.0.0.1');
    ends.push(near, far);
    far.pipe(near);
    near.on('data', (piece: Buffer) => {
      near.pause();
      const pass = (at: number): void => {
        far.write(piece.subarray(at, at + 4_096));
        if (at + 4_096 >= piece.length) near.resume();
        else setTimeout(() => pass(at + 4_096), 10);
      };
      pass(0);
    });
    for (const end of [near, far]) end.on('error', () => undefined);
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  const address = server.address();
  if (address === null || typeof address === 'string') throw new Error('no port');
  return {
    address: `127.0.0.1:${address.port}`,
    close: () => {
      for (const end of ends) end.destroy();
      server.close();
    },
  };
}

t.test('a frame slower than the liveness timeout does not close its link (N8)', async (t) => {
  const security = { kind: 'plaintext' } as const;
  const limits = { pingIntervalMs: 100, deadAfterMs: 300 };
  const server = new WsNetwork({ security, limits });
  const client = new WsNetwork({ security, limits });
  let received = 0;
  const ends: CloseReason[] = [];
  const onClose = (reason: CloseReason): void => void ends.push(reason);
  const listener = await server.listen('127.0.0.1:0', () => ({
    onFrame: (frame) => (received += frame.length),
    onClose,
  }));
  const line = await slowLine(listener.address);
  // At 4 KiB in 10 ms at most it takes more than a second.
  const frame = new Uint8Array(480 * 1024);
  const link = client.dial(line.address, 'raft', {
    onOpen: () => link.send(frame),
    onFrame: () => undefined,
    onClose,
  });
  await until('the frame is there, or the link is gone', () => received > 0 || ends.length > 0);
  t.equal(received, frame.length);
  t.same(ends, []);
  t.ok(Number(link.receivedBytes) >= 6, 'the sender has got receipts');
  link.close(1000, 'done');
  line.close();
  await listener.close();
});

t.test('pings and their pongs do not count as received bytes', async (t) => {
  for (const security of [PLAINTEXT, await withTls()]) {
    const limits = { pingIntervalMs: 10, deadAfterMs: 30_000 };
    const server = new WsNetwork({ security, limits });
    const client = new WsNetwork({ security, limits });
    const links: Link[] = [];
    const listener = await server.listen('127.0.0.1:0', (link) => {
      links.push(link);
      return IGNORING;
    });
    links.push(client.dial(listener.address, 'raft', IGNORING));
    const roundTrips = (): number =>
      [...server.traffic, ...client.traffic].flatMap(({ roundTripsMs }) => roundTripsMs).length;
    await until('a round trip', () => roundTrips() >= 1);
    const before = links.map(({ receivedBytes }) => receivedBytes);
    const wanted = roundTrips() + 5;
    await until('more round trips', () => roundTrips() >= wanted);
    t.same(
      links.map(({ receivedBytes }) => receivedBytes),
      before,
      security.kind,
    );
    await listener.close();
  }
});

for (const side of ['listener', 'dialler'] as const) {
  t.test(`a ${side} survives any number of pings behind a large frame`, async (t) => {
    const network = new WsNetwork({ security: PLAINTEXT });
    let isEnded = false;
    let isHeard = false;
    const handler = { onFrame: () => (isHeard = true), onClose: () => (isEnded = true) };
    let link: Link | undefined;
    let peer: WebSocket;
    if (side === 'listener') {
      const listener = await network.listen('127.0.0.1:0', (accepted) => {
        link = accepted;
        return handler;
      });
      t.teardown(() => listener.close());
      peer = new WebSocket(`ws://${listener.address}`, ['keelson-raft.v1']);
      await once(peer, 'open');
    } else {
      const server = new WebSocketServer({ host: '127.0.0.1', port: 0 });
      t.teardown(() => server.close());
      await once(server, 'listening');
      link = network.dial(`127.0.0.1:${(server.address() as AddressInfo).port}`, 'raft', handler);
      [peer] = (await once(server, 'connection')) as [WebSocket];
    }
    peer.pause();
    await until('the frame is queued', () => link?.send(new Uint8Array(20 * MIB)) === true);
    for (let i = 1; i <= 100; i++) peer.ping(String(i));
    peer.send(Uint8Array.of(1));
    await until('the pings are read', () => isHeard || isEnded);
    const pongs: string[] = [];
    peer.on('pong', (payload) => pongs.push(String(payload))).resume();
    await until('the last ping has its pong', () => pongs.includes('100') || isEnded);
    t.equal(isEnded, false);
    peer.terminate();
  });
}

t.test('a client of the store may have any number of requests unsent', async (t) => {
  const network = new WsNetwork({ security: PLAINTEXT, limits: { bufferedBytesMax: MIB } });
  const listener = await network.listen('127.0.0.1:0', () => IGNORING);
  const link = network.dial(listener.address, 'kv', IGNORING);
  await until('the link is open', () => link.send(Uint8Array.of(1)));
  t.equal(link.send(new Uint8Array(2 * MIB)), true);
  await listener.close();
});
