/** What `inspectLog` reports about a log of several segments. */
import t from 'tap';
import { entry, hardState, LogMachine } from '../test-support/log-machine';
import { inspectLog, type LogReport } from './inspect';

/** Entries 1 to 9, each in a batch of its own, and three in each of three segments. */
async function written() {
  const machine = new LogMachine('inspect', { segmentBytes: 64 * 1024 });
  for (const first of [1, 4, 7]) {
    const wal = await machine.open();
    for (let i = first; i < first + 3; i++)
      await machine.save(wal, [entry(i)], hardState(2, i - 1));
  }
  const disk = machine.disk.of(machine.process);
  const inspect = (): Promise<LogReport> =>
    machine.simulator.runUntilSettled(inspectLog(disk, 'wal'));
  return { machine, disk, inspect, intact: await inspect() };
}

t.test('an intact log has no damage, and each segment ends where its successor says', async (t) => {
  const { segments, damage, log, highest, hardState, wasCut } = (await written()).intact;
  t.strictSame([damage, wasCut, log.lastIndex(), hardState?.commitIndex], [undefined, false, 9, 8]);
  t.same(highest, { index: 9, term: 2 });
  t.same(
    segments.slice(0, -1).map(({ end }) => end),
    segments.slice(1).map(({ header }) => header?.prevEnd),
  );
  t.notOk(segments.some(({ isTorn }) => isTorn));
});

t.test('damage in an older segment ends the log, and later seals show the loss', async (t) => {
  const { machine, inspect, intact } = await written();
  const { name, batches } = intact.segments[1]!;
  const { start } = batches.findLast(({ seal }) => seal.lastIndex === 5)!;
  machine.disk.flip(`wal/${name}`, start + 60, 4);
  const { damage, log, highest } = await inspect();
  t.match(damage, { name, at: start, what: /later records show was synced/ });
  t.same([log.lastIndex(), highest.index], [4, 9]);
});

t.test('the log ends before a segment that has no header, or is missing', async (t) => {
  const { machine, disk, inspect, intact } = await written();
  const { name } = intact.segments[1]!;
  machine.disk.flip(`wal/${name}`, 20, 1);
  const unreadable = await inspect();
  t.same(unreadable.segments[1]?.damage, { name, at: 0, what: 'unreadable segment header' });
  await machine.simulator.runUntilSettled(disk.remove(`wal/${name}`));
  const missing = await inspect();
  t.same(unreadable.damage, unreadable.segments[1]?.damage);
  t.match(missing.damage, { name: intact.segments[2]!.name, what: /segment \d+ is missing/ });
  for (const { segments, log, highest } of [unreadable, missing]) {
    t.strictSame([segments[0]!.damage, log.lastIndex(), highest.index], [undefined, 3, 9]);
  }
});

t.test('a segment that no start has trimmed to its length is truncated', async (t) => {
  const { machine, inspect, intact } = await written();
  const [first, middle, last] = intact.segments;
  const whole = machine.disk.snapshot();
  for (const [{ name }, at] of [
    [last!, last!.end],
    [first!, first!.bytes - 8],
    [first!, first!.batches[0]!.start],
  ] as const) {
    const files = new Map(whole).set(`wal/${name}`, whole.get(`wal/${name}`)!.slice(0, at));
    if (name === first!.name) files.delete(`wal/${middle!.name}`);
    machine.disk.restore(files);
    t.match((await inspect()).damage, { name, at, what: /truncated/ });
  }
});

t.test('a missing segment is damage even if the one before it looks whole', async (t) => {
  const { machine, inspect, intact } = await written();
  const [first, middle, last] = intact.segments;
  const files = machine.disk.snapshot();
  const whole = new Uint8Array(first!.header!.bytes);
  whole.set(files.get(`wal/${first!.name}`)!);
  files.set(`wal/${first!.name}`, whole);
  files.delete(`wal/${middle!.name}`);
  machine.disk.restore(files);
  t.match((await inspect()).damage, { name: last!.name, what: /previous segment \d+ is missing/ });
});
