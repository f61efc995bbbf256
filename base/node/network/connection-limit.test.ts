/** A port whose clients have used their share, which a tiny limit brings about at once. */
import { once } from 'node:events';
import { connect } from 'node:net';
import t, { type Test } from 'tap';
import { nullLogger } from '../../ports/logger';
import type { Protocol } from '../../ports/network';
import { ManualClock } from '../../test-support/manual-clock';
import { parseAddress, type HostPort } from './address';
import { createAuthority, issueCertificate } from '../certificates/certificates';
import { ConnectionLimit } from './connection-limit';
import { withDescriptors } from '../disk/descriptor-wait';
import { RealClock } from '../real-clock';
import { WsNetwork, type WsNetworkOptions } from './ws-network';

type Security = WsNetworkOptions['security'];
const PLAIN = { kind: 'plaintext' } as const;

/** A limit that leaves room for two undecided connections and two peers. */
const limitOf = (clock = new ManualClock()): ConnectionLimit =>
  new ConnectionLimit({ clock, logger: nullLogger, openFilesLimit: 24 });

async function listen(t: Test, options: WsNetworkOptions): Promise<string> {
  const listener = await new WsNetwork(options).listen('127.0.0.1:0', (link) => {
    link.send(Uint8Array.of(1));
    return { onFrame: (frame) => void link.send(frame.slice()), onClose: () => undefined };
  });
  t.teardown(() => listener.close());
  return listener.address;
}

/** Resolves with "served", or why the link was closed. A link that is served stays open. */
function dial(options: WsNetworkOptions, address: string, protocol: Protocol): Promise<string> {
  return new Promise((resolve) => {
    new WsNetwork(options).dial(address, protocol, {
      onFrame: () => resolve('served'),
      onClose: ({ message }) => resolve(message),
    });
  });
}

t.test('a shared port serves some peers, and no clients', async (t) => {
  const address = await listen(t, { security: PLAIN, connections: limitOf() });
  const member = { security: PLAIN, connections: limitOf() };
  t.equal(await dial({ security: PLAIN }, address, 'kv'), 'too many connections');
  t.equal(
    await dial({ security: PLAIN }, address, 'raft'),
    'served',
    'a peer without a limit of its own',
  );
  t.equal(await dial(member, address, 'kv'), 'served', 'a forwarded call');
  t.equal(await dial(member, address, 'raft'), 'too many connections');
});

t.test('separate ports go by their side', async (t) => {
  const member = { security: PLAIN, connections: limitOf() };
  t.equal(
    await dial({ security: PLAIN }, await listen(t, { ...member, side: 'peer' }), 'kv'),
    'served',
  );
  t.equal(
    await dial(member, await listen(t, { ...member, side: 'client' }), 'kv'),
    'too many connections',
  );
});

t.test('with TLS the certificate decides, and idle sockets make room', async (t) => {
  const validity = { nowMs: Date.now(), validDays: 1 };
  const ca = await createAuthority({ commonName: 'ca', ...validity });
  const securityOf = async (name: string): Promise<Security> => {
    const names = { commonName: name, organizations: [], dnsNames: [name], ipAddresses: [] };
    const pair = await issueCertificate(ca, {
      ...names,
      ...validity,
      usages: ['server', 'client'],
    });
    return { kind: 'tls', peerName: 'peer', identity: { ...pair, authority: ca.certificate } };
  };
  const [peer, client] = await Promise.all([securityOf('peer'), securityOf('client')]);
  const clock = new ManualClock();
  const address = await listen(t, { security: peer, connections: limitOf(clock) });
  const idle = async (): Promise<{ closed: Promise<unknown> }> => {
    const socket = connect(parseAddress(address) as HostPort).resume();
    await once(socket, 'connect');
    return { closed: once(socket, 'close') };
  };
  const first = await idle();
  const second = await idle();
  t.equal(await dial({ security: peer }, address, 'raft'), 'served');
  await first.closed;
  clock.advance(5_000);
  await second.closed;
  t.equal(await dial({ security: client }, address, 'raft'), 'too many connections');
});

t.test('a file operation waits for a descriptor, unless it is stopped', async (t) => {
  const stop = new AbortController();
  const wait = { clock: new RealClock(), logger: nullLogger, signal: stop.signal };
  const failing =
    (...codes: string[]) =>
    (): Promise<string> => {
      const code = codes.shift();
      return code
        ? Promise.reject(Object.assign(new Error(code), { code }))
        : Promise.resolve('open');
    };
  t.equal(await withDescriptors(wait, failing('EMFILE', 'ENFILE')), 'open');
  await t.rejects(withDescriptors(wait, failing('EMFILE', 'EIO')), { code: 'EIO' });
  stop.abort();
  await t.rejects(withDescriptors(wait, failing('EMFILE')), { code: 'EMFILE' });
});
