/** A log with holes: what its member keeps by itself, and what it says otherwise (R65). */
import t from 'tap';
import { isNoSpace } from '../../base/no-space';
import { nullLogger } from '../../base/ports/logger';
import { SimDisk } from '../../base/test-support/simulator/sim-disk';
import {
  encodeConfChange,
  simpleConfState,
  type Entry,
  type Index,
  type MemberId,
  type Term,
} from '../core';
import { HOLE_SHAPES, punchHoles } from '../test-support/holes';
import { entry, hardState, LOG_CLUSTER, LOG_MEMBER, LogMachine } from '../test-support/log-machine';
import { openOrHealWal } from './heal';
import { readRemains } from './remains';
import { repairLog, type RepairResult } from './repair';
import { bestRun, endOf, type Run } from './runs';
import { contents, refusal } from './test-support';
import type { Wal } from './wal';

const PEER = '00000000000000a2';
const SOLE = [LOG_MEMBER];
const TWO = [LOG_MEMBER, PEER];

/** Entries 1 to 30 of term 1 in several segments, a batch each, and then a vote in term 2. */
async function filled(seed: string): Promise<{ machine: LogMachine; wal: Wal }> {
  const machine = new LogMachine(seed);
  const wal = await machine.open();
  for (let i = 1; i <= 30; i++) await machine.save(wal, [entry(i, 1, 600)], hardState(1, i - 1));
  await machine.save(wal, [], hardState(2, 29, PEER));
  await machine.simulator.runUntilSettled(wal.close());
  return { machine, wal };
}

function punch(machine: LogMachine, ...what: [number[], (typeof HOLE_SHAPES)[number]?]): void {
  const files = machine.disk.snapshot();
  for (const [path, bytes] of files) if (/^wal\/.*\.wal$/.test(path)) punchHoles(bytes, ...what);
  machine.disk.restore(files);
}

/** The options of a fresh process, whose state has applied `index`. */
function optionsOf(machine: LogMachine, index: number, voters: readonly string[]) {
  const { simulator } = machine;
  machine.process.kill();
  const process = (machine.process = simulator.process('a'));
  const options = {
    disk: machine.disk.of(process),
    directory: 'wal',
    clock: process.clock,
    clusterId: LOG_CLUSTER,
    memberId: LOG_MEMBER,
    logger: nullLogger,
    random: simulator.random.fork(`${simulator.eventCount}`),
    segmentBytes: 16 * 1024,
  };
  const confState = simpleConfState(voters as MemberId[]);
  const applied = { index: index as Index, term: Math.min(index, 1) as Term, confState };
  return { ...options, applied, location: '/a b' };
}

function open(machine: LogMachine, index: number, voters: readonly string[]): Promise<Wal> {
  const options = optionsOf(machine, index, voters);
  return machine.simulator.runUntilSettled(openOrHealWal(options, options));
}

t.test('holes that the state covers lose no entry, vote or identity', async (t) => {
  for (const shape of HOLE_SHAPES) {
    // Entry 10 begins a segment.
    for (const hole of [3, 9, 10, 30]) {
      const { machine, wal: before } = await filled('covered');
      punch(machine, [1, hole], shape);
      const damaged = machine.disk.snapshot();
      const wal = await open(machine, hole, SOLE);
      const found = {
        entries: contents(wal).filter((each) => Number.parseInt(each) > hole),
        hardState: wal.log.initialState().hardState,
        identity: wal.identity,
        lostEnd: wal.lostEnd,
        isKept: before.segmentNames().every((name) => {
          const copy = machine.disk.snapshot().get(`wal.damaged-1/${name}`) ?? new Uint8Array();
          return Buffer.compare(copy, damaged.get(`wal/${name}`)!) === 0;
        }),
      };
      const wanted = {
        entries: contents(before).slice(hole),
        hardState: hardState(2, Math.max(29, hole), PEER),
        identity: { ...before.identity, incarnation: 2 },
        lostEnd: undefined,
        isKept: true,
      };
      t.strictSame(found, wanted, `${shape} at ${hole}`);
    }
  }
});

t.test('the batch that a start has copied does not split the readable entries', async (t) => {
  const machine = new LogMachine('copied');
  for (const first of [1, 3, 5]) {
    const wal = await machine.open();
    for (const i of [first, first + 1]) await machine.save(wal, [entry(i)], hardState(1, i - 1));
  }
  const reading = readRemains(machine.disk.of(machine.process), 'wal');
  const remains = await machine.simulator.runUntilSettled(reading);
  t.same([remains?.runs.map((run) => endOf(run).index), remains?.isEndIntact], [[6], true]);
});

t.test('entries that only the state still has are given up after it is durable', async (t) => {
  const { machine, wal: before } = await filled('flush');
  punch(machine, [3]);
  const damaged = machine.disk.snapshot();
  const failure = new Error('cannot flush');
  const options = { ...optionsOf(machine, 3, SOLE), flush: () => Promise.reject(failure) };
  await t.rejects(machine.simulator.runUntilSettled(openOrHealWal(options, options)), failure);
  const files = machine.disk.snapshot();
  for (const path of before.segmentNames().map((name) => `wal/${name}`)) {
    t.equal(Buffer.compare(files.get(path)!, damaged.get(path)!), 0, path);
  }
});

t.test('a hole without entries needs no state', async (t) => {
  const machine = new LogMachine('vote');
  const before = await machine.open();
  await machine.save(before, [entry(1)], hardState(1, 0));
  await machine.save(before, [], hardState(2, 0, PEER));
  await machine.save(before, [entry(2, 2)], hardState(2, 1, PEER));
  await machine.save(before, [entry(3, 2)], hardState(2, 1, PEER));
  const bytes = machine.disk.inode(machine.path(before)).current;
  machine.disk.flip(machine.path(before), Buffer.from(bytes).indexOf(PEER, 4096, 'hex'), 1);
  await refusal(machine.open());
  const wal = await open(machine, 0, SOLE);
  t.same(contents(wal), contents(before));
  t.same(wal.log.initialState().hardState, hardState(2, 1, PEER));
});

t.test('a single member is told what is lost, and nothing changes', async (t) => {
  const { machine } = await filled('sole');
  punch(machine, [3, 9, 10, 20]);
  const files = machine.disk.snapshot();
  const { message } = await refusal(open(machine, 5, SOLE));
  t.match(message, 'not applied: index 9 to 10, 20. Going on from index 8 loses index 9 to 30.');
  t.match(message, "`keelson repair '/a b'`");
  t.same(machine.disk.snapshot(), files);
});

t.test('with peers the log is cut, and its end is remembered until it is reached', async (t) => {
  const { machine, wal: before } = await filled('peers');
  punch(machine, [9, 20]);
  let wal = await open(machine, 5, TWO);
  t.same(contents(wal), contents(before).slice(0, 8));
  t.same(wal.log.initialState().hardState, hardState(3, 7), 'a new term, so that leaders resend');
  for (let i = 9; i <= 29; i++) await machine.save(wal, [entry(i)], hardState(3, 7));
  t.match((await open(machine, 5, TWO)).lostEnd, { index: 30, term: 1 });
  punch(machine, [20]);
  wal = await open(machine, 5, TWO);
  t.match(wal.lostEnd, { index: 30, term: 1 }, 'a second cut does not lower it');
  await machine.save(wal, [entry(wal.log.lastIndex() + 1, 4)], hardState(4, 7));
  t.equal((await open(machine, 5, TWO)).lostEnd, undefined);
  t.equal(machine.disk.find('wal/lost-end'), undefined);
});

t.test('an end that may hide a vote is never passed', async (t) => {
  const { machine, wal } = await filled('end');
  const intact = machine.disk.snapshot();
  t.match((await refusal(open(machine, 31, TWO))).message, /ends at index 30.*member remove/);
  t.match((await refusal(open(machine, 31, SOLE))).message, /after index 31.*keelson repair/);
  machine.disk.restore(intact);
  punch(machine, [9]);
  const bytes = machine.disk.inode(machine.path(wal)).current;
  machine.disk.flip(machine.path(wal), Buffer.from(bytes).lastIndexOf(PEER, -1, 'hex'), 1);
  t.match((await refusal(open(machine, 30, TWO))).message, /held a vote.*member remove/);
  t.match((await refusal(open(machine, 5, SOLE))).message, /9 to 30 and any later ones/);
});

t.test('a power cut at any step of the rewrite changes nothing', async (t) => {
  for (const applied of [5, 12]) {
    let isCut = true;
    let at = 0;
    const { machine, wal: before } = await filled('cut');
    punch(machine, [9]);
    const files = machine.disk.snapshot();
    for (; isCut; at++) {
      machine.disk.restore(files);
      let left = at;
      machine.disk.beforeChange = () => left-- === 0 && machine.process.kill();
      await open(machine, applied, TWO).catch((error: unknown) => t.match(error, /not within/));
      isCut = left < 0;
      machine.disk.beforeChange = () => undefined;
      machine.powerCut();
      const wal = await open(machine, applied, TWO);
      const wanted =
        applied === 5 ? [contents(before).slice(0, 8), 30] : [contents(before).slice(9), 0];
      t.same([contents(wal), wal.lostEnd?.index ?? 0], wanted, `step ${at}`);
    }
    t.ok(at > 20);
  }
});

t.test('a hole is filled only with entries that are certain to be its own', (t) => {
  const run = (base: number, terms: number[], commitIndex: number): Run => ({
    base: base as Index,
    baseTerm: base === 0 ? (0 as Term) : undefined,
    entries: terms.map((term, i): Entry => entry(base + i + 1, term)),
    commitIndex,
  });
  const own = [run(0, [1], 1), run(3, [3, 3], 4)];
  const start = { index: 0 as Index, term: 0 as Term };
  const lastWith = (other: Run): number => endOf(bestRun(own, [other], start)).index;
  t.equal(lastWith(run(0, [1, 2, 2, 3], 0)), 5, 'both have the next entry');
  t.equal(lastWith(run(0, [1, 2, 3], 0)), 5, 'the same leader created both');
  t.equal(lastWith(run(0, [1, 2, 2], 3)), 5, 'it is committed');
  t.equal(lastWith(run(0, [1, 2, 2], 2)), 1, 'it may have been replaced');
  t.equal(lastWith(run(0, [1, 2, 2, 2], 2)), 1);
  t.end();
});

t.test('a tail that a leader has replaced never comes back, even with a higher term', async (t) => {
  for (const [hole, lostEnd] of [
    [1, undefined],
    [2, 4],
  ] as const) {
    const machine = new LogMachine('replaced', { segmentBytes: 64 * 1024 });
    const before = await machine.open();
    await machine.save(before, [entry(1)], hardState(1, 1));
    await machine.save(
      before,
      [2, 3, 4, 5].map((i) => entry(i, 3)),
      hardState(3, 1),
    );
    await machine.save(before, [], hardState(4, 1, PEER));
    for (const i of [2, 3, 4]) await machine.save(before, [entry(i, 2)], hardState(4, 1, PEER));
    const bytes = machine.disk.inode(machine.path(before)).current;
    const lost = hole === 1 ? Buffer.from(PEER, 'hex') : entry(2, 2).data;
    machine.disk.flip(machine.path(before), Buffer.from(bytes).indexOf(lost, 4096), 1);
    const wal = await open(machine, 1, TWO);
    t.equal(wal.lostEnd?.index, lostEnd);
    t.same(contents(wal), lostEnd === undefined ? contents(before) : []);
  }
});

t.test('entries from a time with peers do not count as committed', async (t) => {
  const machine = new LogMachine('shrunk');
  const before = await machine.open();
  const change = (at: Entry, kind: 'addVoter' | 'remove'): Entry => {
    const changes = [{ kind, memberId: PEER as MemberId }];
    const data = encodeConfChange({ transition: 'auto', changes, context: new Uint8Array() });
    return { ...at, kind: 'confChange', data };
  };
  await machine.save(before, [entry(1), change(entry(2), 'addVoter'), entry(3)], hardState(1, 2));
  await machine.save(before, [entry(3, 2)], hardState(2, 2));
  await machine.save(before, [change(entry(4, 2), 'remove')], hardState(2, 4));
  const bytes = machine.disk.inode(machine.path(before)).current;
  machine.disk.flip(machine.path(before), Buffer.from(bytes).indexOf(entry(3, 2).data), 1);
  await t.rejects(
    open(machine, 1, SOLE),
    /keelson repair/,
    'entry 3 of term 1 is not the lost one',
  );
});

t.test('accepting a loss forgets no member unless it is named', async (t) => {
  const changes = [{ kind: 'addLearner' as const, memberId: PEER as MemberId }];
  const data = encodeConfChange({ transition: 'auto', changes, context: new Uint8Array() });
  const withHoles = async (holes: number[]): Promise<LogMachine> => {
    const machine = new LogMachine('grown');
    const wal = await machine.open();
    for (let i = 1; i <= 9; i++) {
      const each: Entry = i === 6 ? { ...entry(i), kind: 'confChange', data } : entry(i, 1, 600);
      await machine.save(wal, [each], hardState(1, i - 1));
    }
    await machine.simulator.runUntilSettled(wal.close());
    punch(machine, holes);
    return machine;
  };
  const repair = (machine: LogMachine, extra = {}): Promise<RepairResult> =>
    machine.simulator.runUntilSettled(repairLog({ ...optionsOf(machine, 2, SOLE), ...extra }));
  const names = new RegExp(`--forget ${PEER}`);

  const readable = await withHoles([4]);
  await open(readable, 2, SOLE);
  await t.rejects(repair(readable), names, 'the addition comes after the hole');
  t.match(await repair(readable, { forget: [PEER] }), { lastIndex: 3 });

  const hidden = await withHoles([4, 6]);
  const disk = new SimDisk(hidden.simulator, 'b');
  disk.restore((await withHoles([4])).disk.snapshot());
  const from = [{ disk: disk.of(hidden.simulator.process('b')), location: '/b' }];
  await t.rejects(repair(hidden, { from }), names, 'only another WAL shows it');
});

t.test('starts on a full disk leave one copy, and succeed once there is space', async (t) => {
  const { machine, wal: before } = await filled('full');
  punch(machine, [3]);
  let wal: Wal | undefined;
  let failures = 0;
  for (let bytes = machine.disk.usedBytes(); wal === undefined; bytes += 4096) {
    machine.disk.conditions.capacityBytes = bytes;
    wal = await open(machine, 5, SOLE).catch((error: unknown) => {
      if (!isNoSpace(error) || ++failures > 200) throw error;
      return undefined;
    });
  }
  t.ok(failures > 0);
  t.same(contents(wal), contents(before).slice(4));
  t.notOk([...machine.disk.snapshot().keys()].some((path) => path.startsWith('wal.damaged-2')));
});

t.test('a single member without any readable segment is repaired from its state', async (t) => {
  const { machine, wal: before } = await filled('headers');
  for (const name of before.segmentNames()) machine.disk.flip(`wal/${name}`, 20, 1);
  const repair = (voters: string[], isLossAccepted: boolean): Promise<RepairResult> =>
    machine.simulator.runUntilSettled(
      repairLog({ ...optionsOf(machine, 12, voters), isLossAccepted }),
    );
  await t.rejects(repair(TWO, true), /member remove/);
  await t.rejects(repair(SOLE, false), /after index 12 are lost.*keelson repair/);
  t.match(await repair(SOLE, true), { lastIndex: 12, isComplete: false });
  t.equal((await open(machine, 12, SOLE)).log.lastIndex(), 12);
});

t.test('a log with the same cluster ID but another history fills no hole', async (t) => {
  const { machine } = await filled('own');
  punch(machine, [9]);
  await open(machine, 5, TWO);
  const other = new LogMachine('other');
  const wal = await other.open();
  for (let i = 1; i <= 30; i++) await other.save(wal, [entry(i, 1, 500)], hardState(1, i));
  const disk = new SimDisk(machine.simulator, 'b');
  disk.restore(other.disk.snapshot());
  const options = optionsOf(machine, 5, TWO);
  const from = [{ disk: disk.of(machine.process), location: '/old' }];
  const files = machine.disk.snapshot();
  await t.rejects(machine.simulator.runUntilSettled(repairLog({ ...options, from })), {
    code: 'RAFT_LOG_FOREIGN',
  });
  t.same(machine.disk.snapshot(), files);
});
