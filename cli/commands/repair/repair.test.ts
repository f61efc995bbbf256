/** `keelson repair`, and the other remedies for a damaged store, as their messages name them. */
import fs from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { repairMember } from '../../../backup/repair/repair-member';
import { salvageDirectory } from '../../../backup/save/salvage';
import { nullLogger } from '../../../base/ports/logger';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { openStore } from '../../../runtime/store-entry';
import type { Revision } from '../../../store';
import { revisionAtTime } from '../../../store/first-revision';
import { runSnapshotSave } from '../snapshot/snapshot';
import { runVerify } from '../verify/verify';
import { outputOf, punch } from '../wal/test-support';
import { runWalRepair } from '../wal/wal';
import { runRepair } from './repair';

const KEYS = 20;
const open = (directory: string) => openStore({ directory, logger: nullLogger });
const refusalOf = (directory: string) => open(directory).then((store) => store.close(), String);

function replace(path: string, source: string): void {
  fs.rmSync(path, { recursive: true, force: true });
  fs.cpSync(source, path, { recursive: true });
}

/** A closed store whose keys are only in its WAL, as after a power cut. */
async function crashedStore(t: Test): Promise<{ root: string; directory: string; last: number }> {
  const root = t.testdir();
  const directory = join(root, 'member');
  await (await open(directory)).close();
  replace(join(root, 'early'), join(directory, 'state'));
  const store = await open(directory);
  for (let i = 0; i < KEYS; i++) await store.put(`/${i}`, 'x');
  const { revision: last } = await store.list({ prefix: '/' });
  await store.close();
  replace(join(directory, 'state'), join(root, 'early'));
  return { root, directory, last };
}

async function contentOf(directory: string): Promise<{ keys: number; revision: number }> {
  const store = await open(directory);
  const { keyValues, revision } = await store.list({ prefix: '/' });
  await store.put('written', 'x');
  await store.close();
  return { keys: keyValues.length, revision };
}

t.test('a store behind a hole goes on by the command in its error, at new revisions', async (t) => {
  const { root, directory, last } = await crashedStore(t);
  punch(directory, 15);
  const [, named = ''] = /`keelson repair (.*)`/.exec(String(await refusalOf(directory))) ?? [];
  t.match(
    await outputOf(() => runWalRepair(named, { acceptLoss: true })),
    /Nothing was changed.*run keelson repair/,
  );
  replace(join(root, 'damaged'), join(directory, 'wal'));
  t.match(await outputOf(() => runRepair(named, {})), /19 keys.*PARTIAL.*before-repair\./s);
  for (const name of fs.readdirSync(join(root, 'damaged'))) {
    const kept = fs.readFileSync(join(directory, 'before-repair', 'wal', name));
    t.ok(kept.equals(fs.readFileSync(join(root, 'damaged', name))), `${name} is kept`);
  }
  const { keys, revision } = await contentOf(directory);
  t.equal(keys, KEYS - 1);
  t.ok(revision > last);
  const store = await open(directory);
  t.teardown(() => store.close());
  const watch = store.watch({ prefix: '/' }, { startRevision: (last + 1) as Revision });
  await t.rejects(watch[Symbol.asyncIterator]().next(), { code: 'STORE_COMPACTED' });
});

t.test('a copy whose WAL was read before its state goes on by the repair', async (t) => {
  const { root, directory } = await crashedStore(t);
  replace(join(root, 'wal'), join(directory, 'wal'));
  const { revision: last } = await contentOf(directory);
  replace(join(directory, 'wal'), join(root, 'wal'));
  t.match(await refusalOf(directory), /keelson repair/);
  await repairMember(directory, {});
  const { keys, revision } = await contentOf(directory);
  t.same([keys, revision > last + 1], [KEYS, true]);
});

t.test('a second partial repair stays behind the revision of a later restore', async (t) => {
  const { directory } = await crashedStore(t);
  await repairMember(directory, {});
  const { revision: before } = await contentOf(directory);
  fs.rmSync(join(directory, 'wal'), { recursive: true });
  const { report } = await repairMember(directory, {});
  t.equal(report?.isComplete, false);
  t.ok(report!.revision > before + 1 && report!.revision <= revisionAtTime(Date.now(), before));
});

t.test('a repair that is cut at any rename loses nothing, and the next finishes it', async (t) => {
  const { root, directory, last } = await crashedStore(t);
  replace(join(root, 'original'), directory);
  for (let cut = 0; cut < 5; cut++) {
    replace(directory, join(root, 'original'));
    let renames = 0;
    const onRename = (): void => {
      if (renames++ === cut) throw new Error('cut');
    };
    await t.rejects(repairMember(directory, { onRename }), /cut/);
    const mayStart = cut === 0 || cut === 4;
    if (mayStart) {
      const store = await open(directory);
      await store.put('/since', 'x');
      await store.close();
    } else t.match(await refusalOf(directory), /keelson repair/, `no start after ${cut} renames`);
    await repairMember(directory, {});
    const { keys, revision } = await contentOf(directory);
    t.same([keys, revision > last + 1], [mayStart ? KEYS + 1 : KEYS, true]);
    t.ok(['state', 'wal'].every((name) => fs.existsSync(join(directory, 'before-repair', name))));
    t.notOk(fs.existsSync(join(directory, 'keelson.repairing')));
  }
});

t.test('a store whose identity is damaged or missing is repaired', async (t) => {
  const { directory } = await crashedStore(t);
  const file = join(directory, 'member.json');
  for (const damage of [() => fs.writeFileSync(file, '{"clus'), () => fs.rmSync(file)]) {
    damage();
    t.match(await refusalOf(directory), /keelson repair/);
    t.match(await outputOf(() => runRepair(directory, {})), /Complete/);
    t.equal((await contentOf(directory)).keys, KEYS);
  }
  t.equal(fs.readFileSync(join(directory, 'before-repair.json'), 'utf8'), '{"clus');
});

t.test("a repair does not apply another store's WAL", async (t) => {
  const { root, directory } = await crashedStore(t);
  await (await open(join(root, 'other'))).close();
  replace(join(directory, 'state'), join(root, 'other', 'state'));
  await t.rejects(repairMember(directory, {}), /are from different stores/);
});

t.test('a repair changes nothing in a store that runs, or has its WAL elsewhere', async (t) => {
  const { root, directory } = await crashedStore(t);
  const store = await open(directory);
  await t.rejects(repairMember(directory, {}), /locked by a running replica/);
  await store.close();
  fs.renameSync(join(directory, 'wal'), join(root, 'wal'));
  fs.symlinkSync(join(root, 'wal'), join(directory, 'wal'));
  await t.rejects(repairMember(directory, {}), /is a link or a mount point/);
});

t.test('verify advises a start if the WAL can rebuild a missing state', async (t) => {
  const { directory } = await crashedStore(t);
  fs.rmSync(join(directory, 'state'), { recursive: true });
  t.match(await outputOf(() => runVerify(directory)), /start the member: it rebuilds the state/);
  process.exitCode = 0;
  await t.rejects(repairMember(directory, {}), /Nothing in .* shows that it is the only member/);
  t.equal((await contentOf(directory)).keys, KEYS);
});

t.test('members with peers are salvaged with the entries of each other', async (t) => {
  const root = t.testdir();
  const members = { a: await reserveAddress(), b: await reserveAddress() };
  const a = join(root, 'a');
  const b = join(root, 'b');
  const run = async (keys: number): Promise<void> => {
    const stores = await Promise.all(
      ['a', 'b'].map((id) =>
        openStore({ id, members, directory: join(root, id), bootstrap: true, logger: nullLogger }),
      ),
    );
    for (let i = 0; i < keys; i++) await stores[0]!.put(`/${i}`, 'x');
    await Promise.all(stores.map((store) => store.close()));
  };
  await run(1);
  replace(join(root, 'early'), join(a, 'state'));
  await run(2 * KEYS);
  replace(join(a, 'state'), join(root, 'early'));
  for (const index of [30, 25]) punch(a, index);
  punch(b, 30);
  await t.rejects(repairMember(a, {}), /is one of several members/);
  t.notOk(fs.existsSync(join(a, 'keelson.repairing')));
  const keysOf = async (name: string, from: string[]) =>
    (await salvageDirectory(a, join(root, name), { from })).keys;
  t.same([await keysOf('alone', []), await keysOf('filled', [b])], [2 * KEYS - 2, 2 * KEYS - 1]);
});

t.test('a save of a temporary copy of a closed store replaces the one before', async (t) => {
  const { root, directory } = await crashedStore(t);
  for (let night = 0; night < 2; night++) {
    await contentOf(directory);
    // Then no sole store is known to have used it, so the command reads a copy, as for another user.
    fs.rmSync(join(directory, 'shared'), { recursive: true });
    const flags = { dataDir: directory, output: 'text' } as Parameters<typeof runSnapshotSave>[1];
    t.match(await outputOf(() => runSnapshotSave(join(root, 'backup'), flags)), /saved/);
  }
  t.notOk(fs.existsSync(join(root, 'backup.replaced')));
});
