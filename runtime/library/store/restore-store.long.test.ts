/** `restoreStore`, by the steps of "In the library" in docs/store/backups.md. */
import {
  mkdirSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import type { Revision } from '../../../store';
import { revisionAtTime } from '../../../store/first-revision';
import { Auth } from '../../../store/etcd/proto';
import { etcdCaller, planMembers, startMember } from '../../replica/test-support/real-members';
import { connectStore, openStore, restoreStore, type OpenedStore } from '../../store-entry';
import type { DurableOptions } from './open-options';
import { freeMembers, memberOptions, newIssuer, warningLog } from './test-support';

const IDS = ['a', 'b', 'c'];
const NOW = { restoredAt: new Date() };
const ROOT = { name: 'root', password: 'secret' };

async function openAll(t: Test, all: readonly DurableOptions[]): Promise<OpenedStore[]> {
  const stores = await Promise.all(all.map((options) => openStore(options)));
  t.teardown(() => closeAll(stores));
  await Promise.all(stores.map((store) => store.ready()));
  return stores;
}

const closeAll = (stores: readonly OpenedStore[]) => Promise.all(stores.map((it) => it.close()));
const valueAt = async (store: Pick<OpenedStore, 'get'>, key: string) =>
  (await store.get(key)).keyValue?.value.toString();

async function backupWith(root: string, value: string): Promise<string> {
  const path = join(root, `${value}.snapshot`);
  await using store = await openStore();
  await store.put('key', value);
  await store.saveSnapshot(path);
  return path;
}

/** Only etcd's API enables authentication, so embedded members get it from a replica's data. */
async function dataWithUsers(t: Test, dataDir: string): Promise<string> {
  const members = await planMembers(1);
  const ports = {
    peer: { listenUrls: [`http://${members[0]!.address}`] },
    client: { listenUrls: ['http://127.0.0.1:0'] },
  };
  const member = await startMember(t, { name: 'm0', dataDir, members, ports });
  const caller = etcdCaller(t, new URL(member.clientUrls![0]!).host);
  await caller.ask(Auth.userAdd, ROOT);
  await caller.ask(Auth.userGrantRole, { user: 'root', role: 'root' });
  await caller.ask(Auth.authEnable, {});
  const path = join(dataDir, 'users.snapshot');
  await member.close();
  await restoreStore(join(dataDir, 'm0'), {
    directory: join(dataDir, 'sole'),
    logger: warningLog().logger,
  });
  await using sole = await openStore({ directory: join(dataDir, 'sole') });
  await sole.saveSnapshot(path);
  return path;
}

for (const hasTls of [false, true]) {
  for (const hasUsers of [false, true]) {
    t.test(`three members lose their disks: TLS ${hasTls}, users ${hasUsers}`, async (t) => {
      const issue = await newIssuer();
      const root = t.testdir({ ...((await issue('guest', false)) as object) });
      const members = await freeMembers(...IDS);
      const optionsOf = async (id: string, listed = members): Promise<DurableOptions> => ({
        ...memberOptions(join(root, 'data'), id, listed),
        bootstrap: false,
        ...(hasTls && { tls: await issue(id) }),
      });
      const all = await Promise.all(IDS.map((id) => optionsOf(id)));
      const first = hasUsers ? await dataWithUsers(t, root) : undefined;
      const now = { restoredAt: new Date() };
      for (const options of first === undefined ? [] : all)
        await restoreStore(first!, options, now);
      const old = await openAll(
        t,
        all.map((options) => ({ ...options, bootstrap: !hasUsers })),
      );
      await old[0]!.put('key', 'saved');
      const backup = join(root, 'backup');
      await old[1]!.saveSnapshot(backup);
      const { clusterId: oldId } = await old[0]!.status();
      await closeAll(old);
      rmSync(join(root, 'data'), { recursive: true });
      await t.rejects(openStore(all[0]), /holds no store.*restoreStore/);

      const restoredAt = new Date();
      const revision = revisionAtTime(restoredAt.getTime(), 0);
      const results = await Promise.all(
        all.map((options) => restoreStore(backup, options, { restoredAt })),
      );
      const { clusterId } = results[0]!;
      t.not(clusterId, oldId);
      t.strictSame(results, Array(3).fill({ clusterId, revision, keys: 1 }));
      const { lines, logger } = warningLog();
      const stores = await openAll(
        t,
        all.map((options) => ({ ...options, logger })),
      );
      for (const store of stores) {
        t.equal(await valueAt(store, 'key'), 'saved');
        await store.put('after', 'written');
        const listed = (await store.memberList()).members;
        t.same(Object.fromEntries(listed.map((it) => [it.name, it.address])), members);
      }
      t.notMatch(lines.join('\n'), /differs|bootstrap|rejected/);

      const files = { ca: join(root, 'ca'), cert: join(root, 'cert'), key: join(root, 'key') };
      const security = hasTls ? { ...files, peerName: 'store' } : { insecurePlaintext: true };
      const target = { ...security, endpoints: Object.values(members) };
      await using guest = connectStore(target);
      if (hasUsers) {
        await t.rejects(guest.get('key'), { code: 'STORE_AUTH_REFUSED' });
        await using admin = connectStore({ ...target, user: 'root', password: ROOT.password });
        t.equal(await valueAt(admin, 'after'), 'written');
      } else t.equal(await valueAt(guest, 'after'), 'written');

      const joining = await optionsOf('d', { ...members, ...(await freeMembers('d')) });
      const login = hasUsers && !hasTls && { joinUser: 'root', joinPassword: ROOT.password };
      await using added = await openStore({ ...joining, ...login, join: true });
      await stores[0]!.close();
      await added.put('without a', '1');
      t.equal(await valueAt(added, 'key'), 'saved', 'a member joins, and another may fail');
    });
  }
}

t.test('a member from another backup, or restored a second time, stays out', async (t) => {
  const root = t.testdir();
  const members = await freeMembers(...IDS);
  const all = IDS.map((id) => ({ ...memberOptions(root, id, members), bootstrap: false }));
  const right = await backupWith(root, 'right');
  const wrong = await backupWith(root, 'wrong');
  const { clusterId } = await restoreStore(right, all[0]!, NOW);
  await restoreStore(right, all[1]!, NOW);
  const stores = await openAll(t, all.slice(0, 2));
  const third = all[2]!;
  const restoreThird = async (path: string, options: DurableOptions = third) => {
    rmSync(third.directory, { recursive: true, force: true });
    return restoreStore(path, options, NOW);
  };

  const moved = { ...third, members: { ...members, ...(await freeMembers('c')) } };
  t.not((await restoreThird(right, moved)).clusterId, clusterId, 'other addresses');
  await restoreThird(wrong);
  await t.rejects(openStore(third), /different clusters.*restored from the same backup/);
  await restoreThird(right);
  const [c] = await openAll(t, [third]);
  await c!.put('key', 'newer');
  await c!.close();

  await restoreThird(right);
  const again = openStore(third).then((store) => store.ended);
  await t.rejects(again, /The cluster rejects c/, 'it has forgotten its votes');
  t.equal(await valueAt(stores[0]!, 'key'), 'newer');
});

t.test('the majority serves beside a member from another backup that started first', async (t) => {
  const root = t.testdir();
  const members = await freeMembers(...IDS);
  const all = IDS.map((id) => ({ ...memberOptions(root, id, members), bootstrap: false }));
  await restoreStore(await backupWith(root, 'wrong'), all[0]!, NOW);
  const right = await backupWith(root, 'right');
  for (const options of all.slice(1)) await restoreStore(right, options, NOW);
  const odd = await openStore(all[0]);
  t.teardown(() => odd.close());
  for (const store of await openAll(t, all.slice(1))) t.equal(await valueAt(store, 'key'), 'right');
  await odd.close();
  await t.rejects(openStore(all[0]), /different clusters/);
});

t.test('a second restore of a backup repeats no cluster ID or revision', async (t) => {
  const root = t.testdir();
  const members = await freeMembers(...IDS);
  const data = join(root, 'data');
  const all = IDS.map((id) => ({ ...memberOptions(data, id, members), bootstrap: false }));
  const backup = await backupWith(root, 'saved');
  const restoreAll = async () => {
    rmSync(data, { recursive: true, force: true });
    const restoredAt = new Date();
    for (const options of all) await restoreStore(backup, options, { restoredAt });
    return openAll(t, all);
  };
  const first = await restoreAll();
  const endpoints = Object.values(members);
  await using client = connectStore({ endpoints, insecurePlaintext: true, requestTimeoutMs: 2000 });
  const { revision } = await client.put('key', 'first');
  const events = client.watch('key', { startRevision: revision }).events()[Symbol.asyncIterator]();
  await events.next();
  const next = events.next().then(
    ({ value }) => value as unknown,
    (error: unknown) => error,
  );
  await closeAll(first);

  const [second] = await restoreAll();
  t.ok((await second!.put('key', 'second')).revision > revision);
  await second!.put('key', 'third');
  await t.rejects(client.get('key'), { message: /belongs to cluster/, retriable: false });
  client.close();
  t.notMatch(await next, { kind: 'put' }, 'the watch does not resume');
});

t.test('restoredAt is the current time, and only a single member may omit it', async (t) => {
  const root = t.testdir();
  const backup = await backupWith(root, 'saved');
  const options = memberOptions(root, 'a', await freeMembers(...IDS));
  await t.rejects(restoreStore(backup, options), /"restoredAt" is required.*new Date\(/);
  for (const days of [-2, 2]) {
    const restoredAt = new Date(Date.now() + days * 86_400_000);
    await t.rejects(restoreStore(backup, options, { restoredAt }), /over a day from now/);
  }
  await t.rejects(restoreStore(backup, options, { restoredAt: new Date('') }), /a valid Date/);

  const sole = (name: string) => ({ directory: join(root, name) });
  const one = await restoreStore(backup, sole('1'));
  const two = await restoreStore(backup, sole('2'));
  t.ok(two.revision > one.revision);
  const keeping = (name: string) => restoreStore(backup, sole(name), { bumpRevision: 0 });
  t.not((await keeping('3')).clusterId, (await keeping('4')).clusterId);
  await using store = await openStore(sole('2'));
  await store.saveSnapshot(backup);
  await t.rejects(
    restoreStore(backup, options, NOW),
    /is not below the one that "restoredAt" gives/,
  );
});

t.test('a restored member that loses its directory heals itself', async (t) => {
  const root = t.testdir();
  const members = await freeMembers(...IDS);
  const healing = { bootstrap: false, selfHeal: true };
  const all = IDS.map((id) => ({ ...memberOptions(root, id, members), ...healing }));
  const backup = await backupWith(root, 'saved');
  for (const options of all) await restoreStore(backup, options, NOW);
  const stores = await openAll(t, all);
  await stores[2]!.put('other', '1');
  await stores[2]!.close();
  rmSync(all[2]!.directory, { recursive: true });
  const [healed] = await openAll(t, all.slice(2));
  t.equal(await valueAt(healed!, 'key'), 'saved');
});

t.test("a store without members is restored among its project's files", async (t) => {
  const directory = t.testdir({ 'notes.txt': 'mine' });
  const backup = await backupWith(directory, 'saved');
  const { mode } = statSync(directory);
  const options = { directory, shared: true };
  t.match(await restoreStore(backup, options, { bumpRevision: 0 }), { revision: 2, keys: 1 });
  t.equal(statSync(directory).mode, mode);
  t.equal(readFileSync(join(directory, 'notes.txt'), 'utf8'), 'mine');
  const store = await openStore({ ...options, bootstrap: false });
  await store.put('key', 'newer');
  const inTheWay = { code: 'RAFT_DIRECTORY_UNUSABLE', message: /is in the way, and nothing/ };
  await t.rejects(restoreStore(backup, options), inTheWay, 'an open store');
  await store.close();
  await t.rejects(restoreStore(backup, options), inTheWay, 'a closed one');
  await using reopened = await openStore({ directory });
  t.equal(await valueAt(reopened, 'key'), 'newer');
  t.equal(
    (await reopened.get('key', { revision: 2 as Revision })).keyValue?.value.toString(),
    'saved',
  );
});

t.test('a restore that fails leaves nothing, and an interrupted one is repeated', async (t) => {
  const root = t.testdir({ backups: { 'notes.txt': 'no backup' } });
  const backup = await backupWith(join(root, 'backups'), 'saved');
  const cut = join(root, 'backups', 'cut');
  writeFileSync(cut, readFileSync(backup).subarray(0, -10));
  const options = { directory: join(root, 'data') };
  for (const path of [cut, join(root, 'backups', 'notes.txt'), join(root, 'missing')]) {
    await t.rejects(restoreStore(path, options), { code: 'STORE_INVALID', message: path });
  }
  const aborted = new AbortController();
  const restoring = restoreStore(backup, { ...options, signal: aborted.signal });
  aborted.abort(new Error('cancelled'));
  await t.rejects(restoring, /cancelled/);
  const wrong = { ...options, member: {} };
  await t.rejects(restoreStore(backup, wrong), /restoreStore: .*"member"/);
  await t.rejects(restoreStore(backup, options, { bumpRevision: -1 }), /"bumpRevision" must be/);
  const link = join(root, 'backups', 'link');
  symlinkSync(join(root, 'missing', 'target'), link);
  const uncreatable = restoreStore(backup, { directory: join(link, 'data') });
  await t.rejects(uncreatable, /Cannot create directory .* Use a different directory/);
  t.strictSame(readdirSync(root), ['backups']);

  mkdirSync(join(root, 'data.restoring', '.keelson-unfinished'), { recursive: true });
  const inside = { directory: join(root, 'project') };
  mkdirSync(join(inside.directory, 'keelson.restoring', '.keelson-unfinished'), {
    recursive: true,
  });
  for (const given of [options, inside]) {
    for (const bootstrap of [true, false]) {
      await t.rejects(
        openStore({ ...given, bootstrap }),
        /a restore is running or was interrupted/,
      );
    }
  }
  await restoreStore(backup, inside);
  await restoreStore(backup, options);
  await using store = await openStore(options);
  t.equal(await valueAt(store, 'key'), 'saved');
});
