/** What a peer port without certificates still keeps out. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { createConnection, createServer, type AddressInfo } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { promisify } from 'node:util';
import t, { type Test } from 'tap';
import { seal } from '../../../base/encoding/sealed-json';
import { RealClock, realCredentials, systemRandom, WsNetwork } from '../../../base/node';
import { relayAsStranger } from '../../../base/node/network/same-user/test-support';
import { nullLogger } from '../../../base/ports/logger';
import { pollUntil } from '../../../base/test-support/wait';
import { createKvClient, withLogin } from '../../../store/wire';
import type { ClientPorts } from '../../replica/ports';
import { newAuthority, planMembers, startMember } from '../../replica/test-support/real-members';
import { askPeers, storedAccess } from './peer-access';
import { enableAuthentication } from './root-password';

const root = t.testdir();
const OTHER_UID = 65534;
const OPEN = { listenUrls: ['http://127.0.0.1:0'] };

async function start(t: Test, name: string, client: ClientPorts, logger = nullLogger) {
  const { address } = (await planMembers(1))[0]!;
  const ports = { peer: { listenUrls: [`http://${address}`] }, client };
  const members = [{ name, address }];
  const options = { name, dataDir: root, members, ports, selfHeal: true };
  const { replica } = await startMember(t, options, logger);
  await pollUntil(async () => (await replica.kv.status()).role === 'leader', 'it leads');
  return { replica, address };
}

t.test("a healing needs root's password, which does not undo a removal (S89)", async (t) => {
  const { replica, address } = await start(t, 'a', OPEN);
  await enableAuthentication(replica, 'pw', realCredentials(4), nullLogger);
  const connect = (login: Parameters<typeof withLogin>[1]) => {
    const network = withLogin(new WsNetwork({ security: { kind: 'plaintext' } }), login);
    const { random } = systemRandom();
    const client = createKvClient({
      network,
      clock: new RealClock(),
      random,
      endpoints: [address],
    });
    t.teardown(() => client.close());
    return client;
  };
  const stranger = connect({ isHealing: true });
  // On a peer port, a caller need not say that it heals.
  const healer = connect({ user: 'root', password: 'pw' });
  const b = { name: 'b', address: (await planMembers(1))[0]!.address };
  const [first, second, third] = ['aa', 'bb', 'cc'].map((id) => id.padStart(16, '0'));
  await t.rejects(stranger.memberAdd({ ...b, memberId: first! }), { code: 'STORE_AUTH_REFUSED' });
  await healer.memberAdd({ ...b, memberId: first! });
  await t.rejects(stranger.memberRemove(first!), { code: 'STORE_AUTH_REFUSED' });
  const isSilent = async () => (await healer.memberList()).members.some((it) => !it.isActive);
  await pollUntil(isSilent, 'b is silent');
  await healer.memberRemove(first!);
  await healer.memberAdd({ ...b, memberId: second! });

  await replica.membership.memberRemove(second!);
  await pollUntil(async () => (await healer.memberList()).hasWithdrawals === true, 'it counts');
  await t.rejects(healer.memberAdd({ ...b, memberId: third! }), /none can add itself/);
  await t.resolves(healer.memberList(), 'root keeps its other calls');
});

const skip = process.geteuid?.() !== 0 && 'needs root';

t.test('another user cannot use a peer port on loopback (N14)', { skip }, async (t) => {
  const tls = await (await newAuthority(root, 'clients'))('server');
  const askAs = async (uid: number, { address }: { address: string }): Promise<string> => {
    const script = `fetch('http://${address}/version').then((it) => it.text()).then(console.log)`;
    const options = { uid, cwd: '/', env: {} };
    return (await promisify(execFile)(process.execPath, ['-e', script], options)).stdout;
  };
  const certified = await start(t, 'certified', { listenUrls: ['https://127.0.0.1:0'], tls });
  t.match(await askAs(OTHER_UID, certified), /admits only uid 0.*certificates/);
  t.notMatch(await askAs(0, certified), /admits only/);
  t.match(
    await askAs(OTHER_UID, await start(t, 'open', OPEN)),
    /admits only/,
    'before auth enable',
  );
});

t.test("a member sends nothing to another user at a peer's address (N14)", { skip }, async (t) => {
  let log = '';
  const warn = (...line: unknown[]): void => void (log += JSON.stringify(line));
  const { replica } = await start(t, 'dialler', OPEN, { ...nullLogger, warn });
  let bytes = 0;
  const sink = createServer((socket) => {
    socket.on('data', ({ length }) => (bytes += length)).on('error', () => undefined);
  });
  t.teardown(() => void sink.close());
  await once(sink.listen(0, '127.0.0.1'), 'listening');
  const address = await relayAsStranger(t, `:${(sink.address() as AddressInfo).port}`);
  await replica.membership.memberAdd({ memberId: 'bb'.padStart(16, '0'), name: 'b', address });
  await pollUntil(() => log.includes('refused a connection') || bytes > 0, 'it has dialled');
  t.match(log, /another user \(uid 4321\) listens there.*https URLs and certificates/);
  t.equal(bytes, 0);
});

t.test("root's keelson status reaches the member of another user", { skip }, async (t) => {
  const member = await start(t, 'service', OPEN);
  // The member must see root as its caller, and the command another user as the listener.
  const port = Number(member.address.split(':')[1]);
  const asRoot = createServer((near) =>
    pipeline(near, createConnection(port, '127.0.0.1'), near, () => undefined),
  );
  t.teardown(() => void asRoot.close());
  await once(asRoot.listen(0, '127.0.0.1'), 'listening');
  const address = await relayAsStranger(t, `:${(asRoot.address() as AddressInfo).port}`);
  const memberId = 'aa'.padStart(16, '0');
  const peer = { listenUrls: [`http://${address}`] };
  const access = storedAccess({
    peer,
    memberId,
    members: [{ memberId, name: 'service', address }],
  });
  writeFileSync(join(root, 'member-hints.json'), seal({ access }));
  const { responses } = await askPeers(root, { clock: new RealClock(), ...systemRandom() });
  t.match(responses, [{ reachable: true }]);
});
