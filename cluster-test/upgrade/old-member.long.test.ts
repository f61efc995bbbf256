/**
 * Goal: the current `openStore` and client work with the store of the last release.
 * Method: both run in this process.
 */
import { createRequire } from 'node:module';
import { join } from 'node:path';
import t from 'tap';
import { freeMembers, memberOptions } from '../../runtime/library/store/test-support';
import { connectStore, openStore } from '../../runtime/store-entry';
import type * as Library from '../../runtime/store-entry';
import { KEELSON } from '../launch/process-cluster';
import { outputOf } from './command';
import { unpack } from './frozen/archive';
import { LAST_RELEASE, releaseFolder, whyUnavailable } from './release';

const skip = whyUnavailable(LAST_RELEASE);

function releasedLibrary(): typeof Library {
  const load = createRequire(join(releaseFolder(LAST_RELEASE), 'package.json'));
  return load('keelson/store') as typeof Library;
}

t.test('ranges and typed values work on a member of the last release', { skip }, async (t) => {
  const members = await freeMembers('a');
  await using member = await releasedLibrary().openStore(memberOptions(t.testdir(), 'a', members));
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
  for await (const { key } of store.iterate({ prefix: '/log/' }, { reverse: true, pageSize: 1 })) {
    paged.push(String(key));
  }
  t.strictSame(paged, ['/log/3', '/log/2', '/log/1']);
  await store.withLock('/lock', ({ fence }) => view.update('2', (n = 0) => n + 1, { fence }));
  t.strictSame(await view.getMany(['1', '2', '4']), [1, 2, undefined]);
});

t.test('a sole store of the last release grows', { skip }, async (t) => {
  const root = t.testdir();
  const members = await freeMembers('local', 'b', 'c');
  const local = memberOptions(root, 'local', members);
  const joining = (id: string) => ({ ...memberOptions(root, id, members), join: true });
  const sole = await releasedLibrary().openStore({ directory: local.directory });
  const { leaseId } = await sole.grantLease(9_000);
  const { revision } = await sole.put('key', 'old');
  await sole.put('key', 'new', { leaseId });
  const before = await sole.get('key');
  await sole.close();

  await using first = await openStore(local);
  await using b = await openStore(joining('b'));
  await using c = await openStore(joining('c'));
  await first.close();
  await b.ready();
  t.strictSame(await b.get('key'), before);
  t.equal(String((await c.get('key', { revision })).keyValue?.value), 'old');
  t.equal((await c.keepAliveLease(leaseId)).ttlSeconds, 9_000);
});

t.test("each release opens the other one's directory and backup (S60)", { skip }, async (t) => {
  const released = releasedLibrary();
  const root = t.testdir();
  const write = async (open: typeof openStore, name: string, count: number): Promise<void> => {
    await using store = await open({ directory: join(root, name), shared: true });
    t.equal((await store.list({ prefix: 'key' })).keyValues.length, count);
    await store.put(`key${count}`, 'value');
  };
  await write(released.openStore, 'store', 0);
  await write(openStore, 'store', 1);
  await write(released.openStore, 'store', 2);
  await write(openStore, 'store', 3);

  const backup = join(root, 'backup');
  await outputOf(KEELSON, 'snapshot', 'save', backup, `--data-dir=${join(root, 'store')}`);
  await released.restoreStore(backup, { directory: join(root, 'restored') });
  await write(released.openStore, 'restored', 4);
});

t.test('only a program converts its directory, and no command does (S60)', async (t) => {
  const root = t.testdir();
  await unpack('0.9.0-shared-store', root);
  const directory = join(root, 'stopped', 'data');
  const inDirectory = `--data-dir=${directory}`;
  const put = () => outputOf(KEELSON, 'kv', 'put', 'a', 'b', inDirectory);
  t.match(await outputOf(KEELSON, 'kv', 'get', '/changed', inDirectory), 'third');
  await outputOf(KEELSON, 'verify', directory);
  await outputOf(KEELSON, 'snapshot', 'restore', directory, `--data-dir=${join(root, 'copy')}`);
  await t.rejects(put(), /a command does not convert/);

  await (await openStore({ directory, shared: true })).close();
  await t.resolves(put());
});
