/** A full disk (R67): entries wait, votes do not, and writes resume once there is space. */
import { constants } from 'node:os';
import t from 'tap';
import {
  entry,
  hardState,
  LOG_MEMBER as MEMBER,
  LogMachine as Machine,
} from '../test-support/log-machine';
import {
  simpleConfState,
  type Entry,
  type HardState,
  type Index,
  type MemberId,
  type Term,
} from '../core';
import { cutUnusedTail } from './cut-tail';
import type { Wal } from './wal';

const SEGMENT_BYTES = 1024 * 1024;
const OPTIONS = { segmentBytes: SEGMENT_BYTES, batchEntriesMax: 8 };
const COUNT = 320;

/** What was saved, and what of it is durable. */
class Saver {
  readonly durable: string[] = [];
  readonly #wal: Wal;

  constructor(wal: Wal) {
    this.#wal = wal;
  }

  save(name: string, entries: readonly Entry[], state?: HardState): void {
    const onDurable = (): number => this.durable.push(name);
    this.#wal.save({ hardState: state, entries, mustSync: true, onDurable });
  }

  vote(name: string, state: HardState): void {
    const onDurable = (): number => this.durable.push(name);
    this.#wal.save({ hardState: state, entries: [], mustSync: true, mayOvertake: true, onDurable });
  }
}

/** A log that has entries of term 1 waiting for space. */
async function full(seed: string): Promise<{ machine: Machine; wal: Wal; saver: Saver }> {
  const machine = new Machine(seed, OPTIONS);
  const wal = await machine.open();
  await machine.simulator.runFor(100);
  machine.disk.conditions.capacityBytes = machine.disk.usedBytes();
  const saver = new Saver(wal);
  for (let i = 1; i <= COUNT; i++) saver.save(`${i}`, [entry(i, 1, 9_000)], hardState(1, i - 1));
  await machine.simulator.runFor(500);
  return { machine, wal, saver };
}

t.test('an exhausted quota is a full disk, although the file system has space', async (t) => {
  const machine = new Machine('quota', OPTIONS);
  const wal = await machine.open();
  await machine.simulator.runFor(100);
  const { disk } = machine;
  const maybeFail = disk.maybeFail.bind(disk);
  disk.maybeFail = (operation, path) => {
    if (operation !== 'write' || !path.endsWith('spare.new')) return;
    throw Object.assign(new Error('UNKNOWN: unknown error, write'), {
      code: 'UNKNOWN',
      errno: -constants.errno.EDQUOT,
    });
  };
  const saver = new Saver(wal);
  for (let i = 1; i <= COUNT; i++) saver.save(`${i}`, [entry(i, 1, 9_000)], hardState(1, i - 1));
  await machine.simulator.runFor(500);
  t.equal(wal.reserve, 'noSpace');
  disk.maybeFail = maybeFail;
  await machine.simulator.runUntil('all are durable', () => saver.durable.length === COUNT, 30_000);
});

t.test('without space entries wait, and resume automatically (R67)', async (t) => {
  const { machine, wal, saver } = await full('waits');
  const told: string[] = [];
  wal.onReserveChange((state) => told.push(state));
  t.equal(wal.reserve, 'noSpace');
  const { length } = saver.durable;
  t.ok(length > 100 && length < COUNT, `${length} fitted`);
  t.equal(wal.isSyncing, false, 'waiting for space is not a stuck disk');
  await machine.simulator.runFor(60_000);
  t.equal(saver.durable.length, length);
  t.equal(wal.log.lastIndex(), length);
  machine.disk.conditions.capacityBytes = Infinity;
  await machine.simulator.runUntil('all are durable', () => saver.durable.length === COUNT, 30_000);
  t.same(
    saver.durable,
    Array.from({ length: COUNT }, (_, i) => `${i + 1}`),
    'in order',
  );
  t.same(told, ['ok']);
  t.equal(wal.reserve, 'ok');
  machine.powerCut();
  t.equal((await machine.open()).log.lastIndex(), COUNT);
});

t.test('votes do not wait behind entries that wait for space (R67, R1)', async (t) => {
  const { machine, wal, saver } = await full('votes');
  const before = saver.durable.length;
  for (let term = 2; term <= 21; term++) {
    saver.vote(`vote ${term}`, hardState(term, 0, MEMBER));
    await machine.simulator.runUntil('the vote is durable', () =>
      saver.durable.includes(`vote ${term}`),
    );
    if (term % 10 !== 0) continue;
    const files = machine.disk.snapshot();
    const copy = new Machine(`copy ${term}`, OPTIONS);
    copy.disk.restore(files);
    const held = (await copy.open()).log.initialState().hardState;
    t.equal(held?.term, term, 'a vote is on the disk before anybody hears of it');
    t.equal(held?.vote, MEMBER);
  }
  t.equal(saver.durable.length, before + 20, 'no entry went along');
  machine.disk.conditions.capacityBytes = Infinity;
  await machine.simulator.runUntil('all', () => saver.durable.length === COUNT + 20, 30_000);
  const again = await machine.open();
  t.equal(again.log.lastIndex(), COUNT);
  t.match(
    again.log.initialState().hardState,
    { term: 21, vote: MEMBER },
    'what was given before the votes does not take them back',
  );
  t.equal(wal.log.lastIndex(), COUNT);
});

t.test('empty entries are written if nothing is queued before them (R67)', async (t) => {
  const machine = new Machine('empty', OPTIONS);
  const wal = await machine.open();
  await machine.simulator.runFor(100);
  machine.disk.conditions.capacityBytes = machine.disk.usedBytes();
  const saver = new Saver(wal);
  let index = 0;
  while (wal.reserve === 'ok') {
    index += 1;
    saver.save(`${index}`, [entry(index, 1, 9_000)], hardState(1, 0));
    await machine.simulator.runFor(10);
  }
  await machine.simulator.runFor(50);
  t.equal(saver.durable.length, index, 'nothing waits: it stops while there is room');
  for (let term = 2; term <= 9; term++) {
    index += 1;
    saver.save(`${index}`, [entry(index, term, 0)], hardState(term, 0, MEMBER));
    await machine.simulator.runUntil('durable', () => saver.durable.length === index);
  }
  t.equal(wal.reserve, 'noSpace');
});

t.test('a full disk does not keep the log from being opened (R67)', async (t) => {
  const { machine, saver } = await full('open');
  const { length } = saver.durable;
  for (let life = 0; life < 4; life++) {
    machine.powerCut();
    const wal = await machine.open();
    await machine.simulator.runFor(50);
    t.equal(wal.log.lastIndex(), length);
    await machine.save(wal, [], hardState(10 + life, 0, MEMBER));
  }
  const last = machine.open();
  t.equal((await last).log.initialState().hardState?.term, 13);
});

t.test('a snapshot does not wait behind the entries that it replaces (R67)', async (t) => {
  // A snapshot beyond the queued entries, and one that conflicts with them.
  for (const index of [5_000, COUNT - 10] as Index[]) {
    const { machine, wal, saver } = await full(`replaced at ${index}`);
    t.ok(saver.durable.length < COUNT - 10);
    const confState = simpleConfState([MEMBER as MemberId]);
    const snapshot = { index, term: 2 as Term, confState };
    await machine.simulator.runUntilSettled(wal.installSnapshot(snapshot), 1_000);
    const names = Array.from({ length: COUNT }, (_, i) => `${i + 1}`);
    t.same(saver.durable, names, 'nobody waits for them any more');
    for (const { log } of [wal, await machine.open()]) {
      t.match([log.firstIndex(), log.lastIndex(), log.termAt(index)], [index + 1, index, 2]);
    }
  }
});

t.test('a torn tail needs no space for its copy (R67)', async (t) => {
  const machine = new Machine('torn', OPTIONS);
  const wal = await machine.open();
  await machine.simulator.runFor(100);
  await machine.save(wal, [entry(1)], hardState(1, 0));
  const path = machine.path(wal);
  machine.process.kill();
  const files = machine.disk.snapshot();
  const bytes = files.get(path)!;
  // The middle of the last batch was never written.
  const end = Math.ceil((bytes.findLastIndex((byte) => byte !== 0) + 1) / 512) * 512;
  bytes.set(entry(2, 1, 512 * 40).data, end);
  bytes.fill(0, end + 512 * 20, end + 512 * 22);
  const copy = new Machine('copy', OPTIONS);
  copy.disk.restore(files);
  copy.disk.conditions.capacityBytes = copy.disk.usedBytes();
  t.equal((await copy.open()).log.lastIndex(), 1);
  t.notOk(copy.disk.paths().some((each) => /broken|tmp/.test(each)));
});

t.test('without space a segment may have the usual size by chance (R67)', async (t) => {
  // The last batch is copied, and with the space for votes one of these fills a segment.
  for (let bytes = 39_000; bytes <= 42_000; bytes += 500) {
    const machine = new Machine(`before ${bytes}`, { segmentBytes: 64 * 1024 });
    await machine.save(await machine.open(), [entry(1, 1, bytes)], hardState(1, 0));
    const files = machine.disk.snapshot();
    files.delete('wal/spare');
    const full = new Machine(`full ${bytes}`, { segmentBytes: 64 * 1024 });
    full.disk.restore(files);
    full.disk.conditions.capacityBytes = full.disk.usedBytes() + 60 * 1024;
    t.equal((await full.open()).log.lastIndex(), 1, `an entry of ${bytes} bytes`);
  }
});

t.test('a segment for one large entry waits for its own space (R67)', async (t) => {
  const machine = new Machine('large', { segmentBytes: 16 * 1024 });
  const wal = await machine.open();
  await machine.simulator.runFor(100);
  machine.disk.conditions.capacityBytes = machine.disk.usedBytes() + 20 * 1024;
  const saver = new Saver(wal);
  saver.save('large', [entry(1, 1, 60_000)], hardState(1, 0));
  await machine.simulator.runFor(3_000);
  saver.vote('vote', hardState(2, 0, MEMBER));
  await machine.simulator.runFor(1_000);
  t.same(saver.durable, ['vote']);
  machine.disk.conditions.capacityBytes = Infinity;
  await machine.simulator.runUntil('stored', () => saver.durable.length === 2, 60_000);
  const again = await machine.open();
  t.equal(again.log.lastIndex(), 1);
  t.equal(again.log.initialState().hardState?.term, 2);
  t.notOk(machine.disk.paths().some((path) => path.endsWith('.new')));
});

t.test('any error other than a full disk ends the log, even in the spare (R61)', async (t) => {
  const machine = new Machine('spare fails', OPTIONS);
  const wal = await machine.open();
  let failure: unknown;
  void wal.whenFailed.then((error) => (failure = error));
  // The first spare is being made: its sync is the next.
  machine.disk.conditions.isNextSyncFailing = true;
  await machine.simulator.runUntil('the log fails', () => failure !== undefined);
  t.match(failure, { code: 'EIO' });
});

t.test('closing does not wait for space', async (t) => {
  const { machine, wal } = await full('closing');
  await machine.simulator.runUntilSettled(wal.close());
  t.ok((await machine.open()).log.lastIndex() > (60 as Index));
});

t.test(
  'the spare goes to a state machine that lacks space, and voting goes on (S66)',
  async (t) => {
    const machine = new Machine('yields', OPTIONS);
    const wal = await machine.open();
    await machine.simulator.runFor(100);
    const usedBytes = machine.disk.usedBytes();
    const ends = [wal.yieldSpace(), wal.yieldSpace()];
    const saver = new Saver(wal);
    saver.vote('vote', hardState(2, 0));
    for (const end of ends) {
      await machine.simulator.runFor(60_000);
      t.same([wal.reserve, saver.durable], ['noSpace', ['vote']]);
      t.equal(machine.disk.usedBytes(), usedBytes - SEGMENT_BYTES);
      end();
    }
    await machine.simulator.runFor(1_000);
    t.same([wal.reserve, machine.disk.usedBytes()], ['ok', usedBytes]);
  },
);

t.test('a closed log gives up its unused end, but no sign of damage', async (t) => {
  for (const tail of ['zeros', 'garbage', 'truncated']) {
    const machine = new Machine(tail, OPTIONS);
    const wal = await machine.open();
    await machine.save(wal, [entry(1), entry(2)], hardState(3, 0, MEMBER));
    const disk = machine.disk.of(machine.process);
    const cut = async () => {
      await wal.close();
      const file = await disk.open(machine.path(wal), { create: false });
      if (tail === 'garbage') await file.writeAt(SEGMENT_BYTES / 2, Uint8Array.of(1));
      if (tail === 'truncated') await file.truncate(SEGMENT_BYTES / 2);
      const usedBytes = machine.disk.usedBytes();
      await cutUnusedTail(disk, 'wal');
      return Math.round((10 * (usedBytes - machine.disk.usedBytes())) / SEGMENT_BYTES);
    };
    t.equal(await machine.simulator.runUntilSettled(cut()), tail === 'zeros' ? 10 : 0, tail);
    if (tail !== 'zeros') continue;
    machine.powerCut();
    const { log } = await machine.open();
    t.same([log.lastIndex(), log.initialState().hardState], [2, hardState(3, 0, MEMBER)]);
  }
});

t.test('a start on a full disk leaves space for the state machine (S66)', async (t) => {
  for (const entryBytes of [100, 0.4 * SEGMENT_BYTES, 0.9 * SEGMENT_BYTES]) {
    const machine = new Machine(`start after ${entryBytes}`, OPTIONS);
    const wal = await machine.open();
    await machine.simulator.runFor(100);
    await machine.save(wal, [entry(1, 1, Math.floor(entryBytes))], hardState(1, 0));
    await machine.save(wal, [entry(2)], hardState(1, 1));
    machine.powerCut();
    const capacityBytes = (machine.disk.conditions.capacityBytes = machine.disk.usedBytes());
    await machine.save(await machine.open(), [], hardState(2, 1, MEMBER));
    t.ok(capacityBytes - machine.disk.usedBytes() >= SEGMENT_BYTES / 2);
    machine.powerCut();
    const { log } = await machine.open();
    t.same([log.lastIndex(), log.initialState().hardState], [2, hardState(2, 1, MEMBER)]);
  }
});

t.test('a start on a full disk copies a last batch that nearly fills the spare', async (t) => {
  const machine = new Machine('large last batch', OPTIONS);
  const wal = await machine.open();
  await machine.simulator.runFor(100);
  await machine.save(wal, [entry(1, 1, SEGMENT_BYTES - 40_000)], hardState(1, 0));
  machine.powerCut();
  machine.disk.conditions.capacityBytes = machine.disk.usedBytes();
  const reopened = await machine.open();
  await machine.save(reopened, [], hardState(2, 1, MEMBER));
  t.equal(reopened.log.lastIndex(), 1);
});

t.test('starts that lack space to copy a large last batch lose nothing', async (t) => {
  for (const crashAt of ['walBeforeRename', 'walBeforeWrite', 'walAfterSync']) {
    const machine = new Machine(crashAt, OPTIONS);
    const wal = await machine.open();
    await machine.simulator.runFor(100);
    const large = entry(1, 1, 0.75 * SEGMENT_BYTES);
    const vote = hardState(1, 0, MEMBER);
    await machine.save(wal, [large], vote);
    machine.disk.conditions.capacityBytes = machine.disk.usedBytes();
    const faultPoint = (point: string): void => {
      if (point === crashAt) throw new Error('crash');
    };
    await t.rejects(machine.open({ faultPoint }), /crash/);
    machine.powerCut();
    await machine.open().catch((error: unknown) => t.match(error, { code: 'ENOSPC' }, crashAt));
    machine.disk.conditions.capacityBytes += SEGMENT_BYTES;
    const { log } = await machine.open();
    t.same([log.lastIndex(), log.initialState().hardState], [1, vote]);
  }
});

t.test('writes resume within seconds, however long the disk has been full', async (t) => {
  const { machine, wal } = await full('long');
  await machine.simulator.runFor(31_000);
  t.equal(wal.reserve, 'noSpace');
  machine.disk.conditions.capacityBytes = Infinity;
  await machine.simulator.runFor(4_500);
  t.equal(wal.reserve, 'ok');
});
