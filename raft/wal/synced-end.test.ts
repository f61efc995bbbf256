/** The file `synced-end` (R70): what it reveals, and that no fault in it can harm the log. */
import t from 'tap';
import { nullLogger } from '../../base/ports/logger';
import { simpleConfState, type Index, type MemberId, type Term } from '../core';
import { entry, hardState, LOG_CLUSTER, LOG_MEMBER, LogMachine } from '../test-support/log-machine';
import { openOrHealWal } from './heal';
import { inspectLog } from './inspect';
import { repairLog } from './repair';
import { readSyncedEnds } from './synced-end';
import { refusal } from './test-support';
import type { Wal } from './wal';

const FILE = 'wal/synced-end';

/** Saves the next entry, and waits for the 100 ms of the rule. */
async function saveRecorded(machine: LogMachine, wal: Wal): Promise<void> {
  const index = wal.log.lastIndex() + 1;
  await machine.save(wal, [entry(index, 1, 1_500)], hardState(1, index - 1));
  wal.recordEndSoon();
  await machine.simulator.runFor(100);
}

/** A log after a power cut, with a batch for each entry. Entries 2 and 6 begin a segment. */
async function recorded(count: number) {
  const machine = new LogMachine('recorded');
  const wal = await machine.open();
  for (let i = 0; i < count; i++) await saveRecorded(machine, wal);
  machine.powerCut();
  const path = machine.path(wal);
  return { machine, path, ...machine.disk.inode(path).lastWrite };
}

function zero(machine: LogMachine, path: string, from: number, to = Infinity): void {
  machine.disk.inode(path).damage(from, to - from, (bytes) => bytes.fill(0));
}

function remove(machine: LogMachine, isRemoved: (path: string) => boolean): void {
  machine.disk.restore(new Map([...machine.disk.snapshot()].filter(([path]) => !isRemoved(path))));
}

/** The options of another process, whose state has applied `index`. */
function optionsOf({ simulator, disk }: LogMachine, index = 0, voters = [LOG_MEMBER]) {
  const process = simulator.process('tool');
  const confState = simpleConfState(voters as MemberId[]);
  return {
    disk: disk.of(process),
    directory: 'wal',
    clock: process.clock,
    clusterId: LOG_CLUSTER,
    memberId: LOG_MEMBER,
    logger: nullLogger,
    random: simulator.random.fork(`${simulator.eventCount}`),
    segmentBytes: 16 * 1024,
    applied: { index: index as Index, term: Math.min(index, 1) as Term, confState },
    location: 'dir',
  };
}

/** The last index in each intact slot, newest first. */
async function slots(machine: LogMachine): Promise<number[]> {
  const reading = readSyncedEnds(optionsOf(machine).disk, 'wal');
  return (await machine.simulator.runUntilSettled(reading)).map(({ lastIndex }) => lastIndex);
}

t.test('R70 no lost range at the end of the log passes for a torn write', async (t) => {
  for (const count of [1, 5, 6, 7]) {
    const { machine, path, from, to } = await recorded(count);
    const intact = machine.disk.snapshot();
    const ranges: [number, number][] = [[from - (from % 4096), to + 4096]];
    for (let at = from; at < to; at += 512) ranges.push([at, at + 512]);
    for (let at = 0; at < to; at += 512) ranges.push([at, Infinity]);
    const passed: unknown[] = [];
    for (const range of ranges) {
      machine.disk.restore(intact);
      zero(machine, path, ...range);
      const inspecting = inspectLog(optionsOf(machine).disk, 'wal');
      const { damage, segments } = await machine.simulator.runUntilSettled(inspecting);
      const { code } = await refusal(machine.open());
      const isTorn = segments.some((each) => each.isTorn);
      const isUnchanged = machine.disk.paths().length === intact.size;
      if (code !== 'RAFT_LOG_DAMAGED' || !damage || isTorn || !isUnchanged) passed.push(range);
    }
    t.strictSame(passed, [], `${count} entries`);
    machine.disk.restore(intact);
    t.equal((await machine.open()).log.lastIndex(), count);
  }
});

t.test('R70 a torn write after the recorded batch is still cut', async (t) => {
  for (const count of [3, 5]) {
    const machine = new LogMachine('torn');
    const wal = await machine.open();
    for (let i = 0; i < count; i++) await saveRecorded(machine, wal);
    await machine.save(wal, [entry(count + 1, 1, 1_500)]);
    const { from } = machine.disk.inode(machine.path(wal)).lastWrite;
    zero(machine, machine.path(wal), from + 512, from + 1024);
    t.equal((await machine.open()).log.lastIndex(), count);
  }
});

t.test('R70 the error names the lost entries, and a repair gets past it', async (t) => {
  for (const lost of ['batch', 'segment']) {
    const { machine, path, from } = await recorded(7);
    if (lost === 'batch') zero(machine, path, from);
    else remove(machine, (each) => each === path);
    const kept = lost === 'batch' ? 6 : 5;
    const run = <T>(promise: Promise<T>) => machine.simulator.runUntilSettled(promise);
    const start = (...state: [number, string[]?]) =>
      run(openOrHealWal(optionsOf(machine), optionsOf(machine, ...state)));
    const { message } = await refusal(start(2));
    t.match(message, 'synced-end shows that it was synced up to index 7');
    t.match(message, `Going on from index ${kept} loses index ${kept === 6 ? 7 : '6 to 7'} and`);
    t.match(message, 'keelson repair dir');
    await t.rejects(start(2, [LOG_MEMBER, '00000000000000a2']), /member remove/);
    const options = optionsOf(machine, 2);
    await t.rejects(run(repairLog({ ...options, isLossAccepted: false })), /Nothing was changed/);
    t.match(await run(repairLog(options)), { lastIndex: kept, lostEntries: 7 - kept });
    t.equal((await start(2)).log.lastIndex(), kept);
  }
});

t.test('R70 a repair loses nothing that the state has', async (t) => {
  const { machine, path, from } = await recorded(3);
  zero(machine, path, from);
  const result = await machine.simulator.runUntilSettled(repairLog(optionsOf(machine, 3)));
  t.match(result, { lastIndex: 3, lostEntries: 0 });
});

t.test('R70 a log without segments is not created again', async (t) => {
  const { machine } = await recorded(1);
  remove(machine, (path) => path.endsWith('.wal'));
  t.match((await refusal(machine.open())).message, 'synced up to index 1');
});

t.test("R70 another log's file proves nothing", async (t) => {
  const { machine } = await recorded(7);
  const other = new LogMachine('other');
  await other.save(await other.open(), [entry(1)], hardState(1, 0));
  other.disk.restore(other.disk.snapshot().set(FILE, machine.disk.inode(FILE).copy()));
  t.equal((await other.open()).log.lastIndex(), 1);
});

t.test('R70 a damaged slot rejects no log, and leaves the other one', async (t) => {
  const { machine } = await recorded(4);
  t.strictSame(await slots(machine), [4, 3]);
  const intact = machine.disk.snapshot();
  for (let at = 0; at < 44; at++) {
    machine.disk.restore(intact);
    machine.disk.flip(FILE, 4096 + at, 0x10);
    t.strictSame([await slots(machine), (await machine.open()).log.lastIndex()], [[3], 4]);
  }
  for (const length of [0, 43, 4096, 4100]) {
    machine.disk.restore(new Map(intact).set(FILE, intact.get(FILE)!.slice(0, length)));
    t.equal((await machine.open()).log.lastIndex(), 4, `${length} bytes`);
  }
});

t.test('R70 a batch is recorded only after its sync, and with its own segment', async (t) => {
  // Slow operations spread a write, and the start of a segment, over several records.
  const machine = new LogMachine('slow');
  const wal = await machine.open();
  Object.assign(machine.disk.conditions, { latencyMinMs: 1, latencyMaxMs: 120 });
  const cuts: Map<string, Uint8Array>[] = [];
  let synced = machine.disk.snapshot();
  const ask = (): void => {
    wal.recordEndSoon();
    machine.process.clock.after(10, ask);
  };
  ask();
  machine.disk.beforeChange = (operation, path) => {
    if (operation !== 'sync' || path !== FILE) return;
    // Of the segments, only what was acknowledged survives.
    cuts.push(new Map(synced).set(FILE, machine.disk.inode(FILE).copy()));
  };
  for (let index = 1; index <= 30; index++) {
    await machine.save(wal, [entry(index, 1, 3_000)], hardState(1, index - 1));
    synced = machine.disk.snapshot();
  }
  machine.disk.beforeChange = () => undefined;
  machine.disk.heal();
  t.ok(cuts.length > 30);
  for (const files of cuts) {
    machine.process.kill();
    machine.disk.restore(files);
    await machine.open();
  }
});

t.test('R70 a request is met in 100 ms under steady writes, and at a close', async (t) => {
  const machine = new LogMachine('steady');
  const wal = await machine.open();
  for (let index = 1; index <= 10; index++) {
    await machine.save(wal, [entry(index)], hardState(1, index - 1));
    wal.recordEndSoon();
    await machine.simulator.runFor(10);
  }
  t.ok((await slots(machine))[0]! >= 1);
  await machine.save(wal, [entry(11)]);
  wal.recordEndSoon();
  await machine.simulator.runUntilSettled(wal.close());
  machine.powerCut();
  t.equal((await slots(machine))[0], 11);
});

t.test('R70 the file is durable, written in place, and left alone at rest', async (t) => {
  const machine = new LogMachine('in place', { segmentBytes: 64 * 1024 });
  const wal = await machine.open();
  await machine.simulator.runFor(100);
  const changes: string[] = [];
  machine.disk.beforeChange = (operation, path) => {
    if (path === FILE || path === 'wal') changes.push(operation);
  };
  await saveRecorded(machine, wal);
  t.strictSame(changes.splice(0), ['create', 'write', 'sync', 'syncDirectory']);
  machine.disk.conditions.capacityBytes = machine.disk.usedBytes();
  await saveRecorded(machine, wal);
  await machine.simulator.runFor(10_000);
  await machine.simulator.runUntilSettled(wal.close());
  t.strictSame(changes, ['write', 'sync']);
  t.strictSame(await slots(machine), [2, 1], 'a full disk has room for it');
});

t.test('R67 without space for the file, the log goes on and records later', async (t) => {
  const machine = new LogMachine('full', { segmentBytes: 64 * 1024 });
  const wal = await machine.open();
  await machine.simulator.runFor(100);
  machine.disk.conditions.capacityBytes = machine.disk.usedBytes();
  await saveRecorded(machine, wal);
  t.strictSame(await slots(machine), []);
  machine.disk.heal();
  await machine.simulator.runFor(1_100);
  t.strictSame(await slots(machine), [1]);
});

t.test('R61 a failed sync of either file stops the records', async (t) => {
  for (const failing of ['log', 'record']) {
    const machine = new LogMachine('failed', { segmentBytes: 64 * 1024 });
    const wal = await machine.open();
    await saveRecorded(machine, wal);
    machine.disk.conditions.isNextSyncFailing = true;
    wal.recordEndSoon();
    const save = { hardState: undefined, entries: [entry(2)], mustSync: true };
    if (failing === 'log') wal.save({ ...save, onDurable: () => t.fail('durable') });
    t.match(await machine.simulator.runUntilSettled(wal.whenFailed), { code: 'EIO' });
    const changes: string[] = [];
    machine.disk.beforeChange = (operation) => void changes.push(operation);
    wal.recordEndSoon();
    await machine.simulator.runFor(2_000);
    await machine.simulator.runUntilSettled(wal.close());
    t.strictSame(changes, [], failing);
  }
});

t.test('a file that the disk cannot read proves nothing (R70)', async (t) => {
  const failing = (code: string) =>
    ({ readFile: () => Promise.reject(Object.assign(new Error(code), { code })) }) as never;
  t.strictSame(await readSyncedEnds(failing('EIO'), 'wal'), []);
  await t.rejects(readSyncedEnds(failing('EACCES'), 'wal'), { code: 'EACCES' });
});
