/** The WAL: round trips, group commit, release and a failing disk (R40, R61). */
import t from 'tap';
import { viewOf } from '../../base/encoding/bytes';
import { crc32 } from '../../base/encoding/crc32';
import {
  entry,
  hardState,
  LOG_CLUSTER as CLUSTER,
  LOG_MEMBER as MEMBER,
  LogMachine as Machine,
} from '../test-support/log-machine';
import { simpleConfState, type Index } from '../core';
import { entryRecord, snapshotRecord } from './batch';
import type { Seal } from './payload';
import { RECORD_TYPE } from './record';
import { Replay } from './replay';
import {
  decodeSegmentHeader,
  encodeSegmentHeader,
  SEGMENT_HEADER_BYTES,
  type ScannedBatch,
  type ScannedRecord,
} from './segment';
import { StableLog } from './stable-log';
import type { Wal } from './wal';
import { contents, refusal } from './test-support';

t.test(
  'a reopened log has the saved entries, the same log id and the next incarnation',
  async (t) => {
    const machine = new Machine('round trip');
    const first = await machine.open();
    t.equal(first.log.initialState().hardState, undefined);
    await machine.save(first, [entry(1), entry(2)], hardState(1, 0, MEMBER));
    await machine.save(
      first,
      [entry(3, 2), { ...entry(4, 2), kind: 'confChange' }],
      hardState(2, 2),
    );
    const before = contents(first);
    const second = await machine.open();
    t.same(contents(second), before);
    t.same(second.log.initialState().hardState, hardState(2, 2));
    t.equal(second.identity.logId, first.identity.logId);
    t.equal(second.identity.incarnation, first.identity.incarnation + 1);
    t.equal(second.log.entries(4 as Index, 5 as Index, 1)[0]?.kind, 'confChange');
    await machine.save(second, [entry(3, 3)], hardState(3, 2, MEMBER));
    const third = await machine.open();
    t.equal(third.log.lastIndex(), 3, 'an entry replaces everything at and above its index');
    t.equal(third.log.termAt(3 as Index), 3);
    t.same(third.log.initialState().hardState, hardState(3, 2, MEMBER));
  },
);

t.test('a failed sync ends the log and acknowledges nothing (R61)', async (t) => {
  const machine = new Machine('sync');
  const wal = await machine.open();
  await machine.save(wal, [entry(1)], hardState(1, 0));
  await machine.simulator.runFor(50);
  let failure: unknown;
  void wal.whenFailed.then((error) => (failure = error));
  // Fail the batch's sync. The first sync of the former spare is for its header.
  let syncs = 0;
  machine.disk.beforeChange = (operation, path) => {
    if (operation !== 'sync' || path !== 'wal/spare') return;
    machine.disk.conditions.isNextSyncFailing = ++syncs === 2;
  };
  let acknowledged = false;
  const acknowledge = (): void => {
    acknowledged = true;
  };
  wal.save({ hardState: undefined, entries: [entry(2)], mustSync: true, onDurable: acknowledge });
  await machine.simulator.runUntil('the log fails', () => failure !== undefined);
  wal.save({ hardState: undefined, entries: [entry(3)], mustSync: true, onDurable: acknowledge });
  await machine.simulator.runFor(100);
  t.notOk(acknowledged);
  t.match(failure, { code: 'EIO' }, 'nobody tried again');
  t.equal(wal.log.lastIndex(), 1);
  machine.powerCut();
  t.equal((await machine.open()).log.lastIndex(), 1);
});

t.test('saves that arrive during a sync share the next one, in order', async (t) => {
  const machine = new Machine('group', { segmentBytes: 64 * 1024 });
  const wal = await machine.open();
  await machine.simulator.runFor(50);
  let syncs = 0;
  machine.disk.beforeChange = (operation) => {
    if (operation === 'sync') syncs += 1;
  };
  const order: number[] = [];
  for (let i = 1; i <= 20; i++) {
    wal.save({
      hardState: i === 1 ? hardState(1, 0) : undefined,
      entries: i === 7 ? [] : [entry(i > 7 ? i - 1 : i)],
      mustSync: i !== 7,
      onDurable: () => order.push(i),
    });
  }
  await machine.simulator.runUntil('all are durable', () => order.length === 20);
  t.same(
    order,
    Array.from({ length: 20 }, (_, i) => i + 1),
  );
  t.equal(syncs, 2, 'the first alone, the other 19 together');
  t.equal(wal.log.lastIndex(), 19);
});

t.test(
  'released segments are deleted, and the log still knows where it begins (R40)',
  async (t) => {
    const machine = new Machine('release');
    let wal = await machine.open();
    for (let i = 1; i <= 40; i++) await machine.save(wal, [entry(i, 1, 900)], hardState(1, i - 1));
    const count = wal.segmentNames().length;
    t.ok(count > 3);
    await machine.simulator.runUntilSettled(wal.releaseUpTo(35 as Index));
    t.equal(wal.log.firstIndex(), 36);
    t.equal(wal.log.termAt(35 as Index), 1);
    t.equal(wal.log.termAt(34 as Index), undefined);
    t.ok(wal.segmentNames().length < count);
    machine.powerCut();
    wal = await machine.open({ releasedIndex: 35 as Index, durableAppliedIndex: 35 as Index });
    t.equal(wal.log.firstIndex(), 36);
    t.equal(wal.log.lastIndex(), 40);
    const all = await machine.open();
    t.ok(all.log.firstIndex() <= 36, 'what the kept segments hold is there without the hint');
    t.equal(all.log.lastIndex(), 40);
  },
);

t.test('damage below the durable applied index drops the old segments', async (t) => {
  const machine = new Machine('below');
  let wal = await machine.open();
  for (let i = 1; i <= 30; i++) await machine.save(wal, [entry(i, 1, 900)], hardState(1, i - 1));
  const names = wal.segmentNames().map((name) => `wal/${name}`);
  machine.disk.flip(names.at(-2)!, SEGMENT_HEADER_BYTES + 700, 1);
  const files = machine.disk.snapshot();
  t.equal((await refusal(machine.open())).code, 'RAFT_LOG_DAMAGED');
  machine.disk.restore(files);
  wal = await machine.open({ durableAppliedIndex: 29 as Index });
  t.equal(wal.log.lastIndex(), 30);
  t.ok(wal.log.firstIndex() <= 30);
  t.notOk(names.slice(0, -1).some((name) => machine.disk.paths().includes(name)));
});

t.test(
  'another cluster, another member, a newer format and a wiped log are rejected',
  async (t) => {
    const machine = new Machine('foreign');
    const wal = await machine.open();
    await machine.save(wal, [entry(1)], hardState(1, 0));
    const foreign = await refusal(machine.open({ clusterId: '00000000000000c2' }));
    t.equal(foreign.code, 'RAFT_LOG_FOREIGN');
    t.match(foreign.message, CLUSTER);
    t.equal(
      (await refusal(machine.open({ memberId: '00000000000000a2' }))).code,
      'RAFT_LOG_FOREIGN',
    );
    const path = machine.path(wal);
    const bytes = machine.disk.inode(path).current;
    const header = decodeSegmentHeader(bytes);
    if (!('salt' in header)) throw new Error('no header');
    const newer = encodeSegmentHeader(header);
    viewOf(newer).setUint32(8, 2, true);
    viewOf(newer).setUint32(4092, crc32(newer.subarray(0, 4092)), true);
    const files = machine.disk.snapshot();
    files.get(path)!.set(newer, 0);
    machine.disk.restore(files);
    t.equal((await refusal(machine.open())).code, 'RAFT_LOG_VERSION');
    machine.disk.restore(new Map());
    t.equal((await refusal(machine.open({ isCreationAllowed: false }))).code, 'RAFT_LOG_DAMAGED');
  },
);

t.test('a missing segment in the middle is rejected', async (t) => {
  const machine = new Machine('missing');
  const wal = await machine.open();
  for (let i = 1; i <= 30; i++) await machine.save(wal, [entry(i, 1, 900)], hardState(1, i - 1));
  const files = machine.disk.snapshot();
  files.delete(`wal/${wal.segmentNames()[1]!}`);
  machine.disk.restore(files);
  const error = await refusal(machine.open());
  t.equal(error.code, 'RAFT_LOG_DAMAGED');
  t.match(error.message, /missing/);
});

t.test('entries larger than a batch and than a segment are stored', async (t) => {
  const machine = new Machine('large', { batchBytesMax: 4096 });
  const wal = await machine.open();
  const sizes = [10, 5_000, 100, 60_000, 20];
  await machine.save(
    wal,
    sizes.map((size, i) => entry(i + 1, 1, size)),
    hardState(1, 5),
  );
  const before = contents(wal);
  const again = await machine.open();
  t.same(contents(again), before);
  t.same(again.log.initialState().hardState, hardState(1, 5));
});

t.test('opening many times with all of it applied reads only the end of the log', async (t) => {
  const machine = new Machine('often released');
  let wal = await machine.open();
  await machine.save(wal, [entry(1), entry(2)], hardState(1, 1));
  await machine.save(wal, [entry(3), entry(4)], hardState(1, 2));
  const applied = { releasedIndex: 4 as Index, durableAppliedIndex: 4 as Index };
  for (let i = 0; i < 5; i++) {
    machine.powerCut();
    wal = await machine.open(applied);
    t.equal(wal.log.lastIndex(), 4);
  }
  t.equal((await machine.open()).log.lastIndex(), 4, 'what is left is a whole log');
  await machine.save(await machine.open(applied), [entry(5)], hardState(1, 4));
  t.equal((await machine.open()).log.lastIndex(), 5);
});

t.test('only about one segment of applied entries is read at open (R40)', async (t) => {
  const machine = new Machine('applied');
  const wal = await machine.open();
  for (let i = 1; i <= 100; i++) await machine.save(wal, [entry(i, 1, 900)], hardState(1, i - 1));
  const files = machine.disk.snapshot();
  const openApplied = async (durableAppliedIndex: number): Promise<Wal> => {
    machine.disk.restore(files);
    const opened = await machine.open({ durableAppliedIndex: durableAppliedIndex as Index });
    t.equal(opened.log.lastIndex(), 100);
    return opened;
  };
  const opened = await openApplied(100);
  const first = opened.log.firstIndex();
  t.ok(first > 80 && first < 98, `from entry ${first} on`);
  t.ok(opened.segmentNames().length <= 6, 'what was not read is gone');
  t.ok((await openApplied(20)).log.firstIndex() <= 21, 'all that it may lack');
  t.equal((await openApplied(0)).log.firstIndex(), 1);
});

t.test('opening many times neither grows the log nor loses it', async (t) => {
  const machine = new Machine('often');
  let wal = await machine.open();
  await machine.save(wal, [entry(1), entry(2)], hardState(1, 1));
  for (let i = 0; i < 10; i++) {
    machine.powerCut();
    wal = await machine.open();
    t.equal(wal.log.lastIndex(), 2);
  }
  t.equal(wal.identity.incarnation, 11);
});

t.test('a crash or a power cut at any step of a start lowers no incarnation (R66)', async (t) => {
  const machine = new Machine('incarnations');
  let { incarnation } = (await machine.open()).identity;
  const lowered = [];
  for (let steps = 0, isOpen = false; !isOpen; steps++) {
    for (const isPowerCut of [false, true]) {
      // A peer hears of a start only once the log is open.
      void machine.begin().then((wal) => {
        isOpen = true;
        ({ incarnation } = wal.identity);
      });
      for (let i = 0; i < steps; i++) await machine.simulator.step();
      if (isPowerCut) machine.powerCut();
      const next = (await machine.open()).identity.incarnation;
      if (next <= incarnation) lowered.push({ steps, isPowerCut });
      incarnation = next;
      machine.powerCut();
    }
  }
  t.strictSame(lowered, []);
});

t.test('close waits for the segments that are being released', async (t) => {
  const machine = new Machine('close');
  const wal = await machine.open();
  for (let i = 1; i <= 40; i++) await machine.save(wal, [entry(i, 1, 2_000)], hardState(1, i));
  await machine.simulator.runFor(100);
  const released = wal.releaseUpTo(40 as Index);
  await machine.simulator.runUntilSettled(wal.close());
  t.equal(machine.disk.paths().filter((path) => path.endsWith('.wal')).length, 1);
  await released;
});

t.test('a batch with valid checksums that contradicts the log is rejected', (t) => {
  const batchOf = (records: ScannedRecord[], changes: Partial<Seal> = {}): ScannedBatch => {
    const { index: lastIndex, term: lastTerm } = records.at(-1)!;
    const end = { firstIndex: 1, lastIndex, lastTerm, hardState: hardState(3, 1) };
    const seal = { batch: 1, recordCount: records.length, ...end, ...changes };
    return { start: 4096, chainBefore: 0, records, seal };
  };
  const record = (index: number, term: number) => entryRecord(entry(index, term));
  const position = (index: number, term: number) =>
    snapshotRecord({ ...entry(index, term), confState: simpleConfState([]) });
  const replayAfterTwoEntries = (batch: ScannedBatch): number => {
    const replay = new Replay(new StableLog());
    replay.apply('first', batchOf([position(0, 0), record(1, 1), record(2, 2)]));
    replay.apply('second', batch);
    return replay.end.lastIndex;
  };
  t.equal(replayAfterTwoEntries(batchOf([position(2, 2), record(3, 2)])), 3);
  const defects = {
    'has an entry without an index': batchOf([record(0, 2)]),
    'leaves a gap before index 4': batchOf([record(4, 2)]),
    'lowers the term of its entries at index 3': batchOf([record(3, 1)]),
    'has a record of unknown type 6': batchOf([{ ...record(3, 2), type: RECORD_TYPE.claim }]),
    'follows index 5, which is not the end': batchOf([position(5, 2), record(6, 2)]),
    'ends at index 3, its seal says 4': batchOf([record(3, 2)], { lastIndex: 4 }),
    'lowers the term.': batchOf([record(3, 2)], { hardState: hardState(2, 1) }),
    'has an entry above its term': batchOf([record(3, 4)]),
    'commits beyond its end': batchOf([record(3, 2)], { hardState: hardState(3, 4) }),
  };
  for (const [defect, batch] of Object.entries(defects)) {
    const expected = { code: 'RAFT_LOG_DAMAGED', message: `of second ${defect}` };
    t.throws(() => replayAfterTwoEntries(batch), expected, defect);
  }
  t.end();
});
