/** Mounts under the libraries, and at chosen moments of the offline commands. */
import fs from 'node:fs';
import { dirname, join } from 'node:path';
import t, { type Test } from 'tap';
import { utf8 } from '../../../../base/encoding/bytes';
import { RealClock, RealDisk, systemRandom } from '../../../../base/node';
import type { DirectoryLock } from '../../../../base/ports/disk';
import { nullLogger } from '../../../../base/ports/logger';
import { reserveAddress } from '../../../../base/test-support/free-ports';
import { repairMemberWal } from '../../../../admin/repair-wal';
import { restoreCluster, restoreMember } from '../../../../backup/restore/restore';
import { forceNewCluster } from '../../../../runtime/etcd/member/new-cluster';
import { startRaftNode } from '../../../../runtime/raft-entry';
import { probeLevel } from '../../../../runtime/member/probe-level';
import { openStore } from '../../../../runtime/store-entry';
import { LevelEngineSet } from '../../../../store/engine/level/level-engine-set';
import { newDirectory, Volume } from './volumes';

const logger = nullLogger;

/** Matches the error for `path`, which must show no anchored path. */
const lossOf = (path: string) => ({
  message: new RegExp(`^(?!.*/proc/).*The directory ${path} (was replaced|is no longer)`),
});

async function closedStore(directory = join(newDirectory(), 'data')): Promise<string> {
  const store = await openStore({ directory, logger });
  await store.put('old', 'value');
  await store.close();
  return directory;
}

for (const over of ['..', '.', 'state']) {
  void t.test(
    `LevelDB and its probe stay in their directory, with a mount over ${over}`,
    async (t) => {
      const root = join(newDirectory(), 'data');
      fs.mkdirSync(root);
      const disk = new RealDisk(root);
      const lock = (await disk.lock('')) as DirectoryLock;
      const engines = new LevelEngineSet({ disk, root });
      const engine = await engines.open();
      const write = async (key: string): Promise<void> => {
        const batch = engine.batch();
        batch.put(utf8(key), utf8('value'));
        await batch.write();
        await engine.flush();
      };
      await write('old');
      const volume = new Volume(join(root, over));
      volume.mountOver(join(root, over));
      await write('new');
      await engine.reclaim({ start: utf8('a'), end: utf8('z') });
      await engines.close();
      const heldPath = disk.pin('state/1');
      await probeLevel(heldPath?.path ?? '');
      heldPath?.release();
      t.throws(() => disk.directory.confirm(), lossOf(over === 'state' ? join(root, over) : root));
      await lock.release();
      volume.checkUnchanged(t);
      const reopened = new LevelEngineSet({ disk, root });
      t.ok((await reopened.open()).getSync(utf8('new')), 'the original has the write');
      await reopened.close();
    },
  );
}

for (const [over, shared, isClosed] of [
  ['.', false, false],
  ['.', false, true],
  ['wal', false, false],
  ['.', true, false],
  ['.', true, true],
] as const) {
  const name = `${shared ? 'a shared store' : 'a store'} ${isClosed ? 'closes' : 'stops when idle'}`;
  void t.test(`${name}, with a mount over ${over}`, async (t) => {
    const directory = join(newDirectory(), 'data');
    const store = await openStore({ directory, shared, logger });
    await store.put('before', 'value');
    const volume = new Volume(join(directory, over));
    await store.put('after', 'value');
    volume.mountOver(join(directory, over));
    if (isClosed) await store.close();
    else await t.rejects(store.ended, lossOf(join(directory, over)));
    volume.checkUnchanged(t);
    const reopened = await openStore({ directory, logger });
    t.ok(await reopened.get('after'), 'the original has the write');
    await reopened.close();
  });
}

void t.test('a Raft node stops, and its snapshot goes to its own directory', async (t) => {
  const directory = newDirectory();
  let count = 0;
  const options = {
    id: 'a',
    members: { a: await reserveAddress() },
    directory,
    logger,
    apply: () => (count += 1),
    snapshot: () => count,
    restore: (saved: number) => void (count = saved),
  };
  const node = await startRaftNode({ ...options, bootstrap: true });
  await node.propose(1);
  const volume = new Volume(directory);
  volume.mountOver(directory);
  await Promise.all([
    t.rejects(node.ended, { ...lossOf(directory), code: 'RAFT_DIRECTORY_UNUSABLE' }),
    Promise.allSettled([node.snapshot()]),
  ]);
  volume.checkUnchanged(t);
  count = 0;
  const again = await startRaftNode({ ...options, bootstrap: false });
  t.equal(await again.read(() => count), 1);
  await again.stop();
});

/** Runs a command that calls `mount` at some point. `volume` has what `target` had by then. */
async function interrupt(
  t: Test,
  target: string,
  run: (mount: () => void) => Promise<unknown>,
  lost = target,
): Promise<void> {
  let volume: Volume | undefined;
  const mount = (): void => {
    if (volume === undefined) (volume = new Volume(target)).mountOver(target);
  };
  await t.rejects(run(mount), lossOf(lost));
  volume?.checkUnchanged(t);
}

void t.test('a restore fails, and leaves nothing', async (t) => {
  const source = await closedStore();
  for (const isInPlace of [true, false]) {
    const target = newDirectory();
    const dataDir = isInPlace ? target : join(target, 'data');
    await interrupt(t, target, (mount) =>
      restoreCluster(source, { dataDir, replicas: 1, bumpRevision: 0 }, mount),
    );
    t.same(fs.readdirSync(target), []);
  }
  const dataDir = newDirectory();
  await interrupt(t, dataDir, (mount) =>
    restoreMember(source, { dataDir, bumpRevision: 0 }, mount),
  );
  t.same(fs.readdirSync(dataDir), []);
});

void t.test('--force-new-cluster replaces neither member', async (t) => {
  const directory = await closedStore(join(newDirectory(), 'keelson'));
  const dataDir = dirname(directory);
  const before = fs.readFileSync(join(directory, 'member.json'), 'utf8');
  for (const target of [dataDir, directory]) {
    await interrupt(t, target, (mount) => {
      const info = (message: string): void => (message === 'copied the data' ? mount() : undefined);
      const context = { clock: new RealClock(), ...systemRandom() };
      const hooked = Object.assign(Object.create(logger) as typeof logger, { info });
      return forceNewCluster({ dataDir }, { ...context, logger: hooked });
    });
    t.equal(fs.readFileSync(join(directory, 'member.json'), 'utf8'), before);
  }
});

void t.test('a repair of the WAL stays in its directory', async (t) => {
  const directory = await closedStore();
  const [segment = ''] = fs.readdirSync(join(directory, 'wal')).sort();
  fs.writeFileSync(join(directory, 'wal', segment), 'damage', { flag: 'r+' });
  await interrupt(t, directory, (mount) => {
    const repaired = repairMemberWal(
      directory,
      { from: [], acceptLoss: false, forget: [] },
      logger,
    );
    // It has begun to take the lock.
    mount();
    return repaired;
  });
});
