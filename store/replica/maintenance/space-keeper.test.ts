/** When a member below its quota rewrites its tables. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { StateUpkeep } from '../../state/state-upkeep';
import { SimReplicas } from '../../test-support/sim-replicas';

t.test('a state that only shrinks gets its space back, once', async (t) => {
  const cluster = new SimReplicas('shrinking', 1, { historyKeptMs: 0 });
  const { simulator } = cluster;
  await cluster.startAll();
  const { kv } = cluster.client();
  const engine = cluster.members[0]!.engines.current;
  // Each value stands for 1,000 times its size, and the files keep their size until a pass.
  const { prototype } = StateUpkeep;
  const removedBytes = Reflect.get(prototype, 'removedBytes');
  t.capture(prototype, 'removedBytes', function (this: StateUpkeep) {
    return 1_000 * removedBytes.call(this);
  });
  engine.sizeBytes = () => Promise.resolve(100 * 1_000_000);
  const passes = t.capture(prototype, 'reclaim', () => Promise.resolve());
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

t.test('space that an earlier run did not reclaim is found by the first scrub', async (t) => {
  const cluster = new SimReplicas('inherited', 1, { historyKeptMs: 0 });
  const { simulator } = cluster;
  await cluster.startAll();
  const { kv } = cluster.client();
  const engine = cluster.members[0]!.engines.current;
  engine.sizeBytes = engine.checkFiles = () => Promise.resolve(100 * 1_000_000);
  const passes = t.capture(StateUpkeep.prototype, 'reclaim', () => Promise.resolve());
  const [key, value] = [utf8('k'), utf8('v')];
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
