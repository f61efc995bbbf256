/** The `etcd3` npm package behaves the same with keelson as with etcd. */
import { Etcd3, type IKeyValue } from 'etcd3';
import t from 'tap';
import { SeededRandom } from '../../../base/ports/random';
import { pollUntil } from '../../../base/test-support/wait';
import { startOracle, whyUnusable } from './etcd-oracle';
import { startServedStore } from './keelson-store';

t.setTimeout(120_000);

/** Exercises the package, and returns all its results without ids. */
async function useClient(address: string): Promise<readonly unknown[]> {
  const client = new Etcd3({ hosts: `http://${address}` });
  const seen: unknown[] = [];
  const see = async (what: unknown): Promise<void> => {
    const asked = Promise.resolve(what);
    seen.push(withoutIds(await asked.catch((error: unknown) => String(error))));
  };
  const watcher = await client.watch().prefix('w/').create();
  const changes: string[] = [];
  const shown = ({ key, value }: IKeyValue): string => `${key.toString()}=${value.toString()}`;
  watcher.on('put', (pair) => changes.push(`put ${shown(pair)}`));
  watcher.on('delete', (pair) => changes.push(`delete ${pair.key.toString()}`));
  await see(client.put('a').value('1'));
  await see(client.put('a').value('2').getPrevious());
  await see(client.put('b').value('{"x": 1}'));
  await see(client.get('a').string());
  await see(client.get('a').number());
  await see(client.get('b').json());
  await see(client.get('c').string());
  await see(client.get('a').exists());
  await see(client.getAll().strings());
  await see(client.getAll().prefix('a').keys());
  await see(client.getAll().sort('Mod', 'Descend').limit(1).strings());
  await see(client.getAll().count());
  const swap = client.if('a', 'Value', '==', '2').and('b', 'Version', '<', 5);
  await see(swap.then(client.put('a').value('3')).else(client.get('a')).commit());
  await see(client.if('a', 'Create', '==', 0).then(client.delete().key('a')).commit());
  await see(client.delete().key('b').getPrevious());
  await see(client.delete().all());
  const lease = client.lease(60);
  await see(lease.put('leased').value('x'));
  await see(lease.revoke());
  await see(client.get('leased').string());
  const lock = client.lock('lock').ttl(10);
  await see(lock.do(() => client.getAll().prefix('lock').count()));
  await see(client.namespace('w/').put('x').value('y'));
  await see(client.stm().transact((txn) => txn.put('w/stm').value('z')));
  await see(client.delete().prefix('w/'));
  const election = client.election('office', 10);
  const campaign = election.campaign('me');
  await new Promise((resolve) => campaign.once('elected', resolve));
  await see(election.leader());
  await see(campaign.resign());
  await see(client.cluster.memberList({}).then(({ members }) => members.length));
  await see(client.maintenance.alarm({}).then(({ alarms }) => alarms));
  await pollUntil(() => changes.length >= 4);
  seen.push(changes);
  await watcher.cancel();
  client.close();
  return seen;
}

function withoutIds(found: unknown): unknown {
  const text = JSON.stringify([found], (name, value: unknown) =>
    /^(cluster_id|member_id|raft_term|lease)$/.test(name) ? undefined : value,
  );
  return JSON.parse(text);
}

t.test('etcd3 sees no difference', { skip: whyUnusable('etcd') ?? false }, async (t) => {
  const etcd = await startOracle('etcd');
  const keelson = await startServedStore(new SeededRandom('etcd3'));
  t.teardown(async () => {
    await keelson.close();
    await etcd.close();
  });
  t.same(await useClient(keelson.address), await useClient(etcd.address));
});

/** Creates users, uses the store as one of them, and returns all results. */
async function useUsers(address: string): Promise<readonly unknown[]> {
  const hosts = `http://${address}`;
  const client = new Etcd3({ hosts });
  const root = client.user('root');
  await root.create('secret');
  await client.role('root').create();
  await root.addRole('root');
  const own = client.role('own');
  await own.create();
  await own.grant({ permission: 'Readwrite', range: client.range({ prefix: 'own/' }) });
  const eve = client.user('eve');
  await eve.create('apple');
  await eve.addRole(own);
  await client.auth.authEnable();
  const as = (username: string, password: string): Etcd3 =>
    new Etcd3({ hosts, auth: { username, password } });
  const admin = as('root', 'secret');
  const user = as('eve', 'apple');
  const stranger = as('eve', 'pear');
  const asked: readonly (() => Promise<unknown>)[] = [
    () => user.put('own/a').value('1').exec(),
    () => user.getAll().prefix('own/').strings(),
    () => user.put('a').value('1').exec(),
    () => user.getAll().strings(),
    () => user.if('own/a', 'Value', '==', '1').then(user.delete().key('own/a')).commit(),
    () => stranger.get('own/a').string(),
    () => client.get('own/a').string(),
    () => admin.getRoles().then((roles) => roles.map(({ name }) => name)),
    () => admin.role('own').permissions(),
    () => admin.auth.authDisable(),
    () => client.get('own/a').string(),
  ];
  const seen: unknown[] = [];
  for (const ask of asked) {
    seen.push(withoutIds(await ask().catch((error: unknown) => String(error))));
  }
  for (const each of [client, admin, user, stranger]) each.close();
  return seen;
}

t.test('etcd3 with a user and a password', { skip: whyUnusable('etcd') ?? false }, async (t) => {
  const etcd = await startOracle('etcd');
  const keelson = await startServedStore(new SeededRandom('etcd3 users'));
  t.teardown(async () => {
    await keelson.close();
    await etcd.close();
  });
  const ours = await useUsers(keelson.address);
  t.match(ours, [[{ header: Object }], [{ 'own/a': '1' }], /permission denied/]);
  t.same(ours, await useUsers(etcd.address));
});
