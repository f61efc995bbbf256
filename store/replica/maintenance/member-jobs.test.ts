/** Background maintenance: the quota and its alarm (S27), compaction, and integrity checks. */
import t, { type Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import type { KvEngine } from '../../engine';
import { storeError } from '../../errors';
import type { Revision } from '../../kv';
import { changeKey } from '../../mvcc';
import type { ReplicaConfig } from '../replica-options';
import { SimReplicas, type SimMember } from '../../test-support/sim-replicas';
import { readWatch } from '../../test-support/watch-reader';

/** Fills a store until it rejects writes, and returns helpers to write to it. */
async function filled(t: Test, name: string, config: Partial<ReplicaConfig>) {
  const cluster = new SimReplicas(name, 3, { quotaBytes: 100_000, ...config });
  const { simulator } = cluster;
  await cluster.startAll();
  await cluster.leader();
  const { kv } = cluster.client();
  const run = (promise: Promise<unknown>): Promise<unknown> =>
    simulator.runUntilSettled(promise.catch((error: unknown) => error));
  const put = (i: number): Promise<unknown> =>
    run(kv.optimisticPut(utf8(`k${i}`), new Uint8Array(5_000), 0 as Revision));
  let written = 0;
  for (; written < 100; written++) {
    const result = await put(written);
    if (result instanceof Error) {
      t.match(result, { code: 'STORE_NO_SPACE', retriable: false, outcome: 'none' });
      break;
    }
    await simulator.runFor(200);
  }
  t.ok(written >= 17 && written < 40, `${written} were written`);
  for (const { alarms } of await cluster.statuses()) {
    t.same(new Set(alarms.map(({ kind }) => kind)), new Set(['noSpace']));
  }
  t.match(await put(written), { code: 'STORE_NO_SPACE' }, 'it does not pass by itself');
  return { cluster, kv, run, put };
}

const EVERYTHING = { start: new Uint8Array(0), end: undefined };

t.test('a member over its quota blocks growth until there is room (S27)', async (t) => {
  const { cluster, kv, run, put } = await filled(t, 'quota', {});
  const { simulator } = cluster;
  const deletion = { kind: 'deleteRange', range: EVERYTHING, withPrevious: false } as const;
  const watch = readWatch(kv.watch(EVERYTHING));
  const { revision } = await simulator.runUntilSettled(
    kv.txn({ compare: [], success: [deletion], failure: [] }),
  );
  t.match(await put(1), { code: 'STORE_NO_SPACE' }, 'the history holds it still');
  await run(kv.compact(revision));
  t.match(await run(kv.compact(revision)), { code: 'STORE_COMPACTED' });
  t.match(await run(kv.list(EVERYTHING, { revision })), { revision }, 'the present can be read');
  const read = { revision, limit: 0, keysOnly: false, countOnly: false };
  const success = [{ kind: 'range', range: EVERYTHING, ...read }] as const;
  t.match(await run(kv.txn({ compare: [], success, failure: [] })), { revision });
  await simulator.runFor(3_000);
  t.match(await put(1), { succeeded: true, revision: revision + 1 });
  t.same((await cluster.statuses())[0]?.alarms, []);
  t.match(await run(kv.list(EVERYTHING, { revision })), { code: 'STORE_COMPACTED' });
  t.equal(((await run(watch.next())) as { revision: number }).revision, revision);
  t.equal(((await run(watch.next())) as { revision: number }).revision, revision + 1);
});

t.test(
  'one deletion clears the alarm within seconds, in every compaction mode (S27)',
  async (t) => {
    for (const config of [{}, { historyKeptMs: 0 }, { historyKeptRevisions: 5 }]) {
      const { cluster, kv, run, put } = await filled(t, JSON.stringify(config), config);
      const deletion = { kind: 'deleteRange', range: EVERYTHING, withPrevious: false } as const;
      await run(kv.txn({ compare: [], success: [deletion], failure: [] }));
      await cluster.simulator.runFor(7_000);
      for (const { alarms } of await cluster.statuses()) t.same(alarms, [], JSON.stringify(config));
      const member = cluster.members[0]!;
      cluster.kill(member);
      await cluster.start(member);
      t.same(cluster.failures, [], 'a state without any history is sound');
      t.match(await put(1), { succeeded: true }, JSON.stringify(config));
    }
  },
);

t.test('a manual alarm lasts until it is cleared, and costs no history (S27)', async (t) => {
  const cluster = new SimReplicas('manual alarms', 3);
  const { simulator } = cluster;
  await cluster.startAll();
  const { kv } = cluster.client();
  const put = (i: number): Promise<unknown> =>
    simulator.runUntilSettled(
      kv.optimisticPut(utf8(`k${i}`), utf8('v'), 0 as Revision).catch((error: unknown) => error),
    );
  await cluster.leader();
  for (const i of [1, 2]) await put(i);
  for (const kind of ['noSpace', 'corrupt'] as const) {
    const leader = await cluster.leader();
    const alarm = { kind, memberId: (await leader.replica!.status()).memberId };
    await simulator.runUntilSettled(leader.replica!.kv.setAlarm(alarm, true));
    cluster.kill(leader);
    await cluster.start(leader);
    await simulator.runFor(20_000);
    for (const { alarms } of await cluster.statuses()) t.same(alarms, [alarm]);
    const full = { code: 'STORE_NO_SPACE', message: `alarm on ${alarm.memberId}` };
    t.match(await put(3), kind === 'noSpace' ? full : { code: 'STORE_CORRUPT' });
    t.equal(leader.replica!.figures().compactRevision, 0);
    await simulator.runUntilSettled(leader.replica!.kv.setAlarm(alarm, false));
  }
  t.match(await put(3), { succeeded: true });
});

t.test('the alarm does not wait for a slow reclaim (S27)', async (t) => {
  const cluster = new SimReplicas('slow reclaim', 1, { quotaBytes: 10_000 });
  const { simulator } = cluster;
  await cluster.startAll();
  await simulator.runFor(70_000);
  const engine = cluster.members[0]!.engines.current;
  const reclaim = engine.reclaim.bind(engine);
  engine.reclaim = (...all) => reclaim(...all).then(() => new Promise(() => undefined));
  const put = cluster.client().kv.optimisticPut(utf8('k'), new Uint8Array(20_000), 0 as Revision);
  await simulator.runUntilSettled(put);
  await simulator.runFor(2_200);
  t.match((await cluster.statuses())[0]?.alarms, [{ kind: 'noSpace' }]);
});

t.test('history can be retained by number of revisions', async (t) => {
  const cluster = new SimReplicas('by revisions', 3, { historyKeptRevisions: 5 });
  const { simulator } = cluster;
  await cluster.startAll();
  const { kv } = cluster.client();
  for (let i = 1; i < 20; i++) {
    const expected = (i === 1 ? 0 : i) as Revision;
    await simulator.runUntilSettled(kv.optimisticPut(utf8('k'), utf8(`${i}`), expected));
  }
  await simulator.runFor(11_000);
  const readAt = (revision: number): Promise<unknown> => {
    const reading = kv.get(utf8('k'), { revision: revision as Revision });
    return simulator.runUntilSettled(reading.catch((error: unknown) => error));
  };
  t.match(await readAt(15), { keyValue: { modRevision: 15 } });
  t.match(await readAt(14), { code: 'STORE_COMPACTED' });
});

/** The first scrub has run by then. */
const SCRUB_MS = 13_000;

function failTableChecks({ engines }: SimMember, error: Error): void {
  const engine: KvEngine = engines.current;
  engine.checkFiles = () => Promise.reject(error);
}

t.test('a corrupt member that started alone exits once it has a peer (S7)', async (t) => {
  const cluster = new SimReplicas('grown', 2, {}, { initial: 1 });
  const { simulator } = cluster;
  const first = cluster.members[0]!;
  const joiner = cluster.members[1]!;
  const { memberId, name, address } = joiner;
  await cluster.start(first);
  const { kv } = cluster.client([first.address]);
  await simulator.runUntilSettled(kv.memberAdd({ memberId, name, address }));
  await cluster.start(joiner);
  await simulator.runFor(2_000);
  await simulator.runUntilSettled(kv.memberPromote(memberId));
  failTableChecks(first, storeError('STORE_CORRUPT', 'bad block'));
  await simulator.runFor(SCRUB_MS);
  t.match(cluster.failures, [{ code: 'STORE_CORRUPT', message: 'bad block' }]);
});

t.test('a corrupt new member exits even before its state lists a voter (S7)', async (t) => {
  const cluster = new SimReplicas('unmet', 4, {}, { initial: 3 });
  const joiner = cluster.members[3]!;
  await cluster.start(joiner);
  failTableChecks(joiner, storeError('STORE_CORRUPT', 'bad block'));
  await cluster.simulator.runFor(SCRUB_MS);
  t.match(cluster.failures, [{ code: 'STORE_CORRUPT', message: 'bad block' }]);
});

t.test('a single member with a corrupt table serves only serializable reads (S7)', async (t) => {
  const cluster = new SimReplicas('corrupt and alone', 1);
  const { simulator } = cluster;
  await cluster.startAll();
  const { kv } = cluster.client();
  const run = (promise: Promise<unknown>) =>
    simulator.runUntilSettled(promise.catch((error: unknown) => error));
  const put = () => run(kv.optimisticPut(utf8('a'), utf8('1'), 0 as Revision));
  await put();
  failTableChecks(cluster.members[0]!, storeError('STORE_CORRUPT', 'bad block'));
  await simulator.runFor(20_000);
  t.match(await put(), { code: 'STORE_CORRUPT' });
  t.match(await run(kv.get(utf8('a'))), { code: 'STORE_CORRUPT' });
  t.match(await run(kv.get(utf8('a'), { serializable: true })), { keyValue: { version: 1 } });
  t.same(cluster.failures, []);
});

t.test('corruption in unread data is found, and ends the member (S7)', async (t) => {
  for (const lost of ['middle', 'last'] as const) {
    const cluster = new SimReplicas(`scrubber ${lost}`, 3);
    cluster.mayRebuild = true;
    const { simulator } = cluster;
    await cluster.startAll();
    const leader = await cluster.leader();
    const { kv } = cluster.client();
    for (const key of ['a', 'b', 'c']) {
      await simulator.runUntilSettled(kv.optimisticPut(utf8(key), utf8(NO_ID), 0 as Revision));
    }
    const rotten = cluster.members.find((member) => member !== leader)!;
    await simulator.runFor(500); // The overlay drains.
    // Like a corrupt LevelDB block: the record is missing, without an error.
    rotten.engines.current.corrupt(changeKey(lost === 'last' ? 4 : 3, 0), undefined);
    await simulator.runFor(13_000);
    const message = lost === 'last' ? /revision 4/ : /revision 3/;
    t.match(cluster.failures, [{ code: 'STORE_CORRUPT', message }]);
    cluster.kill(rotten);
    await cluster.start(rotten);
    const found = (await cluster.statuses()).find(({ memberId }) => memberId === rotten.memberId);
    t.ok((found?.rebuiltMs ?? 0) > 0, 'it is remembered: the state is built anew');
  }
});
