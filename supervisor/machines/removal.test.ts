/** A removal withdraws a machine's access to the store (S89). */
import { once } from 'node:events';
import { cpSync, mkdtempSync, readFileSync } from 'node:fs';
import { request } from 'node:https';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { RealClock, systemRandom } from '../../base/node';
import { delay } from '../../base/ports/clock';
import { nullLogger } from '../../base/ports/logger';
import { reserveAddress } from '../../base/test-support/free-ports';
import { Auth, Cluster, KV, Watch } from '../../store/etcd/proto';
import { recordOf } from '../../store/replica/withdrawal/records';
import { renewCertificates } from '../../admin/certificates';
import { addMember, listMembers, memberOf, promoteMember, removeMember } from '../../admin/members';
import { dataPaths, type ClusterFile } from '../../setup/data-dir/data-directory';
import { Issuer } from '../../setup/pki/issuer';
import { loadAuthorities, peerNameOf, pkiPaths } from '../../setup/pki/pki';
import { memberProfile, storeClientProfile } from '../../setup/pki/profiles';
import { startReplica } from '../../runtime/replica/start-replica';
import { etcdCaller, type Files } from '../../runtime/replica/test-support/real-members';
import { connectStore } from '../../runtime/store-entry';
import { bundleDirectory } from '../../setup/machines/admin-directory';
import { initCluster } from '../../setup/machines/init';

const context = { clock: new RealClock(), random: systemRandom().random, logger: nullLogger };
const REJECTED = /certificate of a removed member/;
const key = utf8('k');
const directory = t.testdir();

/** Gives each bundle certificates without a member ID, as 0.9.0 did. */
async function withoutIds(dataDir: string, { clusterId, members }: ClusterFile): Promise<void> {
  const issuer = new Issuer({ nowMs: Date.now(), renewAll: true });
  const { store } = await loadAuthorities(issuer, pkiPaths(dataPaths(dataDir).pki), clusterId);
  for (const member of members) {
    const pki = pkiPaths(dataPaths(bundleDirectory(dataDir, member.name)).pki);
    const profile = memberProfile(clusterId, member);
    const dnsNames = profile.dnsNames.slice(0, -1);
    await issuer.leaf(pki.member(member.name), store, { ...profile, dnsNames });
    await issuer.leaf(pki.storeClient, store, storeClientProfile(clusterId));
  }
  issuer.write();
}

/** Three machines, each on a copy of its bundle. */
async function started(t: Test, hasIds = true) {
  const root = mkdtempSync(join(directory, 'cluster-'));
  const dataDir = join(root, 'prod');
  const members = await Promise.all(
    ['a', 'b', 'c'].map(async (name) => ({ name, address: await reserveAddress() })),
  );
  const cluster = await initCluster({ dataDir, members });
  if (!hasIds) await withoutIds(dataDir, cluster);
  const start = async (name: string, folder = name) => {
    const bundle = join(root, folder);
    cpSync(bundleDirectory(dataDir, name), bundle, { recursive: true });
    const running = await startReplica({ name, dataDir: bundle, profile: 'default' }, context);
    t.teardown(() => running.close());
    const filesOf = (file: string): Files => ({
      ca: join(bundle, 'pki/store-ca.crt'),
      cert: join(bundle, `pki/${file}.crt`),
      key: join(bundle, `pki/${file}.key`),
    });
    const { address } = running.replica;
    const certificates = { client: filesOf('store-client'), member: filesOf(`member-${name}`) };
    const ended = running.ended!.catch((error: unknown) => error);
    return { ...running, ...certificates, ended, address, bundle };
  };
  const machines = await Promise.all([start('a'), start('b'), start('c')]);
  const connect = (files: Files, address = machines[0].address, requestTimeoutMs = 10_000) => {
    const peerName = peerNameOf(cluster.clusterId);
    const client = connectStore({
      endpoints: [address],
      ...files,
      peerName,
      requestTimeoutMs,
    });
    t.teardown(() => client.close());
    return client;
  };
  /** A client retries until its timeout, so that is short. */
  const rejects = (files: Files, address?: string) =>
    t.rejects(connect(files, address, 1_000).get(key), REJECTED);
  await using admin = connectStore({ dataDir });
  await admin.put(key, '');
  return { dataDir, cluster, machines, start, connect, rejects };
}

async function gatewayStatus(address: string, files: Files): Promise<number | undefined> {
  const [ca, cert, key] = [files.ca, files.cert, files.key].map((path) => readFileSync(path));
  const sent = request(`https://${address}/v3/kv/range`, { method: 'POST', ca, cert, key });
  const [response] = (await once(sent.end('{"key":"aw=="}'), 'response')) as [IncomingMessage];
  return response.resume().statusCode;
}

for (const hasIds of [true, false]) {
  t.test(`only the successor of a removed machine has access; IDs: ${hasIds}`, async (t) => {
    const { dataDir, machines, start, connect, rejects } = await started(t, hasIds);
    const [a, b, c] = machines;
    const open = [c.client, c.member].map((files) => connect(files, a.address, 2_000));
    for (const client of open) await client.get(key);
    const stream = etcdCaller(t, a.address, c.client).open(Watch.watch, {});
    const closed = once(stream, 'error');
    stream.write({ createRequest: { key } });
    await once(stream, 'data');
    t.equal(await gatewayStatus(a.address, c.client), 200);

    // The machine never gets these.
    await renewCertificates(dataDir, Date.now());
    await removeMember('c', { dataDir });
    await closed;
    t.match(await c.ended, { code: 'STORE_MEMBER_REMOVED' });
    await c.close();
    await addMember('c', { dataDir, address: c.address });
    const next = await start('c', 'next');
    await promoteMember('c', { dataDir, wait: true });

    await Promise.all([
      ...open.map((client) => t.rejects(client.get(key), REJECTED)),
      rejects(c.client, next.address),
      t.rejects(etcdCaller(t, b.address, c.member).ask(KV.range, { key })),
    ]);
    t.equal(await gatewayStatus(a.address, c.client), 403);
    for (const files of [next.client, next.member, b.client]) {
      await t.resolves(connect(files).get(key));
    }
  });
}

t.test('a machine that removes itself gets the response, and loses its access', async (t) => {
  const { machines, rejects } = await started(t);
  const [, , c] = machines;
  await t.resolves(removeMember('c', { dataDir: c.bundle }));
  await c.ended;
  await rejects(c.client);
});

t.test("a removal through the member's own etcd API withdraws its access", async (t) => {
  const { machines, rejects, cluster } = await started(t);
  const index = machines.findIndex(({ replica }) => !replica.figures().isLeader);
  const gone = machines[index]!;
  const other = machines[(index + 1) % 3]!;
  const { memberId } = cluster.members[index]!;
  const removal = etcdCaller(t, gone.address, other.client).ask(Cluster.memberRemove, { memberId });
  await t.resolves(removal);
  await gone.ended;
  await rejects(gone.client, other.address);
});

t.test("a running member's removal withdraws its access, though it asks itself", async (t) => {
  const { machines, rejects, connect, cluster } = await started(t);
  const index = machines.findIndex(({ replica }) => !replica.figures().isLeader);
  const gone = machines[index]!;
  const leader = machines.find(({ replica }) => replica.figures().isLeader)!;
  await connect(gone.member, leader.address).memberRemove(cluster.members[index]!.memberId);
  await gone.ended;
  await rejects(gone.client, leader.address);
});

t.test('a refused or interrupted removal, and a healing, withdraw nothing', async (t) => {
  const { dataDir, machines, connect, cluster } = await started(t);
  const [a, , c] = machines;
  const { memberId } = cluster.members[2]!;
  const interrupted = recordOf({ memberId, name: 'c' });
  await etcdCaller(t, a.address, a.client).ask(Auth.roleAdd, { name: interrupted });
  await c.close();
  // A member heals only once the leader finds its former self inactive.
  const isInactive = async (): Promise<boolean> => {
    const list = await listMembers({ dataDir });
    return list.memberId === list.leaderId && !memberOf(list, 'c').isActive;
  };
  while (!(await isInactive())) await delay(context.clock, 100);
  await connect(c.member).memberRemove(memberId);
  await removeMember('b', { dataDir });
  await t.rejects(removeMember('a', { dataDir }), { code: 'STORE_MEMBER_REFUSED' });
  await t.resolves(connect(c.client).get(key));
  const { roles } = await etcdCaller(t, a.address, a.client).ask(Auth.roleList, {});
  t.match(roles, { length: 1, 0: /name=b,/ });
});
