/**
 * Goal: the current client gets right results from a member that knows nothing of its new options.
 * Method: the `openStore` of each release that has one serves it from this process.
 */
import { existsSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import t from 'tap';
import { freeMembers, memberOptions } from '../../runtime/library/store/test-support';
import { connectStore, openStore } from '../../runtime/store-entry';
import { ALL_RELEASES, releaseFolder, whyUnavailable } from './release';

for (const release of ALL_RELEASES.slice(ALL_RELEASES.indexOf('0.4.0'))) {
  t.test(`ranges and typed values on ${release}`, { skip: whyUnavailable(release) }, async (t) => {
    const load = createRequire(join(releaseFolder(release), 'package.json'));
    const released = load('keelson/store') as { openStore: typeof openStore };
    const members = await freeMembers('a');
    // 0.4.0 has no `bootstrap`.
    const { directory, logger } = memberOptions(t.testdir(), 'a', members);
    await using member = await released.openStore({ directory, logger, id: 'a', members });
    await member.ready();
    await using store = connectStore({
      endpoints: Object.values(members),
      insecurePlaintext: true,
    });

    const view = store.values<number>('/log/');
    for (const key of ['1', '2', '3']) await view.set(key, 1, { ttlSeconds: 600 });
    const keys = async (query: object) => (await view.list(query)).map(({ key }) => key).join();
    t.equal(await keys({ reverse: true, limit: 1 }), '3');
    t.equal(await keys({ reverse: true, after: '3' }), '2,1');
    t.equal(await keys({ after: '1' }), '2,3');
    t.strictSame((await store.list({ prefix: '' }, { reverse: true, after: '' })).keyValues, []);
    const paged = [];
    for await (const { key } of store.iterate(
      { prefix: '/log/' },
      { reverse: true, pageSize: 1 },
    )) {
      paged.push(String(key));
    }
    t.strictSame(paged, ['/log/3', '/log/2', '/log/1']);
    await store.withLock('/lock', ({ fence }) => view.update('2', (n = 0) => n + 1, { fence }));
    t.strictSame(await view.getMany(['1', '2', '4']), [1, 2, undefined]);
  });
}

t.test('a sole store of 0.6.0 grows', { skip: whyUnavailable('0.6.0') }, async (t) => {
  const load = createRequire(join(releaseFolder('0.6.0'), 'package.json'));
  const released = load('keelson/store') as { openStore: typeof openStore };
  const root = t.testdir();
  const members = await freeMembers('local', 'b', 'c');
  const local = memberOptions(root, 'local', members);
  const joining = (id: string) => ({ ...memberOptions(root, id, members), join: true });
  const sole = await released.openStore({ directory: local.directory });
  const { leaseId } = await sole.grantLease(9_000);
  const { revision } = await sole.put('key', 'old');
  await sole.put('key', 'new', { leaseId });
  const before = await sole.get('key');
  await sole.close();
  await using old = await released.openStore(local);
  await t.rejects(openStore(joining('b')), /has stored no address/);
  await old.close();

  await using first = await openStore(local);
  await using b = await openStore(joining('b'));
  await using c = await openStore(joining('c'));
  await first.close();
  await b.ready();
  t.strictSame(await b.get('key'), before);
  t.equal(String((await c.get('key', { revision })).keyValue?.value), 'old');
  t.equal((await c.keepAliveLease(leaseId)).ttlSeconds, 9_000);
});

t.test('0.7.0 runs between two starts (R70)', { skip: whyUnavailable('0.7.0') }, async (t) => {
  const load = createRequire(join(releaseFolder('0.7.0'), 'package.json'));
  const released = load('keelson/store') as { openStore: typeof openStore };
  const directory = t.testdir();
  const opens = [openStore, released.openStore, openStore, released.openStore, openStore];
  for (const [count, open] of opens.entries()) {
    t.equal(existsSync(join(directory, 'wal', 'synced-end')), count > 0);
    await using store = await open({ directory });
    t.equal((await store.list({ prefix: 'key' })).keyValues.length, count);
    await store.put(`key${count}`, 'value');
  }
});
