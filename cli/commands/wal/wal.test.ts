/** `keelson wal` on the files of members that do not run (R63, R66). */
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Command } from 'commander';
import t from 'tap';
import { RealClock, RealDisk, systemRandom } from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import { entry, hardState } from '../../../raft/test-support/log-machine';
import {
  inspectLog,
  openWal,
  repairLog,
  simpleConfState,
  type Index,
  type MemberId,
  type SnapshotMeta,
  type Term,
} from '../../../raft';
import { encodeConfChange } from '../../../raft/core';
import { encodeSnapshotFile, SNAPSHOT_FILE } from '../../../raft/embedded/snapshot-file';
import { openOrHealWal } from '../../../raft/wal/heal';
import { LevelEngineSet } from '../../../store/engine/level/level-engine-set';
import { StateStore } from '../../../store/state';
import { startRaftNode } from '../../../runtime/raft-entry';
import { openStore } from '../../../runtime/store-entry';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { runRepair } from '../repair/repair';
import { registerWal } from './command';
import { outputOf, punch } from './test-support';
import { runWalInspect, runWalRepair } from './wal';

const CLUSTER = '00000000000000c1';
const MEMBER = '00000000000000a1' as MemberId;

function meta(index: number, voters: readonly MemberId[] = [MEMBER]): SnapshotMeta {
  const confState = simpleConfState(voters);
  return { index: index as Index, term: 1 as Term, confState };
}

/** A member's directory with entries 1 to 10 in its log, a batch each. */
async function memberDirectory(
  t: { teardown(run: () => Promise<void>): void },
  entryAt = (index: number) => entry(index),
): Promise<{ root: string; disk: RealDisk }> {
  const root = mkdtempSync(join(tmpdir(), 'keelson-wal-'));
  const disk = new RealDisk(root);
  t.teardown(async () => {
    await disk.close();
    rmSync(root, { recursive: true, force: true });
  });
  const wal = await openWal(walOptions(disk));
  for (let i = 1; i <= 10; i++) {
    await new Promise<void>((resolve) => {
      const saved = { hardState: hardState(1, i - 1, MEMBER), entries: [entryAt(i)] };
      wal.save({ ...saved, mustSync: true, onDurable: resolve });
    });
  }
  await wal.close();
  return { root, disk };
}

function walOptions(disk: RealDisk) {
  return {
    disk,
    directory: 'wal',
    clusterId: CLUSTER,
    memberId: MEMBER,
    clock: new RealClock(),
    random: systemRandom().random,
    logger: nullLogger,
    segmentBytes: 64 * 1024,
  };
}

/** Flips a bit in the batch of an entry. */
async function damageEntry(root: string, disk: RealDisk, index: number): Promise<void> {
  const report = await inspectLog(disk, 'wal');
  const segment = report.segments.at(-1)!;
  const batch = segment.batches.find(({ seal }) => seal.lastIndex === index)!;
  const path = join(root, 'wal', segment.name);
  const bytes = readFileSync(path);
  bytes[batch.start + 60]! ^= 4;
  writeFileSync(path, bytes);
}

t.test('inspect names segments, batches and the first damage (R63)', async (t) => {
  const { root, disk } = await memberDirectory(t);
  const good = await outputOf(() => runWalInspect(root));
  t.match(good, /readable: entries 1 to 10; term 1, vote 00000000000000a1, commit index 9/);
  t.match(good, /batch 5, 1 records, last index 4/);
  t.match(good, /no corruption/);
  await damageEntry(root, disk, 6);
  const bad = await outputOf(() => runWalInspect(join(root, 'wal')));
  t.equal(process.exitCode, 1);
  process.exitCode = 0;
  t.match(bad, /readable: entries 1 to 5/);
  t.match(bad, /CORRUPT: .*\.wal, byte \d+: invalid record, and a later batch follows/);
  t.match(bad, /past the corruption: index 10/);
  t.match(await outputOf(() => runWalInspect(tmpdir())), /No WAL found in .*member/);
});

t.test('repair keeps what is readable, and what the store has (4.5 step 7)', async (t) => {
  for (const [applied, first, last, lost] of [
    [3, 1, 5, 5],
    [6, 7, 10, 0],
    [10, 8, 10, 0],
  ] as const) {
    const { root, disk } = await memberDirectory(t);
    const before = await inspectLog(disk, 'wal');
    await damageEntry(root, disk, 6);
    const options = { ...walOptions(disk), applied: meta(applied) };
    const result = await repairLog(options);
    t.equal(result.lostEntries, lost, `${applied} applied`);
    t.equal(result.lastIndex, last);
    const wal = await openWal({ ...walOptions(disk), durableAppliedIndex: applied as Index });
    t.equal(wal.log.firstIndex(), first);
    t.equal(wal.log.lastIndex(), last);
    t.equal(wal.log.initialState().hardState?.term, lost > 0 ? 2 : 1, 'terms do not fall');
    t.equal(wal.identity.logId, before.segments.at(-1)?.header?.logId, 'later peers expect it');
    await wal.close();
    t.ok((await disk.list('')).includes('wal.damaged-1'), 'the old files stay');
  }
});

t.test('a member of a larger cluster gives up nothing that its peers may have (R66)', async (t) => {
  const { root, disk } = await memberDirectory(t);
  await damageEntry(root, disk, 6);
  const others = ['00000000000000a2', '00000000000000a3'] as MemberId[];
  const options = { ...walOptions(disk), applied: meta(3, [MEMBER, ...others]) };
  await t.rejects(repairLog(options), {
    message: /Start the member/,
  });
  t.same(
    (await disk.list('')).filter((name) => name !== 'lock'),
    ['wal'],
    'nothing was changed',
  );
});

/** Makes it the directory of a store that has applied entry 1. */
async function addState(root: string, disk: RealDisk): Promise<void> {
  const identity = JSON.stringify({ clusterId: CLUSTER, memberId: MEMBER });
  writeFileSync(join(root, 'member.json'), identity);
  const engines = new LevelEngineSet({ disk, root });
  const engine = await engines.open();
  const state = await StateStore.open({ engine, clusterId: CLUSTER });
  const entries = [{ index: 1, term: 1, kind: 'normal' as const, data: new Uint8Array(0) }];
  await state.apply(entries as never, simpleConfState([MEMBER]));
  await state.close();
  await engines.close();
}

t.test(
  'the command asks for a member, damage and a state, and a store gives up nothing',
  async (t) => {
    const { root, disk } = await memberDirectory(t);
    const repair = (): Promise<string> => outputOf(() => runWalRepair(root, { acceptLoss: true }));
    t.match(await repair(), /no readable member.json/);
    writeFileSync(
      join(root, 'member.json'),
      JSON.stringify({ clusterId: CLUSTER, memberId: MEMBER }),
    );
    t.match(await repair(), /state\/ is missing/);
    await addState(root, disk);
    t.match(await repair(), /No corruption found/);
    await damageEntry(root, disk, 6);
    t.match(
      await outputOf(() => runWalRepair(root, {})),
      /loses index 6 to 10.*run keelson repair/,
    );
    const lock = await disk.lock('');
    t.match(await repair(), /locked by a running replica/);
    if ('release' in lock) await lock.release();
    // As after a power cut in a repair by 0.5.0.
    await disk.rename('wal', 'wal.damaged-1');
    await disk.makeDirectory('wal.new');
    t.match(await repair(), /loses index 6 to 10.*Nothing was changed/);
  },
);

t.test('a repair puts no empty log in the place of a missing one', async (t) => {
  const { root, disk } = await memberDirectory(t);
  writeFileSync(
    join(root, 'member.json'),
    JSON.stringify({ clusterId: CLUSTER, memberId: MEMBER }),
  );
  await addState(root, disk);
  for (const name of await disk.list('wal')) await disk.remove(`wal/${name}`);
  t.match(
    await outputOf(() => runWalRepair(root, { acceptLoss: true })),
    /No WAL segments found.*nothing to repair/,
  );
  t.same(await disk.list('wal'), []);
});

t.test('--forget takes the IDs that the rejection names', async (t) => {
  const added = ['00000000000000a2', '00000000000000a3'] as MemberId[];
  const { root, disk } = await memberDirectory(t, (index) => {
    const memberId = added[index - 8];
    if (memberId === undefined) return entry(index);
    const changes = [{ kind: 'addLearner' as const, memberId }];
    const data = encodeConfChange({ transition: 'auto', changes, context: new Uint8Array() });
    return { ...entry(index), kind: 'confChange', data };
  });
  await addState(root, disk);
  punch(root, 6);
  const owner = { location: root, applied: meta(1) };
  await (await openOrHealWal(walOptions(disk), owner)).close();
  const repair = (...flags: string[]): Promise<string> =>
    outputOf(async () => {
      const program = new Command().exitOverride();
      registerWal(program);
      await program.parseAsync(['wal', 'repair', root, ...flags], { from: 'user' });
    });
  t.match(await repair('--accept-loss'), /snapshot salvage DIR FILE .* restore all members/);
  rmSync(join(root, 'member.json'));
  const snapshot = { clusterId: CLUSTER, name: 'a', meta: meta(1), isInstalled: false };
  const table = { members: [], removed: [], founders: [] };
  writeFileSync(
    join(root, SNAPSHOT_FILE),
    encodeSnapshotFile({ ...snapshot, table, state: new Uint8Array() }),
  );
  t.match(await repair('--accept-loss'), `pass --forget ${added.join(' ')}`);
  t.match(await repair('--accept-loss', '--forget', added[0]!), `pass --forget ${added.join(' ')}`);
  t.match(await repair('--forget', ...added), 'Nothing was changed');
  t.match(await repair('--forget', ...added, '--accept-loss'), 'last index is 5');
});

t.test('a single member of startRaftNode goes on by the command in its error', async (t) => {
  const directory = t.testdir();
  const members = { a: await reserveAddress() };
  let count = 0;
  const start = () =>
    startRaftNode({
      id: 'a',
      members,
      directory,
      bootstrap: true,
      logger: nullLogger,
      apply: () => ++count,
      snapshot: () => count,
      restore: (saved) => (count = saved),
    });
  const first = await start();
  for (let i = 0; i < 20; i++) await first.propose('x');
  await first.stop();
  punch(directory, 10);
  const message = await start().then(String, String);
  const [, last = '', named = ''] =
    /loses index 10 to (\d+).*keelson repair (.*)`/.exec(message) ?? [];
  t.match(await outputOf(() => runRepair(named, {})), `lost: 10 to ${last}.`);
  const second = await start();
  t.equal(await second.propose('x'), 20 - (Number(last) - 9) + 1);
  await second.stop();
});

t.test('a store that has applied the entries of a hole starts with all its keys', async (t) => {
  const directory = t.testdir();
  const first = await openStore({ directory });
  for (let i = 0; i < 20; i++) await first.put(`/${i}`, 'x');
  const before = await first.list({ prefix: '/' });
  await first.close();
  punch(directory, 10);
  const second = await openStore({ directory, logger: nullLogger });
  t.same(await second.list({ prefix: '/' }), before);
  await second.close();
  t.ok(readdirSync(directory).includes('wal.damaged-1'));
});
