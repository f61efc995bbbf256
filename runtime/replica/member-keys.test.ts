/** Real members with authentication and no TLS: where tokens are valid, and who counts as a peer. */
import { once } from 'node:events';
import { cpSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { realCredentials } from '../../base/node';
import { nullLogger } from '../../base/ports/logger';
import { Auth, Cluster, KV, Lease } from '../../store/etcd/proto';
import type { EtcdCaller } from '../../store/test-support/etcd-member';
import type { NamedMember } from '../../setup/settings/options';
import { connectStore, openStore } from '../store-entry';
import { etcdCaller, planMembers, startMember } from './test-support/real-members';

const directory = t.testdir();
const key = utf8('k');
const ROOT = { name: 'root', password: 'root' };

async function start(t: Test, folder: string, members: readonly NamedMember[], index: number) {
  const { name, address } = members[index]!;
  const ports = {
    peer: { listenUrls: [`http://${address}`] },
    client: { listenUrls: ['http://127.0.0.1:0'] },
  };
  const member = await startMember(t, { name, dataDir: join(directory, folder), members, ports });
  return { ...member, address, caller: etcdCaller(t, new URL(member.clientUrls![0]!).host) };
}

async function enable(caller: EtcdCaller): Promise<void> {
  await caller.ask(Auth.userAdd, ROOT);
  await caller.ask(Auth.userGrantRole, { user: 'root', role: 'root' });
  await caller.ask(Auth.authEnable, {});
}

const logIn = async (caller: EtcdCaller) => ({
  token: (await caller.ask(Auth.authenticate, ROOT)).token,
});

t.test('nothing that a member stores yields a token for it', async (t) => {
  const members = await planMembers(1);
  const first = await start(t, 'original', members, 0);
  await enable(first.caller);
  await first.close();
  cpSync(join(directory, 'original'), join(directory, 'copy'), { recursive: true });
  const copy = await start(t, 'copy', members, 0);
  const foreign = await logIn(copy.caller);
  await copy.caller.ask(KV.put, { key }, foreign);
  const { tokenSecret, users } = copy.replica.kv.auth();
  await copy.close();

  const { caller } = await start(t, 'original', members, 0);
  const withMac = (text: string) => ({
    token: `${text}.${realCredentials().sign(text, `${tokenSecret} ${users.get('root')?.passwordHash}`)}`,
  });
  const [name, time, signature] = (await logIn(caller)).token.split(/[.~]/);
  await caller.ask(KV.put, { key }, withMac(`${name}.${time}~${signature}`));
  for (const token of [
    foreign,
    withMac(`${name}.${time}`),
    withMac(`${name}.0${time}~${signature}`),
  ]) {
    await t.rejects(caller.ask(KV.put, { key }, token), /invalid auth token/);
  }
});

t.test('three members with plaintext peer ports', async (t) => {
  const members = await planMembers(3);
  const running = await Promise.all([0, 1, 2].map((index) => start(t, 'three', members, index)));
  await enable(running[0]!.caller);
  const root = await logIn(running[0]!.caller);
  const { leaseId } = await running[0]!.caller.ask(Lease.grant, { ttl: 600 }, root);

  for (const { caller, address, replica } of running) {
    const { memberId } = await replica.status();
    await caller.ask(Cluster.memberUpdate, { memberId, peerUrls: [`http://${address}`] }, root);
    const renewal = once(caller.open(Lease.keepAlive, root).end({ leaseId }), 'data');
    t.match(await renewal, [{ ttl: 600 }], 'members forward calls');
    await using anonymous = connectStore({ endpoints: [address], insecurePlaintext: true });
    await t.rejects(anonymous.memberRemove(memberId), { code: 'STORE_AUTH_REFUSED' });
    await t.rejects(etcdCaller(t, address).ask(Auth.authStatus, {}), 'no gRPC at all');
    const response = fetch(`http://${address}/v3/auth/status`, { method: 'POST', body: '{}' });
    t.notOk(
      await response.then(
        ({ ok }) => ok,
        () => false,
      ),
      'nor JSON',
    );
  }

  for (const index of [0, 1, 2]) {
    const unused = await logIn(running[index]!.caller);
    await running[index]!.close();
    await t.resolves(running[(index + 1) % 3]!.caller.ask(KV.range, { key }, unused), 'a failover');
    running[index] = await start(t, 'three', members, index);
    await t.resolves(running[index].caller.ask(KV.range, { key }, root), 'a rolling restart');
  }

  await running[0]!.close();
  const memberDir = join(directory, 'three', 'm0');
  for (const file of readdirSync(memberDir, { recursive: true, encoding: 'utf8' })) {
    if (file.endsWith('.ldb')) writeFileSync(join(memberDir, file), 'damaged');
  }
  const { replica } = await start(t, 'three', members, 0);
  t.ok((await replica.status()).rebuiltMs > 0, 'a member still rebuilds its state from a peer');
});

t.test('the program of a member changes members without a password', async (t) => {
  const [first, second, third] = (await planMembers(3)) as [NamedMember, NamedMember, NamedMember];
  const dataDir = join(directory, 'shared');
  await startMember(t, { name: first.name, dataDir, members: [first], insecurePlaintext: true });
  await enable(etcdCaller(t, first.address));
  await using store = await openStore({
    directory: join(directory, 'program'),
    id: second.name,
    members: { [first.name]: first.address, [second.name]: second.address },
    join: true,
    joinUser: ROOT.name,
    joinPassword: ROOT.password,
    logger: nullLogger,
  });
  const memberId = '00000000000000ff';
  await store.memberAdd({ ...third, memberId });
  t.equal((await store.memberRemove(memberId)).members.length, 2);
});
