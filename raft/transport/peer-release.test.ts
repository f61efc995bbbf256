/**
 * Goal: a peer whose release is too far from this one is rejected, with the upgrade step (N13).
 * Method: a transport on simulated time, and a scripted peer that sends recorded hellos.
 */
import t from 'tap';
import { nullLogger, type LogFields } from '../../base/ports/logger';
import type { CloseReason, Protocol } from '../../base/ports/network';
import { RELEASE_NUMBER } from '../../base/releases';
import { SimNetwork, Simulator } from '../../base/test-support/simulator';
import type { MemberId } from '../core';
import { decodeHello, encodeHello } from './codec';
import { CLOSE_CODES, UNDIALLED } from './hello';
import { PeerRuns, type PeerRunsOptions } from './peer-runs';
import { PeerTransport, type PeerTransportOptions } from './peer-transport';
import type { SnapshotReceiver } from './snapshot-types';

const OWN = 'ffffffffffffffff' as MemberId;
const PEER = '8000000000000001' as MemberId;
const CLUSTER_ID = '00000000000000c1';

const fromHex = (hex: string): Uint8Array => Buffer.from(hex, 'hex');

/** What 0.9.0 sends to `OWN`. */
const UNNUMBERED = fromHex(
  '0d55c2a0791001180121c10000000000000029010000000000008031ffffffffffffffff3901000000000000' +
    '00400148015203623a3158048a010210019201070880d095ffbc31',
);

function rejectionOf(name: string): CloseReason {
  const message =
    `Peer handshake rejected: keelson ${name} cannot run beside 0.${RELEASE_NUMBER}: ` +
    'stop all members, and start the new release';
  return { code: CLOSE_CODES.version, message };
}

function numbered(release: number): Uint8Array {
  return encodeHello({ ...decodeHello(UNNUMBERED), release });
}

async function setUp(changes: Partial<PeerTransportOptions> = {}) {
  const simulator = new Simulator('releases');
  const network = new SimNetwork(simulator);
  const process = simulator.process('a');
  const peer = network.of(simulator.process('b'));
  const { clock } = process;
  const logged: unknown[] = [];
  const contacts: MemberId[] = [];
  const warn = (_text: string, fields?: LogFields): void => void logged.push(fields?.['reason']);
  const log = { initialState: () => ({}), lastIndex: () => 0 } as PeerRunsOptions['log'];
  const transport = new PeerTransport({
    network: network.of(process),
    listenAddress: 'a:1',
    identity: { clusterId: CLUSTER_ID, memberId: OWN, logId: OWN, incarnation: 1 },
    peers: [{ id: PEER, address: 'b:1', name: 'b' }],
    runs: new PeerRuns({ log, clock, logger: nullLogger }),
    isMutuallyAuthenticated: false,
    storeSchema: 1,
    reconnectMaxMs: 200,
    clock,
    random: simulator.random.fork('a'),
    logger: { ...nullLogger, warn },
    ...changes,
  });
  await transport.start({
    receive: () => undefined,
    reportUnreachable: () => undefined,
    onFirstContact: (id) => contacts.push(id),
    snapshots: {} as SnapshotReceiver,
  });
  /** Dials the transport. Resolves with the release number in its hello, or with its rejection. */
  const greet = (hello: Uint8Array, protocol: Protocol = 'raft') =>
    simulator.runUntilSettled(
      new Promise<number | undefined | CloseReason>((resolve) => {
        const link = peer.dial('a:1', protocol, {
          onOpen: () => link.send(hello),
          onFrame: (frame) => resolve(decodeHello(frame).release),
          onClose: ({ code, message }) => resolve({ code, message }),
        });
      }),
    );
  return { simulator, peer, logged, contacts, greet };
}

t.test('a peer that dials is admitted only from a neighbouring release (N13)', async (t) => {
  for (const protocol of ['raft', 'snapshot'] as const) {
    const { greet, contacts } = await setUp();
    t.strictSame(await greet(UNNUMBERED, protocol), rejectionOf('0.9 or older'));
    for (const release of [RELEASE_NUMBER - 2, RELEASE_NUMBER + 2]) {
      t.strictSame(await greet(numbered(release), protocol), rejectionOf(`0.${release}`));
    }
    t.strictSame(contacts, [], 'no log of a rejected peer is recorded');
    for (const release of [RELEASE_NUMBER - 1, RELEASE_NUMBER, RELEASE_NUMBER + 1]) {
      t.equal(await greet(numbered(release), protocol), RELEASE_NUMBER);
    }
  }
});

t.test('a peer that is dialled is rejected too, and that is logged once a minute', async (t) => {
  const { simulator, peer, logged, contacts, greet } = await setUp();
  const closes: CloseReason[] = [];
  await peer.listen('b:1', (link) => ({
    onFrame: () => link.send(UNNUMBERED),
    onClose: (reason) => closes.push(reason),
  }));
  await simulator.runFor(30_000);
  await greet(UNNUMBERED);
  const rejection = rejectionOf('0.9 or older');
  t.ok(closes.length > 100);
  t.match(closes.at(-1), rejection);
  t.strictSame(contacts, []);
  t.strictSame(logged, [rejection.message]);
  t.ok(rejection.message.length <= 120, 'a close frame carries it whole');
});

t.test('the rejection is logged also after the peer has asked for a credential', async (t) => {
  const { simulator, peer, logged, greet } = await setUp();
  await peer.listen('b:1', (link) => ({
    onFrame: () => link.close(CLOSE_CODES.unknownMember, UNDIALLED),
    onClose: () => undefined,
  }));
  await simulator.runFor(5_000);
  await greet(UNNUMBERED);
  t.strictSame(logged, [UNDIALLED, rejectionOf('0.9 or older').message]);
});

t.test('a member logs why a later release rejects it', async (t) => {
  const { simulator, peer, logged } = await setUp();
  const { code, message } = rejectionOf('0.99');
  await peer.listen('b:1', (link) => ({
    onFrame: () => link.close(code, message),
    onClose: () => undefined,
  }));
  await simulator.runFor(30_000);
  t.strictSame(logged, [message]);
});

t.test('an unlisted peer is rejected for its release', async (t) => {
  const { greet, logged } = await setUp({ peers: [] });
  const rejection = rejectionOf('0.9 or older');
  t.strictSame(await greet(UNNUMBERED), rejection);
  t.strictSame(logged, [rejection.message]);
});

t.test('a member of a replaced cluster is dismissed, whatever its release', async (t) => {
  const formerClusters = { ids: () => [CLUSTER_ID], learn: () => undefined };
  const { greet } = await setUp({ formerClusters });
  t.match(await greet(UNNUMBERED), { code: CLOSE_CODES.removedMember });
});

t.test("a program's own transport checks the release too", async (t) => {
  const { greet } = await setUp({ runs: undefined });
  t.strictSame(await greet(UNNUMBERED), rejectionOf('0.9 or older'));
  t.equal(await greet(numbered(RELEASE_NUMBER - 1)), RELEASE_NUMBER);
});
