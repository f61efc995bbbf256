/** When a member below its quota rewrites its tables. */
import { setImmediate } from 'node:timers/promises';
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { nullLogger } from '../../../base/ports/logger';
import { SeededRandom } from '../../../base/ports/random';
import { ManualClock } from '../../../base/test-support/manual-clock';
import type { KvEngine } from '../../engine';
import type { EngineSet } from '../../engine/engine-set';
import { storeError } from '../../errors';
import { Reclaimer } from '../../state/reclaimer';
import { Removal } from '../../state/removal';
import { SimReplicas } from '../../test-support/sim-replicas';
import { DEFAULT_TUNING } from '../../tuning';
import type { AlarmKeeper } from './alarm-keeper';
import { COPIES_REMAIN } from './erasure-job';
import { MaintenanceScheduler } from './scheduler';
import { SpaceKeeper } from './space-keeper';

t.test('a state that only shrinks gets its space back, once', async (t) => {
  const cluster = new SimReplicas('shrinking', 1, { historyKeptMs: 0 });
  const { simulator } = cluster;
  await cluster.startAll();
  const { kv } = cluster.client();
  const engine = cluster.members[0]!.engines.current;
  // Each value stands for 1,000 times its size, and the files keep their size until a pass.
  const { prototype } = Removal;
  const removedBytes = Reflect.get(prototype, 'removedBytes');
  t.capture(prototype, 'removedBytes', function (this: Removal) {
    return 1_000 * removedBytes.call(this);
  });
  engine.sizeBytes = () => Promise.resolve(100 * 1_000_000);
  const passes = t.capture(Reclaimer.prototype, 'pass', () => Promise.resolve(true));
  const key = (i: number) => utf8(`k${String(i).padStart(3, '0')}`);
  const remove = async (count: number): Promise<void> => {
    const range = { start: key(0), end: key(count) };
    const success = [{ kind: 'deleteRange', range, withPrevious: false }] as const;
    await simulator.runUntilSettled(kv.txn({ compare: [], success, failure: [] }));
    const { revision } = await simulator.runUntilSettled(kv.txn(touch));
    await simulator.runUntilSettled(kv.compact(revision));
    await simulator.runFor(3_000);
  };
  const put = { kind: 'put', value: new Uint8Array(1_000), leaseId: NO_ID } as const;
  const puts = Array.from({ length: 100 }, (_, i) => ({
    ...put,
    key: key(i),
    withPrevious: false,
  }));
  const touch = { compare: [], success: puts.slice(-1), failure: [] };
  await simulator.runUntilSettled(kv.txn({ ...touch, success: puts }));
  await remove(30);
  t.equal(passes().length, 0, 'not for a third');
  // Deletes copy their values to the history.
  engine.sizeBytes = () => Promise.resolve(140 * 1_000_000);
  await remove(55);
  t.equal(passes().length, 1);
  await remove(80);
  t.equal(passes().length, 0, 'the count starts again');
  engine.sizeBytes = () => Promise.resolve(400 * 1_000_000);
  await remove(81);
  t.equal(passes().length, 0, 'not for growth by new data');
  await remove(99);
  t.equal(passes().length, 1, 'but once a tenth of that is removed');
});

t.test('a state that was filled since its start is rewritten only for waste', async (t) => {
  const MB = 1_000_000;
  const clock = new ManualClock();
  let diskBytes = 0;
  let removedBytes = 0;
  let passes = 0;
  const state = {
    current: {
      tuning: DEFAULT_TUNING,
      grownBytes: 0,
      removal: { removedBytes: () => removedBytes },
      retainer: {
        size: { bytes: 0, hiddenBytes: () => Promise.resolve(0) },
        passes: {},
        reclaimed: () => undefined,
      },
      revision: () => 1,
      sizeBytes: () => Promise.resolve(diskBytes),
      compactor: { compactDone: 0 },
      reclaimer: {
        pass: (mode: string) => Promise.resolve((passes += mode === 'reclaim' ? 1 : NaN)),
      },
      sweeper: { nextRevision: Infinity, unsweptBytes: () => Promise.resolve(0) },
    },
  };
  const keeper = new SpaceKeeper({
    memberId: 'a',
    clock,
    logger: nullLogger,
    quotaBytes: 10_000 * MB,
    alarms: { alarms: [], set: () => undefined } as unknown as AlarmKeeper,
    state: state as never,
  });
  const random = new SeededRandom('waste');
  new MaintenanceScheduler({ clock, random, fail: (error) => t.error(error) }).add(keeper.jobs());
  const passesAfter = async ({ put = 0, removed = 0, disk = 0 }) => {
    state.current.grownBytes += put * MB;
    removedBytes += removed * MB;
    diskBytes = disk * MB;
    state.current.compactor.compactDone += 1;
    clock.advance(1_000);
    await setImmediate();
    return passes;
  };
  await passesAfter({});
  t.equal(await passesAfter({ put: 1_000, removed: 1, disk: 1_000 }), 0, 'the first compaction');
  t.equal(await passesAfter({ put: 300, removed: 300, disk: 1_200 }), 0, 'merges keep up');
  t.equal(await passesAfter({ put: 100, removed: 100, disk: 1_600 }), 1, 'they do not');
  await passesAfter({ disk: 1_000 });
  t.equal(await passesAfter({ removed: 600, disk: 1_400 }), 2, 'most is deleted');
  await passesAfter({ disk: 1 });
  [state.current, removedBytes] = [{ ...state.current, grownBytes: 0 }, 0];
  t.equal(await passesAfter({ put: 9, removed: 9, disk: 5_000 }), 2, 'a snapshot is no waste');
  state.current.retainer.size.bytes = 4_000 * MB;
  t.equal(await passesAfter({ disk: 9_000 }), 3, 'most is deleted and retained');
  t.equal(await passesAfter({ disk: 5_000 }), 3, 'that counts once');
  state.current.sweeper.nextRevision = 1;
  t.equal(await passesAfter({ removed: 4_000, disk: 5_000 }), 3, 'a pass waits for a sweep');
  Object.assign(state.current.sweeper, { obstacle: 'no room' });
  t.equal(await passesAfter({ disk: 5_000 }), 4, 'unless that waits for space (S78)');
});

t.test('space that an earlier run did not reclaim is found by the first scrub', async (t) => {
  const cluster = new SimReplicas('inherited', 1, { historyKeptMs: 0 });
  const { simulator } = cluster;
  await cluster.startAll();
  const { kv } = cluster.client();
  const engine = cluster.members[0]!.engines.current;
  engine.sizeBytes = engine.checkFiles = () => Promise.resolve(100 * 1_000_000);
  const passes = t.capture(Reclaimer.prototype, 'pass', () => Promise.resolve(true));
  const key = utf8('k');
  const value = utf8('v');
  const success = [{ kind: 'put', key, value, leaseId: NO_ID, withPrevious: false }] as const;
  const compactAndRun = async (ms: number): Promise<void> => {
    const written = await simulator.runUntilSettled(kv.txn({ compare: [], success, failure: [] }));
    await simulator.runUntilSettled(kv.compact(written.revision));
    await simulator.runFor(ms);
  };
  await compactAndRun(20_000);
  t.equal(passes().length, 1);
  await compactAndRun(20_000);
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
