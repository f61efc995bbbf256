/** When a member rewrites its tables. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { KvEngine } from '../../engine';
import type { EngineSet } from '../../engine/engine-set';
import { storeError } from '../../errors';
import type { Operation } from '../../kv';
import { Reclaimer } from '../../state/reclaimer';
import { SimReplicas } from '../../test-support/sim-replicas';
import { COPIES_REMAIN } from './erasure-job';

/** A member with 100 values of 1,000 bytes, whose files keep their size until a pass. */
async function withFiles(name: string, fileBytes: number) {
  const cluster = new SimReplicas(name, 1, { historyKeptMs: 0, tuning: { wasteBytesMin: 20_000 } });
  const { simulator } = cluster;
  await cluster.startAll();
  const { kv } = cluster.client();
  const key = (i: number) => utf8(`k${String(i).padStart(3, '0')}`);
  const write = (...success: Operation[]) =>
    simulator.runUntilSettled(kv.txn({ compare: [], success, failure: [] }));
  const put = { kind: 'put', value: new Uint8Array(1_000), leaseId: NO_ID } as const;
  const puts = Array.from({ length: 100 }, (_, i) => ({
    ...put,
    key: key(i),
    withPrevious: false,
  }));
  await write(...puts);
  cluster.members[0]!.engines.current.sizeBytes = () => Promise.resolve(fileBytes);
  return async (count: number): Promise<void> => {
    await write({
      kind: 'deleteRange',
      range: { start: key(0), end: key(count) },
      withPrevious: false,
    });
    const { revision } = await write(puts.at(-1)!);
    await simulator.runUntilSettled(kv.compact(revision));
    await simulator.runFor(3_000);
  };
}

t.test('a state that only shrinks gets its space back, once', async (t) => {
  const passes = t.capture(Reclaimer.prototype, 'pass', () => Promise.resolve(true));
  const removeUpTo = await withFiles('shrinking', 105_000);
  await removeUpTo(30);
  t.equal(passes().length, 0, 'not for a third');
  await removeUpTo(55);
  t.match(passes(), [{ args: ['reclaim', { below: 6 }] }], 'the newer records are left alone');
  await removeUpTo(70);
  t.equal(passes().length, 0, 'the count starts again');
  await removeUpTo(85);
  t.equal(passes().length, 1);
});

t.test('space that an earlier run did not reclaim is freed after the start', async (t) => {
  const passes = t.capture(Reclaimer.prototype, 'pass', () => Promise.resolve(true));
  const removeUpTo = await withFiles('inherited', 1_000_000);
  await removeUpTo(1);
  t.equal(passes().length, 1);
  await removeUpTo(2);
  t.equal(passes().length, 0, 'once');
});

t.test('a defrag that does not fit is refused, and one cut short is not logged', async (t) => {
  const noSpace = storeError('STORE_NO_SPACE', 'it does not fit');
  const mishaps: Record<string, (engine: KvEngine) => Promise<void>> = {
    'it does not fit': () => Promise.reject(noSpace),
    'a merge has run out': (engine) =>
      Promise.resolve(void Object.assign(engine, { location: `${engine.location} reopened` })),
  };
  for (const [cause, mishap] of Object.entries(mishaps)) {
    const cluster = new SimReplicas('tight', 1);
    const { simulator } = cluster;
    await cluster.startAll();
    const member = cluster.members[0]!;
    const lines: string[] = [];
    member.onWarn = (_, fields) => void lines.push(String(fields?.['cause']));
    member.onInfo = (message) => {
      if (message === 'defragmented') lines.push(message);
    };
    const engine: KvEngine = member.engines.current;
    const defragment = () => simulator.runUntilSettled(member.replica!.kv.retained.erase());
    engine.checkRoomToRewrite = () => Promise.reject(noSpace);
    await t.rejects(defragment(), noSpace);
    await simulator.runFor(3_000);
    t.same(lines, []);

    delete engine.checkRoomToRewrite;
    const reclaim = engine.reclaim.bind(engine);
    engine.reclaim = () => mishap(engine);
    await defragment();
    await simulator.runFor(3_000);
    t.match(lines.splice(0).join(), new RegExp(`^${cause}[^,]*$`));
    engine.reclaim = reclaim;
    await simulator.runFor(62_000);
    t.same([lines, cluster.failures], [['defragmented'], []], 'it is repeated');
  }
});

t.test(
  'a refused pass waits ever longer, but not for a new defrag or under the alarm',
  async (t) => {
    const cluster = new SimReplicas('refused', 1, { quotaBytes: 1_000_000 });
    const { simulator } = cluster;
    await cluster.startAll();
    const member = cluster.members[0]!;
    const { kv } = member.replica!;
    const engine: KvEngine = member.engines.current;
    let refusals = 0;
    let isFreed = false;
    engine.reclaim = (_, options) => {
      isFreed ||= options?.isForced === true;
      if (isFreed) return Promise.resolve();
      refusals += 1;
      return Promise.reject(storeError('STORE_NO_SPACE', 'it does not fit'));
    };
    await simulator.runUntilSettled(kv.retained.erase());
    await simulator.runFor(8 * 60_000);
    t.equal(refusals, 4, 'at once, and after 1, 3 and 7 minutes');
    await simulator.runUntilSettled(kv.retained.erase());
    await simulator.runFor(3_000);
    t.same([refusals, isFreed], [5, false]);

    engine.sizeBytes = () => Promise.resolve(isFreed ? 0 : 2_000_000);
    const put = { kind: 'put', key: utf8('k'), leaseId: NO_ID, withPrevious: false } as const;
    const success = [{ ...put, value: new Uint8Array(1_100_000) }];
    await simulator.runUntilSettled(cluster.client().kv.txn({ compare: [], success, failure: [] }));
    await simulator.runFor(70_000);
    const { alarms } = await simulator.runUntilSettled(kv.status());
    t.same([isFreed, alarms, cluster.failures], [true, [], []]);
  },
);

t.test('"defragmented" is not logged while a reader keeps a replaced table on disk', async (t) => {
  const cluster = new SimReplicas('pinned', 1);
  const { simulator } = cluster;
  await cluster.startAll();
  const member = cluster.members[0]!;
  const lines: string[] = [];
  member.onInfo = (message) => {
    if (/defragmented|erased/.test(message)) lines.push(message);
  };
  const engine: KvEngine = member.engines.current;
  let files = ['5.ldb', '6.ldb'];
  engine.replacedFiles = () => Promise.resolve(files);
  await simulator.runUntilSettled(member.replica!.kv.retained.erase());
  await simulator.runFor(30_000);
  files = ['6.ldb'];
  await simulator.runFor(60_000);
  t.same(lines.splice(0), ['erased data stays until a backup, scan or transfer ends']);
  Object.assign(engine, { location: 'state/2' });
  files = ['state/1'];
  await simulator.runFor(180_000);
  t.same(lines, [], 'the old directory of an engine that has moved still has the table');
  files = ['9.ldb'];
  await simulator.runFor(61_000);
  t.same(lines, ['defragmented'], 'a table of a later merge has nothing that was erased');
});

t.test('an erasure waits for the files of a transfer, and names what was put aside', async (t) => {
  const cluster = new SimReplicas('put aside', 1);
  const { simulator } = cluster;
  await cluster.startAll();
  const member = cluster.members[0]!;
  const lines: unknown[] = [];
  member.onInfo = member.onWarn = (message, fields) => {
    if (/defragmented|erased/.test(message)) lines.push([message, fields?.['paths']]);
  };
  let temporary = ['state/2'];
  const engines: EngineSet = member.engines;
  engines.otherFiles = () => Promise.resolve({ temporary, kept: ['state/damaged'] });
  await simulator.runUntilSettled(member.replica!.kv.retained.erase());
  await simulator.runFor(30_000);
  t.same(lines.splice(0), [['erased data stays until a backup, scan or transfer ends', 'state/2']]);
  temporary = ['state/3'];
  await simulator.runFor(61_000);
  t.same(lines, [[COPIES_REMAIN, 'state/damaged']]);
});
