/** Goal: released entries read back exactly as they were committed, or not at all (R113). */
import t from 'tap';
import { SeededRandom } from '../../base/ports/random';
import { simpleConfState, type Entry, type Index, type MemberId, type Term } from '../core';
import { entry, hardState, LOG_MEMBER, LogMachine } from '../test-support/log-machine';
import type { Wal } from './wal';

const label = ({ index, term, data }: Entry): string => `${index}/${term}/${data.join()}`;
const retainedPaths = ({ disk }: LogMachine): string[] =>
  disk
    .paths()
    .filter((path) => path.endsWith('.retained'))
    .sort();
const reopen = (machine: LogMachine, applied: number): Promise<Wal> =>
  machine.open({ isRetaining: true, durableAppliedIndex: applied as Index });

/** 120 entries of 1 KB in about twelve segments, of which 110 are released. */
async function released(seed: string): Promise<{ machine: LogMachine; wal: Wal }> {
  const machine = new LogMachine(seed);
  await machine.simulator.runUntilSettled((await machine.open()).close());
  const wal = await reopen(machine, 0);
  for (let i = 1; i <= 120; i++) await machine.save(wal, [entry(i, 1, 900)], hardState(1, i - 1));
  await machine.simulator.runUntilSettled(wal.releaseRetaining(110 as Index));
  return { machine, wal };
}

/** What the retained log has after `index`, read part by part. */
async function readAfter(machine: LogMachine, wal: Wal, index: number): Promise<string[]> {
  const labels: string[] = [];
  for (let at = index as Index; at < wal.log.firstIndex() - 1;) {
    const part = await machine.simulator.runUntilSettled(wal.retained.read(at));
    if (part === undefined) return [...labels, 'unreadable'];
    const entries = part.entries((at + 1) as Index, (part.lastIndex() + 1) as Index, Infinity);
    labels.push(...entries.map(label));
    at = part.lastIndex();
  }
  return labels;
}

t.test('replaced entries are never read back, across truncations and power cuts', async (t) => {
  for (let seed = 0; seed < 12; seed++) {
    const random = new SeededRandom(`tails ${seed}`);
    const machine = new LogMachine(`tails ${seed}`);
    await machine.simulator.runUntilSettled((await machine.open()).close());
    let wal = await reopen(machine, 0);
    const log: Entry[] = [];
    let term = 1;
    let commit = 0;
    for (let step = 0; step < 120; step++) {
      if (random.below(12) === 0) {
        term += 1;
        log.length = commit + random.below(log.length - commit + 1);
      }
      const count = 1 + random.below(4);
      const added = Array.from({ length: count }, (_, i) => entry(log.length + 1 + i, term, 700));
      log.push(...added);
      // Uncommitted tails grow over several segments.
      if (random.below(10) === 0) commit += random.below(log.length - commit + 1);
      await machine.save(wal, added, hardState(term, commit));
      if (random.below(6) > 0) continue;
      const release = wal.releaseRetaining(commit as Index);
      if (random.below(3) > 0) await machine.simulator.runUntilSettled(release);
      else {
        await machine.simulator.runFor(random.unit());
        machine.powerCut();
        wal = await reopen(machine, commit);
      }
    }
    // No seal records this commit.
    await machine.simulator.runUntilSettled(wal.releaseRetaining(log.length as Index));
    for (const index of [0, random.below(log.length), random.below(log.length), log.length - 1]) {
      t.strictSame(await readAfter(machine, wal, index), log.slice(index).map(label), `${seed}`);
    }
  }
});

t.test('a start reads no retained segment, and finds them all', async (t) => {
  const { machine } = await released('start');
  const paths = retainedPaths(machine);
  for (const path of paths) machine.disk.flip(path, 20, 1);
  const wal = await reopen(machine, 120);
  t.equal(wal.retained.index, 0);
  t.ok(wal.log.firstIndex() > 90);
  for (const path of paths) machine.disk.flip(path, 20, 1);
  t.equal((await readAfter(machine, wal, 0)).length, wal.log.firstIndex() - 1);
});

t.test('segments that no longer lead to the log are removed at a start', async (t) => {
  const { machine } = await released('unlinked');
  const files = machine.disk.snapshot();
  files.delete(retainedPaths(machine).at(-1)!);
  machine.disk.restore(files);
  await machine.open({ isRetaining: true });
  t.strictSame(retainedPaths(machine), []);
});

t.test('damage fails the read, and later entries stay readable', async (t) => {
  const damages = {
    'a flipped bit': (machine: LogMachine, path: string) => machine.disk.flip(path, 9_000, 4),
    'a bad header': (machine: LogMachine, path: string) => machine.disk.flip(path, 50, 4),
    'a missing file': (machine: LogMachine, path: string) =>
      machine.simulator.runUntilSettled(machine.disk.of(machine.process).remove(path)),
  };
  for (const [name, damage] of Object.entries(damages)) {
    const { machine, wal } = await released(name);
    await damage(machine, retainedPaths(machine)[3]!);
    const labels = await readAfter(machine, wal, 0);
    t.equal(labels.pop(), 'unreadable', name);
    t.ok(wal.retained.index > labels.length, 'it is not tried again');
    t.match(wal.retained.causeOfLoss(labels.length), /unreadable/);
    t.equal((await readAfter(machine, wal, 70)).length, 40);
  }
});

t.test('nothing before an installed snapshot is read, also after a restart', async (t) => {
  const { machine, wal: before } = await released('snapshot');
  const confState = simpleConfState([LOG_MEMBER as MemberId]);
  const meta = { index: 500 as Index, term: 2 as Term, confState };
  await machine.simulator.runUntilSettled(before.installSnapshot(meta));
  t.equal(before.retained.index, 500);
  const wal = await reopen(machine, 500);
  t.strictSame((await readAfter(machine, wal, 0)).slice(-1), ['unreadable']);
  t.equal(wal.retained.index, 500);
});

t.test('awaited entries outlast the budget, but not half of the free space', async (t) => {
  const { machine, wal } = await released('trim');
  const trim = (budgetBytes: number, awaitedIndex: number, reservedBytes = 0): Promise<void> =>
    machine.simulator.runUntilSettled(
      wal.retained.trim({ budgetBytes, awaitedIndex, reservedBytes }),
    );
  await trim(Infinity, Infinity);
  t.equal(wal.retained.index, 0);
  await trim(0, 30);
  t.ok(wal.retained.index > 15 && wal.retained.index <= 30, `${wal.retained.index}`);
  t.equal(wal.retained.causeOfLoss(30), undefined);
  const space = wal.retained.bytes;
  machine.disk.conditions.capacityBytes = machine.disk.usedBytes() + 1_000_000;
  await trim(Infinity, 30, 2_000_000);
  t.equal(wal.retained.bytes, space, 'however large the state is');
  machine.disk.conditions.capacityBytes = machine.disk.usedBytes();
  await trim(0, 30);
  t.ok(wal.retained.bytes <= space / 2 && wal.retained.bytes > space / 4);
  t.match(wal.retained.causeOfLoss(30), /too little space/);
  machine.disk.conditions.capacityBytes = machine.disk.usedBytes() + 1_000_000;
  await trim(20_000, Infinity);
  t.equal(retainedPaths(machine).length, 1);
  await trim(20_000, Infinity, 2_000_000);
  t.equal(wal.retained.bytes, 0, 'the budget leaves room for a copy of the state');
});

t.test('a full disk takes the retained log, and writes go on', async (t) => {
  const { machine, wal } = await released('full');
  const states: string[] = [];
  wal.onReserveChange((state) => states.push(state));
  machine.disk.conditions.capacityBytes = machine.disk.usedBytes();
  for (let i = 121; i <= 160; i++) await machine.save(wal, [entry(i, 1, 900)]);
  t.strictSame([retainedPaths(machine), states], [[], []]);
  t.match(wal.retained.causeOfLoss(0), /full/);

  const other = await released('state');
  other.wal.yieldSpace();
  await other.machine.simulator.runFor(100);
  t.strictSame(retainedPaths(other.machine), [], 'also for the state');

  const last = await released('start');
  last.machine.disk.conditions.capacityBytes = last.machine.disk.usedBytes() - 20_000;
  const opened = await reopen(last.machine, 120);
  await last.machine.simulator.runFor(100);
  t.equal(opened.reserve, 'ok', 'and at a start');
});

t.test('an I/O error fails one read, and not the later reads or removals', async (t) => {
  const { machine, wal } = await released('read error');
  machine.disk.conditions.nextToFail = 'read';
  t.strictSame(await readAfter(machine, wal, 0), ['unreadable']);
  t.match(wal.retained.causeOfLoss(0), /unreadable: .*EIO/);
  t.equal((await readAfter(machine, wal, 70)).length, 40);
  await machine.simulator.runUntilSettled(wal.retained.dropAll());
  t.strictSame(retainedPaths(machine), []);
});

t.test('a released segment is removed if the disk is too full to rename it', async (t) => {
  const { machine, wal } = await released('rename');
  for (let i = 121; i <= 160; i++) await machine.save(wal, [entry(i, 1, 900)], hardState(1, i - 1));
  const [oldest] = wal.segmentNames();
  machine.disk.beforeChange = (operation, path) => {
    if (operation !== 'rename' || path !== `wal/${oldest}`) return;
    throw Object.assign(new Error('no space'), { code: 'ENOSPC' });
  };
  await machine.simulator.runUntilSettled(wal.releaseRetaining(150 as Index));
  t.notOk(machine.disk.paths().includes(`wal/${oldest}`));
  t.equal(wal.retained.index, 150, 'no entry before the gap is offered');
  await machine.save(wal, [entry(161)], hardState(1, 160));
  t.equal((await reopen(machine, 150)).log.lastIndex(), 161);
});
