/**
 * Goal: a member whose LevelDB is corrupted while it is stopped recovers on restart, without an
 * operator (S7), and a backup taken under load starts a new cluster.
 * Method: real processes and files. Bytes are flipped in every LevelDB file, and afterwards
 * `keelson verify` reads all data of every member.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { seal, unseal } from '../../../base/encoding/sealed-json';
import { builtPath } from '../../../base/node/package-info';
import { SeededRandom } from '../../../base/ports/random';
import type { SnapshotSummary } from '../../../backup/save/snapshot';
import { KvLoad } from './kv-load';
import { eventually, keelson, ProcessCluster } from '../../launch/process-cluster';

t.setTimeout(600_000);

/** Flips a byte in each 4 kB of every file of a member's LevelDB. */
function damage(home: string): void {
  for (const name of readdirSync(home)) {
    if (!/\.(ldb|log)$|^MANIFEST/.test(name)) continue;
    const bytes = readFileSync(join(home, name));
    for (let at = 100; at < bytes.length; at += 4_096) bytes[at]! ^= 0x10;
    writeFileSync(join(home, name), bytes);
  }
}

t.test('a backup under load, a corrupted member and a restored cluster (S7)', async (t) => {
  const cluster = await ProcessCluster.start();
  t.teardown(() => cluster.destroy());
  const { dataDir } = cluster;
  const load = new KvLoad({ dataDir, writers: 2, readers: 1, random: new SeededRandom('backup') });
  t.teardown(() => load.close());
  await eventually('writes are acknowledged', () => load.acknowledged > 200 || undefined);
  const place = mkdtempSync(join(tmpdir(), 'keelson-backup-'));
  t.teardown(() => rmSync(place, { recursive: true, force: true }));
  const backup = join(place, 'backup');
  const saved = await keelson(['snapshot', 'save', backup, '--data-dir', dataDir, '-o', 'json']);
  t.equal(saved.exitCode, 0, saved.stderr);
  const { revision, keys } = JSON.parse(saved.stdout) as SnapshotSummary;
  t.ok(revision > 200);
  const inspected = await keelson(['snapshot', 'inspect', backup]);
  t.match(inspected.stdout, new RegExp(`is valid: revision ${revision}, ${keys} keys`));
  t.match(
    (await keelson(['verify', dataDir])).stdout,
    /replica-1: Cannot verify .* locked by a running replica/,
  );
  await load.stop();

  await t.test('a corrupted member rebuilds its state from its peers', async (t) => {
    const leader = await cluster.leader();
    const { name } = cluster.replicas().findLast((each) => each.name !== leader.name)!;
    await cluster.stop();
    damage(join(dataDir, name, 'state', '1'));
    const damaged = await keelson(['verify', dataDir]);
    t.equal(damaged.exitCode, 1);
    t.match(damaged.stdout, new RegExp(`${name}: CORRUPT STATE: .*start the member to rebuild`));
    t.match(damaged.stdout, new RegExp(`${leader.name}: ok, revision`));
    const unread = spawn(process.execPath, [builtPath('bin/keelson.ts'), 'verify', dataDir]);
    unread.stdout.destroy();
    t.same(await once(unread, 'exit'), [1, null], 'also if its reader has left');
    await cluster.up();
    await eventually('it was rebuilt, and takes part', async () =>
      (await cluster.status()).find(
        (each) =>
          each.name === name && each.rebuilt !== null && /^(follower|leader)$/.test(each.role),
      ),
    );
    await cluster.stop();
    const healed = await keelson(['verify', dataDir]);
    t.equal(healed.exitCode, 0, healed.stdout);
    const [first, ...others] = healed.stdout.match(/\d+ keys/g)!;
    t.same(others, [first, first], 'all have the same');
  });

  await t.test('a restored cluster continues at a higher revision (S7, T26)', async (t) => {
    const fresh = join(place, 'fresh');
    const restored = await keelson(['snapshot', 'restore', backup, '--data-dir', fresh]);
    t.equal(restored.exitCode, 0, restored.stderr);
    const again = await keelson(['snapshot', 'restore', backup, '--data-dir', fresh]);
    t.match(again.stderr, /is not empty; nothing was changed/);
    const second = await ProcessCluster.start([], { dataDir: fresh });
    t.teardown(() => second.destroy());
    const namespaces = await second.kubectl().run(['get', 'namespaces', '-o', 'name']);
    t.match(namespaces.stdout, /namespace\/default/);
    for (const row of await second.wholeStatus()) {
      t.ok(row.revision >= revision + 1_000_000_000, `${row.name} is at ${row.revision}`);
    }
    // A client of the old cluster gets 410, and has to list again.
    const watch = `/api/v1/namespaces?watch=true&resourceVersion=${revision}`;
    t.match(await second.kubectl().ok(['get', '--raw', watch]), /"type":"ERROR".*"code":410/);
  });
});

t.test('snapshot salvage saves a corrupt single member, and says what it lacks', async (t) => {
  const small = ['--replicas=1', '--apiservers=0'];
  const cluster = await ProcessCluster.start(small);
  t.teardown(() => cluster.destroy());
  const place = mkdtempSync(join(tmpdir(), 'keelson-salvage-'));
  t.teardown(() => rmSync(place, { recursive: true, force: true }));
  const file = join(place, 'salvaged');
  const member = join(cluster.dataDir, 'replica-1');
  const salvage = (...args: string[]) => keelson(['snapshot', 'salvage', cluster.dataDir, ...args]);
  await cluster.kv('put', '/a', 'salvaged');
  t.match(await salvage(file), { exitCode: 1, stderr: /locked by a running replica/ });
  await cluster.stop();
  t.match(await salvage(join(member, 'file')), { exitCode: 1, stderr: /choose a file outside/ });

  damage(join(member, 'state', '1'));
  const contents = (): unknown[] =>
    readdirSync(member, { recursive: true, withFileTypes: true }).map((each) =>
      each.isFile() ? readFileSync(join(each.parentPath, each.name)).toString('hex') : each.name,
    );
  const before = contents().join();
  writeFileSync(file, '');
  t.match(await salvage(file), { exitCode: 0, stdout: /1 keys.*\nComplete/ });
  t.ok(contents().join() === before, 'the directory is unchanged');
  t.match(await salvage(file), { exitCode: 1, stderr: /exists.*--force/ });

  const memberFile = join(member, 'member.json');
  const identity = readFileSync(memberFile);
  writeFileSync(memberFile, identity.subarray(0, 20));
  t.match(await salvage(file, '--force'), { exitCode: 0, stdout: /1 keys.*\nComplete/ });
  writeFileSync(memberFile, identity);

  rmSync(join(member, 'wal'), { recursive: true });
  t.match(await salvage(file, '--force'), { exitCode: 2 }, 'authentication was never on');
  const authSeen = { clusterId: '', index: 1 };
  writeFileSync(memberFile, seal({ ...(unseal(identity) as object), authSeen }));
  t.match(await salvage(file, '--force'), { exitCode: 1, stderr: /--allow-auth-off/ });
  const partial = await salvage(file, '--force', '--allow-auth-off', '-o', 'json');
  t.equal(partial.exitCode, 2);
  t.has(JSON.parse(partial.stdout), {
    isComplete: false,
    ranges: [{ start: '', end: null, savedKeys: 1 }],
  });
  t.same(readdirSync(place), ['salvaged']);

  const dataDir = join(place, 'restored');
  const restore = ['snapshot', 'restore', file, '--replicas=1', '--data-dir', dataDir];
  const { exitCode, stderr } = await keelson(restore);
  t.equal(exitCode, 0, stderr);
  const restored = await ProcessCluster.start(small, { dataDir });
  const read = await restored.kv('get', '/a').finally(() => restored.destroy());
  t.match(read, { exitCode: 0, stdout: 'salvaged' }, read.stderr);
});
