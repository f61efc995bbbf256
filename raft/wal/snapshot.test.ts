/**
 * The log's part in installing a snapshot (R41 to R44): the mark, which entries are kept, replay
 * after a restart, and the window in which the state has switched but the log has not.
 */
import t from 'tap';
import {
  entry,
  hardState,
  LOG_MEMBER as MEMBER,
  LogMachine as Machine,
} from '../test-support/log-machine';
import { simpleConfState, type Index, type MemberId, type SnapshotMeta, type Term } from '../core';
import { decodeConfState } from './payload';
import { RECORD_TYPE } from './record';
import { decodeSegmentHeader, scanSegment } from './segment';
import { StableLog } from './stable-log';
import type { Wal } from './wal';
import { refusal } from './test-support';

const OTHER = '00000000000000a2';

function meta(index: number, term: number): SnapshotMeta {
  const confState = {
    ...simpleConfState([MEMBER as MemberId, OTHER as MemberId]),
    votersOutgoing: [MEMBER as MemberId],
    autoLeave: true,
  };
  return { index: index as Index, term: term as Term, confState };
}

function install(machine: Machine, wal: Wal, snapshot: SnapshotMeta): Promise<void> {
  return machine.simulator.runUntilSettled(wal.installSnapshot(snapshot));
}

/** A summary of a log: its first index, terms and hard state. */
function shape(wal: Wal): string {
  const { log } = wal;
  const terms: number[] = [];
  for (let i = log.firstIndex() - 1; i <= log.lastIndex(); i++) terms.push(log.termAt(i as Index)!);
  const state = log.initialState().hardState;
  return `${log.firstIndex()} ${terms.join()} ${state?.term} ${state?.vote} ${state?.commitIndex}`;
}

/** A log of 1..8: terms 1 1 1 2 2 2 2 2. */
async function filled(seed: string): Promise<{ machine: Machine; wal: Wal }> {
  const machine = new Machine(seed);
  const wal = await machine.open();
  await machine.save(wal, [entry(1), entry(2), entry(3)], hardState(1, 1, MEMBER));
  await machine.save(
    wal,
    [4, 5, 6, 7, 8].map((i) => entry(i, 2)),
    hardState(2, 3, MEMBER),
  );
  return { machine, wal };
}

t.test('a snapshot of an entry that the log holds keeps what follows it (R41)', async (t) => {
  const { machine, wal } = await filled('suffix');
  await install(machine, wal, meta(5, 2));
  t.equal(wal.log.firstIndex(), 6);
  t.equal(wal.log.lastIndex(), 8);
  const again = await machine.open();
  t.equal(shape(again), '6 2,2,2,2 2 00000000000000a1 5', 'replay reaches the same log');
  await machine.save(again, [entry(9, 2)]);
  t.equal((await machine.open()).log.lastIndex(), 9);
});

t.test('any other snapshot drops the whole log, which continues after it (R41)', async (t) => {
  for (const [index, term, isFilled] of [
    [20, 3, true],
    [6, 3, true],
    [20, 3, false],
  ] as const) {
    const name = `drop ${index} ${isFilled}`;
    const empty = new Machine(name);
    const { machine, wal } = isFilled
      ? await filled(name)
      : { machine: empty, wal: await empty.open() };
    await install(machine, wal, meta(index, term));
    t.equal(wal.log.firstIndex(), index + 1);
    t.equal(wal.log.lastIndex(), index);
    await machine.save(wal, [entry(index + 1, 3), entry(index + 2, 4)], hardState(4, index, OTHER));
    const before = `${index + 1} ${term},3,4 4 ${OTHER} ${index}`;
    for (let life = 0; life < 3; life++) {
      machine.powerCut();
      t.equal(shape(await machine.open()), before, `${name}, life ${life}`);
    }
  }
});

t.test('the mark holds the configuration, and raises term and commit (R42)', async (t) => {
  const { machine, wal } = await filled('mark');
  await install(machine, wal, meta(30, 7));
  const bytes = machine.disk.inode(machine.path(wal)).current;
  const header = decodeSegmentHeader(bytes);
  if (!('salt' in header)) throw new Error('no header');
  const scan = scanSegment(bytes, header, { limit: bytes.length, keepAbove: 0 });
  const last = scan.batches.at(-1)!;
  const mark = last.records.find((record) => record.type === RECORD_TYPE.snapshotMark)!;
  t.equal(mark.index, 30);
  t.same(decodeConfState(mark.payload), meta(30, 7).confState);
  t.same(last.seal.hardState, hardState(7, 30), 'in a term above its own it has not voted');
  t.equal((await machine.open()).log.initialState().hardState?.term, 7);
});

t.test('the hard state of the same Ready becomes durable with the mark (R1)', async (t) => {
  const { machine, wal } = await filled('with hard state');
  const given = hardState(9, 30, OTHER);
  await machine.simulator.runUntilSettled(wal.installSnapshot(meta(30, 7), given));
  machine.powerCut();
  t.same((await machine.open()).log.initialState().hardState, given);
});

t.test('old and duplicate snapshots change nothing (R41)', async (t) => {
  const { machine, wal } = await filled('old');
  await install(machine, wal, meta(20, 3));
  await machine.save(wal, [entry(21, 3)], hardState(3, 20));
  for (const old of [meta(20, 3), meta(7, 2), meta(19, 3)]) await install(machine, wal, old);
  t.equal(wal.log.firstIndex(), 21);
  t.equal(wal.log.lastIndex(), 21);
  t.equal(shape(await machine.open()), '21 3,3 3 undefined 20');
});

t.test('saves before and after an installation keep their order', async (t) => {
  const { machine, wal } = await filled('order');
  const order: string[] = [];
  const note = (text: string) => (): void => {
    order.push(text);
  };
  const save = (text: string, index: number): void =>
    wal.save({
      hardState: hardState(3, 3),
      entries: [entry(index, 3)],
      mustSync: true,
      onDurable: note(text),
    });
  save('first', 9);
  save('second', 10);
  const installed = wal.installSnapshot(meta(40, 3)).then(note('installed'));
  save('after', 41);
  await machine.simulator.runUntilSettled(installed);
  await machine.simulator.runUntil('all are durable', () => order.length === 4);
  t.same(order.slice(0, 2), ['first', 'second']);
  t.same([...order].sort(), ['after', 'first', 'installed', 'second']);
  t.equal(shape(await machine.open()), '41 3,3 3 undefined 40');
});

t.test('a power cut anywhere in two installations leaves one of their logs (R43)', async (t) => {
  const seen = new Set<string>();
  for (let at = 0; ; at++) {
    const { machine, wal } = await filled(`cut ${at}`);
    let left = at;
    machine.disk.beforeChange = () => {
      if (left-- === 0) machine.process.kill();
    };
    let done = 0;
    void wal
      .installSnapshot(meta(20, 3))
      .then(() => (done = 1))
      .then(() => wal.installSnapshot(meta(30, 3)))
      .then(() => (done = 2));
    await machine.simulator.runFor(100);
    machine.disk.beforeChange = () => undefined;
    machine.powerCut();
    const first = (await machine.open()).log.firstIndex();
    seen.add(`${done} ${first}`);
    const allowed = [
      [1, 21],
      [21, 31],
      [31, 31],
    ][done];
    if (!allowed!.includes(first)) t.fail(`cut ${at}: ${first} after ${done} installations`);
    if (done === 2) break;
  }
  t.ok(seen.has('0 1') && seen.has('1 21') && seen.has('2 31'), [...seen].join('; '));
});

t.test('a state that was switched without a mark gets it at open (R44)', async (t) => {
  const { machine } = await filled('window');
  const installedSnapshot = meta(20, 3);
  const applied = { releasedIndex: 20 as Index, durableAppliedIndex: 20 as Index };
  const wal = await machine.open({ installedSnapshot, ...applied });
  t.equal(shape(wal), '21 3 3 undefined 20');
  machine.powerCut();
  // The next start finds the mark in the log, without being given the snapshot.
  t.equal(shape(await machine.open()), '21 3 3 undefined 20');
  const again = await machine.open({ installedSnapshot, ...applied });
  await machine.save(again, [entry(21, 3)], hardState(3, 21));
  const later = {
    installedSnapshot,
    releasedIndex: 21 as Index,
    durableAppliedIndex: 21 as Index,
  };
  t.equal((await machine.open(later)).log.lastIndex(), 21, 'and it is not written twice');
});

t.test('any other state ahead of the log is rejected (R44), and so is a lost log', async (t) => {
  const { machine } = await filled('ahead');
  const files = machine.disk.snapshot();
  const options = { installedSnapshot: meta(20, 3), durableAppliedIndex: 25 as Index };
  const error = await refusal(machine.open(options));
  t.equal(error.code, 'RAFT_LOG_DAMAGED');
  t.match(error.message, /snapshot at index 20 \(applied index 25\)/);
  t.match(error.message, /member remove/);
  t.same([...machine.disk.snapshot()], [...files], 'nothing was changed');
  machine.disk.restore(new Map());
  t.equal((await refusal(machine.open(options))).code, 'RAFT_LOG_DAMAGED');
});

t.test('a log that was truncated is released and read correctly (R22, R40, R41)', async (t) => {
  const machine = new Machine('longer once');
  let wal = await machine.open();
  // A tail of an old term over several segments, then a cut far below, then a snapshot above.
  for (let i = 1; i <= 40; i++) await machine.save(wal, [entry(i, 1, 900)], hardState(1, 0));
  for (let i = 11; i <= 30; i++) await machine.save(wal, [entry(i, 2, 900)], hardState(2, 10));
  const released = { releasedIndex: 25 as Index, durableAppliedIndex: 25 as Index };
  const shapes = [];
  for (let life = 0; life < 2; life++) {
    wal = await machine.open(released);
    shapes.push(shape(wal));
  }
  t.same(shapes, Array(2).fill(`26 ${Array(6).fill(2).join()} 2 undefined 10`));
  await machine.simulator.runUntilSettled(wal.releaseUpTo(30 as Index));
  t.ok(wal.segmentNames().length <= 2, `${wal.segmentNames().length} segments are left`);
  await install(machine, wal, meta(35, 3));
  t.equal(shape(await machine.open()), '36 3 3 undefined 35');
});

t.test('a snapshot that cut the log far below its end is replayed correctly (R41)', async (t) => {
  for (let after = 0; after <= 16; after++) {
    const machine = new Machine(`cut below ${after}`);
    let wal = await machine.open();
    for (let i = 1; i <= 40; i++) await machine.save(wal, [entry(i, 1, 900)], hardState(1, 0));
    // Start a segment in the tail that the snapshot discards: replay may begin with it.
    wal = await machine.open();
    await install(machine, wal, meta(20, 2));
    const small = Array.from({ length: 40 }, (_, i) => entry(21 + i, 2));
    await machine.save(wal, small, hardState(2, 20));
    const end = 60 + after;
    for (let i = 61; i <= end; i++) await machine.save(wal, [entry(i, 2, 900)], hardState(2, 20));
    const { log } = await machine.open({ durableAppliedIndex: end as Index });
    t.equal(log.lastIndex(), end);
  }
});

t.test('a mark below the start of the log is ignored (R41)', (t) => {
  // Replay sees this when older segments were released and the mark was copied forward.
  const log = new StableLog();
  log.reset(10 as Index, 2 as Term);
  log.append([entry(11, 2)]);
  log.install(7 as Index, 1 as Term);
  t.equal(log.firstIndex(), 11);
  t.equal(log.lastIndex(), 11);
  t.end();
});
