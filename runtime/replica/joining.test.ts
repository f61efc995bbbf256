/** Real members with authentication and no peer certificates: who may join, and who is a peer. */
import { once } from 'node:events';
import { readdirSync, readFileSync } from 'node:fs';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { RealClock, realCredentials, WsNetwork } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import type { Protocol } from '../../base/ports/network';
import { SeededRandom } from '../../base/ports/random';
import { RELEASE_NUMBER } from '../../base/releases';
import { encodeHello, type Hello } from '../../raft/transport/codec';
import { CLOSE_CODES } from '../../raft/transport/hello';
import { HELLO_SCHEMA } from '../../store/replica';
import { Auth, KV } from '../../store/etcd/proto';
import { enterService } from '../../store/replica/membership/promotion';
import { openRemoteSnapshot } from '../../store/wire';
import { memberOptions } from '../library/store/test-support';
import type { NamedMember } from '../../setup/settings/options';
import { connectStore, openStore } from '../store-entry';
import type { ReplicaPorts } from './ports';
import { startReplica, type RunningReplica, type StartReplicaOptions } from './start-replica';
import {
  CLUSTER_ID,
  etcdCaller,
  newAuthority,
  planMembers,
  startMember,
} from './test-support/real-members';

const directory = t.testdir();
const NEW_ID = '00000000000000ee';
const denied = (message: RegExp) => ({ code: 'STORE_AUTH_REFUSED', message });
const NO_USER = denied(/Cannot join the cluster: authentication is enabled.*--join-user.*joinUser/);

/** Root has the password `ro:ot`, and eve no role. */
async function enable(t: Test, { clientUrls, replica }: RunningReplica): Promise<void> {
  const caller = etcdCaller(t, clientUrls ? new URL(clientUrls[0]!).host : replica.address);
  await caller.ask(KV.put, { key: utf8('secret'), value: utf8('42') });
  await caller.ask(Auth.userAdd, { name: 'root', password: 'ro:ot' });
  await caller.ask(Auth.userAdd, { name: 'eve', password: 'eve' });
  await caller.ask(Auth.userGrantRole, { user: 'root', role: 'root' });
  await caller.ask(Auth.authEnable, {});
}

function starter(t: Test, folder: string, portsOf?: (address: string) => ReplicaPorts) {
  return (
    members: readonly NamedMember[],
    index: number,
    extra: Partial<StartReplicaOptions> = {},
  ) => {
    const { name, address } = members[index]!;
    const network = portsOf ? { ports: portsOf(address) } : { insecurePlaintext: true };
    return startMember(t, {
      name,
      dataDir: join(directory, folder),
      members,
      ...network,
      ...extra,
    });
  };
}

async function secretAt({ replica }: RunningReplica): Promise<string> {
  for (;;) {
    const read = await replica.kv.get(utf8('secret')).catch((error: unknown) => {
      if ((error as { retriable?: boolean }).retriable !== true) throw error;
    });
    if (read !== undefined) return Buffer.from(read.keyValue!.value).toString();
  }
}

/** Adds `member` with the ID `NEW_ID`, and returns the list that it starts with. */
async function add({ replica }: RunningReplica, member: NamedMember): Promise<NamedMember[]> {
  const { members } = await replica.membership.memberAdd({ ...member, memberId: NEW_ID });
  return members
    .map(({ name, memberId, address }) => ({ name, memberId, address }))
    .sort((a, b) => a.name.localeCompare(b.name));
}

t.test('openStore joins only as root, and needs no password afterwards', async (t) => {
  const planned = await planMembers(2);
  const first = await starter(t, 'library')(planned.slice(0, 1), 0);
  await enable(t, first);
  const members = Object.fromEntries(planned.map(({ name, address }) => [name, address]));
  const options = { ...memberOptions(join(directory, 'library'), 'm1', members), join: true };
  const as = (joinUser: string, joinPassword: string) =>
    openStore({ ...options, joinUser, joinPassword });
  await t.rejects(openStore(options), NO_USER);
  await t.rejects(as('root', 'wrong'), denied(/Cannot join the cluster as root: .*password/));
  await t.rejects(as('eve', 'eve'), denied(/as eve: .*permission denied/));
  await t.rejects(openStore({ ...options, joinUser: 'root' }), /go together/);
  await t.rejects(as('root', 1234 as never), /"joinPassword" must be a string$/);
  t.equal((await first.replica.membership.memberList()).members.length, 1);

  await (await as('root', 'ro:ot')).close();
  await using again = await openStore(options);
  await again.ready();
  t.equal(String((await again.get('secret')).keyValue?.value), '42');
  for (const file of readdirSync(options.directory, { recursive: true, withFileTypes: true })) {
    if (!file.name.endsWith('.json')) continue;
    t.notMatch(readFileSync(join(file.parentPath, file.name), 'utf8'), 'ro:ot');
  }
});

const client = { listenUrls: ['http://127.0.0.1:0'] };

for (const kind of ['shared', 'http', 'https', 'certified'] as const) {
  t.test(`an added member starts on a peer port that is ${kind}`, async (t) => {
    const { ca, ...pair } = await (await newAuthority(directory, kind))('peer');
    const tls = { ...pair, ...(kind === 'certified' ? { ca } : { selfSignedDays: 365 }) };
    const portsOf = (address: string): ReplicaPorts =>
      kind === 'http'
        ? { client, peer: { listenUrls: [`http://${address}`] } }
        : { client, peer: { listenUrls: [`https://${address}`], tls } };
    const start = starter(t, kind, kind === 'shared' ? undefined : portsOf);
    const planned = await planMembers(2);
    const first = await start(planned.slice(0, 1), 0);
    await enable(t, first);
    const members = await add(first, planned[1]!);
    if (kind !== 'certified') {
      const anonymous = await start(members, 1, { join: true });
      await t.rejects(anonymous.ended!, NO_USER);
      t.equal(anonymous.replica.kv.localRevision(), 1, 'it has received nothing');
      await anonymous.close();
    }
    const joinUser = kind === 'certified' ? '' : 'root:ro:ot';
    t.equal(await secretAt(await start(members, 1, { join: true, joinUser })), '42');
  });
}

t.test(
  "with one CA, a client's certificate admits a member only while there are no users",
  async (t) => {
    const issue = await newAuthority(directory, 'one-ca');
    const tls = await issue('member');
    const eve = await issue('eve');
    const listenUrls = ['http://127.0.0.1:0', 'https://127.0.0.1:0'];
    const start = starter(t, 'one-ca', (address) => ({
      client: { listenUrls, tls },
      peer: { listenUrls: [`https://${address}`], tls },
    }));
    const planned = await planMembers(2);
    const first = await start(planned.slice(0, 1), 0);
    const identity = {
      authority: readFileSync(eve.ca, 'utf8'),
      certificate: readFileSync(eve.cert, 'utf8'),
      key: readFileSync(eve.key, 'utf8'),
    };
    const network = new WsNetwork({ security: { kind: 'tls', identity } });
    const download = async () => {
      const source = { network, clock: new RealClock(), address: planned[0]!.address };
      const request = { serializable: true, withSessions: true, silenceMs: 20_000 };
      (await openRemoteSnapshot({ ...source, ...request })).close();
    };
    await t.resolves(download(), "kubeadm's members have nothing but their certificates");
    await enable(t, first);
    await t.rejects(download(), { code: 'STORE_AUTH_REFUSED' });

    const members = await add(first, planned[1]!);
    const anonymous = await start(members, 1, { join: true });
    await t.rejects(anonymous.ended!, NO_USER);
    t.equal(anonymous.replica.kv.localRevision(), 1, 'it has received nothing');
    await anonymous.close();
    const second = await start(members, 1, { join: true, joinUser: 'root:ro:ot' });
    t.equal(await secretAt(second), '42');
    await second.close();
    const again = await start(members, 1, { join: true });
    const { leaseId } = await first.replica.kv.grantLease(60);
    await again.replica.kv.currentRevision();
    t.has(await again.replica.kv.keepAliveLease(leaseId), { ttlSeconds: 60 }, 'it forwards calls');
  },
);

/** Sends one hello, and resolves with `accepted` or the reason for closing. */
function greet(address: string, protocol: Protocol, hello: Hello) {
  return new Promise((resolve) => {
    const link = new WsNetwork({ security: { kind: 'plaintext' } }).dial(address, protocol, {
      onOpen: () => link.send(encodeHello(hello)),
      onFrame: () => {
        resolve('accepted');
        link.close(1000, 'done');
      },
      onClose: resolve,
    });
  });
}

t.test('a hello needs a proof, which a log ID is not', async (t) => {
  const planned = await planMembers(4);
  const start = starter(t, 'hello');
  const founders = planned.slice(0, 3);
  const [first, second] = await Promise.all([start(founders, 0), start(founders, 1)]);
  await enable(t, first);
  await first.replica.kv.currentRevision();
  const { address } = first.replica;
  const listAs = async (user: string, password: string) => {
    await using store = connectStore({
      endpoints: [address],
      insecurePlaintext: true,
      user,
      password,
    });
    return (await store.memberList()).members.toSorted((a, b) => a.name.localeCompare(b.name));
  };
  const [own, started, unstarted] = await listAs('root', 'ro:ot');
  const shown = (await listAs('eve', 'eve'))[1]!.logId!;
  const common = {
    versionMin: 1,
    versionMax: 1,
    release: RELEASE_NUMBER,
    clusterId: CLUSTER_ID,
    expectedPeerId: own!.memberId,
  };
  const hello = {
    ...common,
    logId: shown,
    incarnation: 1,
    storeSchema: HELLO_SCHEMA,
    address: planned[3]!.address,
  };
  for (const protocol of ['raft', 'snapshot'] as const) {
    for (const extra of [{}, { proof: ' ' }, { proof: 'made up' }]) {
      const as = (memberId: string) => greet(address, protocol, { ...hello, ...extra, memberId });
      t.match(await as(NEW_ID), { code: CLOSE_CODES.certificate }, 'a stranger');
      t.match(await as(unstarted!.memberId), { code: CLOSE_CODES.unknownMember }, 'a late founder');
      const refusal = await as(started!.memberId);
      t.match(refusal, { code: CLOSE_CODES.otherLog }, 'a running member');
      t.notMatch(JSON.stringify(refusal), started!.logId!);
    }
  }
  t.equal(await secretAt(await start(founders, 2)), '42', 'the late founder, at its address');
  await second.close();
  const real = { ...hello, memberId: started!.memberId, logId: started!.logId! };
  const proof = `  ${realCredentials().sign(`pass ${NEW_ID}`, own!.logId!)}`;
  for (const protocol of ['raft', 'snapshot'] as const) {
    for (const extra of [{}, { proof: ' ' }, { incarnation: 99 }]) {
      const refusal = await greet(address, protocol, { ...real, ...extra });
      t.match(refusal, { code: CLOSE_CODES.unknownMember }, "a peer's log ID");
    }
    const refusal = await greet(address, protocol, { ...hello, memberId: NEW_ID, proof });
    t.match(refusal, { code: CLOSE_CODES.certificate }, "the member's own log ID");
  }
  const ticket = first.replica.keys!.ticket(real.memberId, first.replica.kv.auth());
  t.equal(await greet(address, 'raft', { ...real, proof: `${ticket} ` }), 'accepted', 'control');
});

t.test('a member that has missed a new secret returns, although all keys are new', async (t) => {
  const planned = await planMembers(3);
  const start = starter(t, 'missed');
  const [a, b, c] = await Promise.all([start(planned, 0), start(planned, 1), start(planned, 2)]);
  await enable(t, a);
  await secretAt(c);
  await c.close();
  await secretAt(a);
  await a.replica.kv.changeAuth({ kind: 'disable' });
  await a.replica.kv.changeAuth({ kind: 'enable', tokenSecret: realCredentials().makeSecret() });
  await a.close();
  await b.close();
  const [, returned] = await Promise.all([start(planned, 0), start(planned, 2)]);
  t.equal(await secretAt(returned), '42');
});

t.test('a new member that has no state yet answers only the members that it dials', async (t) => {
  const planned = await planMembers(3);
  const start = starter(t, 'empty');
  const first = await start(planned.slice(0, 1), 0);
  await enable(t, first);
  const members = await add(first, planned[1]!);
  await first.close();
  const joiner = await start(members, 1, { join: true, joinUser: 'root:ro:ot' });
  const hello = {
    versionMin: 1,
    versionMax: 1,
    release: RELEASE_NUMBER,
    clusterId: CLUSTER_ID,
    expectedPeerId: NEW_ID,
    logId: '00000000000000aa',
    incarnation: 1,
    storeSchema: HELLO_SCHEMA,
    address: planned[2]!.address,
  };
  const as = (memberId: string) => {
    const proof = `${realCredentials().sign(`ticket ${memberId}`, '')} `;
    return greet(joiner.replica.address, 'raft', { ...hello, memberId, proof });
  };
  t.match(await as('00000000000000dd'), { code: CLOSE_CODES.certificate }, 'a stranger');
  t.match(await as(members[0]!.memberId!), { code: CLOSE_CODES.unknownMember }, 'a listed ID');
  if (!t.passing()) return;
  await start(planned.slice(0, 1), 0);
  t.equal(await secretAt(joiner), '42');
  await joiner.close();
  const files = readdirSync(join(directory, 'empty'), { recursive: true, encoding: 'utf8' });
  const records = files.filter((name) => name.endsWith('member.json'));
  const hasSeen = (name: string) =>
    readFileSync(join(directory, 'empty', name)).includes('authSeen');
  t.equal(records.filter(hasSeen).length, 2, 'for a restart');
});

t.test('a member that missed auth enable serves no key at its start', async (t) => {
  const planned = await planMembers(3);
  const start = starter(t, 'missed-enable');
  const [a, , c] = await Promise.all([start(planned, 0), start(planned, 1), start(planned, 2)]);
  const key = utf8('secret');
  await enterService(
    a.replica,
    { clock: new RealClock(), logger: nullLogger },
    new AbortController().signal,
  );
  await etcdCaller(t, a.replica.address).ask(KV.put, { key, value: utf8('42') });
  await secretAt(c);
  await c.close();
  await secretAt(a);
  await enable(t, a);
  const { replica } = await start(planned, 2);
  const body = JSON.stringify({ key: btoa('secret'), serializable: true });
  await Promise.all([
    t.rejects(etcdCaller(t, replica.address).ask(KV.range, { key, serializable: true })),
    fetch(`http://${replica.address}/v3/kv/range`, { method: 'POST', body }).then(({ ok }) =>
      t.notOk(ok),
    ),
  ]);
});

t.test('clients of a member with a silent peer wait, and are then served', async (t) => {
  const planned = await planMembers(2);
  const silent = createServer((socket) => t.teardown(() => void socket.destroy()));
  const [host, port] = planned[1]!.address.split(':');
  await once(silent.listen(Number(port), host), 'listening');
  t.teardown(() => void silent.close());
  const { replica } = await starter(t, 'silent')(planned, 0);
  const url = `http://${replica.address}`;
  t.ok((await fetch(`${url}/livez`)).ok);
  t.ok(replica.hearing, 'a probe does not wait');
  await using client = connectStore({ endpoints: [replica.address], insecurePlaintext: true });
  const body = JSON.stringify({ key: btoa('k'), serializable: true });
  await Promise.all([
    t.resolves(client.get('k', { serializable: true })),
    t.resolves(
      etcdCaller(t, replica.address).ask(KV.range, { key: utf8('k'), serializable: true }),
    ),
    fetch(`${url}/v3/kv/range`, { method: 'POST', body }).then(({ ok }) => t.ok(ok)),
  ]);
});

t.test('a password that the cluster does not need is no obstacle', async (t) => {
  const planned = await planMembers(2);
  const start = starter(t, 'unneeded');
  const first = await start(planned.slice(0, 1), 0);
  await etcdCaller(t, first.replica.address).ask(KV.put, {
    key: utf8('secret'),
    value: utf8('42'),
  });
  const members = await add(first, planned[1]!);
  t.equal(await secretAt(await start(members, 1, { join: true, joinUser: 'root:any' })), '42');
});

t.test('the log ID does not follow from the seed that a member logs', async (t) => {
  const logIds = new Set<string | undefined>();
  for (const folder of ['seed-1', 'seed-2']) {
    const dataDir = join(directory, folder);
    const place = { name: 'm0', dataDir, memberDir: dataDir, members: await planMembers(1) };
    const member = await startReplica(
      { ...place, clusterId: CLUSTER_ID, profile: 'default', insecurePlaintext: true },
      { clock: new RealClock(), random: new SeededRandom('logged'), logger: nullLogger },
    );
    t.teardown(() => member.close());
    let logId;
    while (logId === undefined) {
      await member.replica.kv.currentRevision().catch(() => undefined);
      await setImmediate();
      logId = (await member.replica.membership.memberList()).members[0]?.logId;
    }
    logIds.add(logId);
  }
  t.equal(logIds.size, 2);
});
