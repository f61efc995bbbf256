/** Members that share a peer certificate, as in the chart, after the removal of one (S89). */
import { EventEmitter, once } from 'node:events';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { RealClock, systemRandom, WsNetwork } from '../../../base/node';
import { nullLogger, type Logger } from '../../../base/ports/logger';
import { pollUntil } from '../../../base/test-support/wait';
import { RAFT_PROFILES } from '../../../raft';
import { Auth, Cluster, Lease, Maintenance } from '../../../store/etcd/proto';
import { createKvClient, openRemoteSnapshot, withLogin } from '../../../store/wire';
import { etcdCaller, newAuthority, planMembers } from '../../replica/test-support/real-members';
import { startEtcdMember } from './start-member';

const NOT_ADDED = /Add this member with etcdctl member add/;
const root = t.testdir();
const certificate = newAuthority(root, 'peers').then((issue) => issue('peer'));
const clock = new RealClock();

/** Starts the member `m${index}` with self-healing. `log` emits each message. */
async function start(t: Test, addresses: string[], index: number, log = new EventEmitter()) {
  const emit: Logger['info'] = (message, fields) => void log.emit(message, fields);
  const serving = once(log, 'serving clients');
  const url = `https://${addresses[index]!}`;
  const bootstrap = {
    name: `m${index}`,
    dataDir: join(root, `m${index}`),
    initialCluster: addresses.map((each, i) => `m${i}=https://${each}`).join(),
    initialAdvertisePeerUrls: url,
    isExisting: false,
    discovery: [],
  };
  const ports = {
    peer: { listenUrls: [url], tls: await certificate },
    client: { listenUrls: ['http://127.0.0.1:0'] },
  };
  const member = await startEtcdMember(
    { bootstrap, ports, selfHeal: true, tuning: { raft: RAFT_PROFILES.default } },
    { clock, random: systemRandom().random, logger: { ...nullLogger, info: emit, warn: emit } },
  );
  t.teardown(() => member.close());
  await serving;
  const etcd = etcdCaller(t, member.clientUrls![0]!.replace('http://', ''));
  const { header, leader } = await etcd.ask(Maintenance.status, {});
  const { memberId } = header!;
  return {
    ...member,
    etcd,
    memberId,
    isLeader: leader === memberId,
    dataDir: bootstrap.dataDir,
    address: addresses[index]!,
  };
}

/** A program that has nothing but the members' certificate. */
async function outsider(t: Test, address: string) {
  const { ca, cert, key } = await certificate;
  const read = (path: string): string => readFileSync(path, 'utf8');
  const identity = { authority: read(ca), certificate: read(cert), key: read(key) };
  const network = new WsNetwork({ security: { kind: 'tls', identity } });
  const { random } = systemRandom();
  const client = createKvClient({ network, clock, random, endpoints: [address] });
  t.teardown(() => client.close());
  const download = async (): Promise<void> => {
    const asMember = { network: withLogin(network, { isMember: true }), clock, address };
    const request = { serializable: true, withSessions: true, silenceMs: 10_000 };
    (await openRemoteSnapshot({ ...asMember, ...request })).close();
  };
  return { client, download };
}

t.test('a removed member gets nothing until an administrator adds it', async (t) => {
  const planned = (await planMembers(4)).map(({ address }) => address);
  const addresses = planned.slice(0, 3);
  const members = await Promise.all([0, 1, 2].map((index) => start(t, addresses, index)));
  const leader = members.find(({ isLeader }) => isLeader)!;
  const [follower, gone] = members.filter((each) => each !== leader);
  const { client, download } = await outsider(t, leader.address);
  await t.resolves(download(), 'before a removal, the certificate is enough');

  const { memberId } = gone!;
  await gone!.close();
  await follower!.etcd.ask(Cluster.memberRemove, { memberId });
  await pollUntil(async () => (await client.memberList()).hasWithdrawals === true, 'it counts');
  const { memberId: followerId } = follower!;
  const elsewhere = { memberId: '00000000000000aa', name: 'x', address: planned[3]! };
  await t.rejects(download(), NOT_ADDED);
  await t.rejects(client.memberAdd(elsewhere), NOT_ADDED);
  await t.rejects(client.memberRemove(followerId), NOT_ADDED);
  await t.rejects(client.memberMove(followerId, elsewhere.address), NOT_ADDED);
  await t.rejects(client.atLeader.leaseList(), NOT_ADDED);
  await t.resolves(follower!.etcd.ask(Lease.leases, {}), 'members still forward calls');

  rmSync(gone!.dataDir, { recursive: true });
  const log = new EventEmitter();
  const isRefused = new Promise<void>((resolve) => {
    log.on('waiting to found or rejoin the cluster', ({ reason }: { reason: string }) => {
      if (NOT_ADDED.test(reason)) resolve();
    });
  });
  const next = start(t, addresses, members.indexOf(gone!), log);
  await Promise.race([isRefused, next]);
  t.equal((await client.memberList()).members.length, 2, 'an empty start does not join');

  const peerUrls = [`https://${gone!.address}`];
  await follower!.etcd.ask(Cluster.memberAdd, { peerUrls });
  const { etcd } = await next;
  const { roles } = await etcd.ask(Auth.roleList, {});
  t.match(roles, { length: 1, 0: /^keelson-withdrawn:/ }, 'it has healed the added member');

  await follower!.close();
  rmSync(join(follower!.dataDir, 'keelson/state'), { recursive: true });
  const rebuilt = once(log, 'state rebuild complete');
  await start(t, addresses, members.indexOf(follower!), log);
  await t.resolves(rebuilt, 'a member can still fetch a state');
});
