/** Claims on three simulated members: who gets one, what it holds up, and how it ends. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { delay } from '../../../base/ports/clock';
import type { Txn } from '../../kv';
import { SimReplicas } from '../../test-support/sim-replicas';
import { HOLD_MS_MAX, LAPSE_MS, type AbortableKvClient } from '../../wire';
import { claimTxn } from '../../wire/claims';
import type { StoreClient } from '../store-client';
import { increment, startCluster } from './test-support';

const KEY = utf8('/own/n');
const CREATION: Txn = {
  compare: [{ range: { key: KEY }, target: 'modRevision', operator: 'equal', number: 0 }],
  success: [{ kind: 'put', key: KEY, value: utf8('1'), leaseId: NO_ID, withPrevious: false }],
  failure: [],
};

async function claim(kv: AbortableKvClient, holdMs: number, keys = [KEY]) {
  await kv.get(KEY);
  const turn = kv.takeTurn({ key: KEY, otherKeys: [] })!;
  await turn.isGranted;
  await turn.claim({ keys, holdMs });
  return turn;
}

t.test('a slow transaction commits against fast updates on every member', async (t) => {
  const { cluster, follower, run, connect } = await startCluster(t);
  const slow = connect('eve', [follower.address]);
  let isDone = false;
  const fast = cluster.endpoints.map(async (endpoint, i) => {
    const view = connect('eve', [endpoint]).values<number>('/own/');
    while (!isDone) {
      await view.update(i === 0 ? 'm' : 'n', (n = 0) => n + 1);
      await delay(slow.process.clock, 100);
    }
  });
  let attempts = 0;
  const view = slow.values<number>('/own/');
  const summing = slow.transaction(async (tx) => {
    if (++attempts > 6) throw new Error('It starves');
    const m = (await tx.get(view, 'm')) ?? 0;
    const n = (await tx.get(view, 'n')) ?? 0;
    await delay(slow.process.clock, 1_500);
    tx.set(view, 'sum', m + n);
  });
  await t.resolves(run(Promise.all([summing.finally(() => (isDone = true)), ...fast])));
});

t.test('a client that stops in its turn, or under its claim, delays others briefly', async (t) => {
  const { cluster, simulator, follower, run, connect } = await startCluster(t);
  const other = connect('eve', [follower.address]);
  for (const losses of [1, 2]) {
    for (const fault of ['kill', 'silence', 'close', 'hang'] as const) {
      const holder = connect('eve', [follower.address]);
      const stuck: PromiseWithResolvers<void> = Promise.withResolvers();
      let attempts = 0;
      void increment(holder, async () => {
        if (++attempts <= losses) return other.put('/own/n', '0');
        stuck.resolve();
        return Promise.withResolvers<never>().promise;
      });
      await run(stuck.promise);
      t.ok((await run(other.kv.get(utf8('/own/n')))).isContended);
      if (fault === 'close') holder.close();
      if (fault === 'kill') holder.process.kill();
      if (fault === 'silence') cluster.network.clog(holder.process.name, follower.name);
      await t.resolves(simulator.runUntilSettled(increment(other), 1_000), fault);
    }
  }
});

t.test('a turn or a claim needs the permission to write', async (t) => {
  const { leader, run, connect } = await startCluster(t);
  const key = utf8('/readable');
  const permission = { kind: 'read', range: { key } } as const;
  await run(
    leader.replica!.kv.changeAuth({ kind: 'roleGrantPermission', role: 'eve', permission }),
  );
  const { kv } = connect('eve');
  await t.rejects(run(kv.txn(claimTxn({ keys: [key], isHeld: true, rank: 0 }))), {
    code: 'STORE_AUTH_REFUSED',
  });
  t.equal(await run(kv.takeTurn({ key, otherKeys: [] })!.isGranted), false);
  t.notOk((await run(kv.get(key))).isContended);
});

t.test('a claim leaves out the keys that its user may only read', async (t) => {
  const { leader, run, connect } = await startCluster(t);
  const key = utf8('/readable');
  const permission = { kind: 'read', range: { key } } as const;
  await run(
    leader.replica!.kv.changeAuth({ kind: 'roleGrantPermission', role: 'eve', permission }),
  );
  const { kv } = connect('eve');
  const other = utf8('/own/m');
  await run(claim(kv, 10_000, [key, other]));
  t.notOk((await run(kv.get(key))).isContended);
  t.ok((await run(kv.get(other))).isContended);
});

t.test('a user cannot tell a claim on a foreign key from its refused write', async (t) => {
  const { run, connect } = await startCluster(t);
  const key = utf8('/foreign');
  await run(claim(connect('root').kv, 10_000, [key]));
  const txn: Txn = {
    compare: [{ range: { key }, target: 'version', operator: 'equal', number: 0 }],
    success: [{ kind: 'deleteRange', range: { key }, withPrevious: false }],
    failure: [],
  };
  await t.rejects(run(connect('eve').kv.txnInTurn(txn, 0)), { code: 'STORE_AUTH_REFUSED' });
});

t.test('a claim lasts for its time without its client, and at most a minute', async (t) => {
  const { cluster, simulator, leader, follower, run, connect } = await startCluster(t);
  const holder = connect('eve', [follower.address]);
  const { kv } = connect('eve', [leader.address]);
  const turn = await run(claim(holder.kv, 2_000));
  cluster.network.clog(holder.process.name, follower.name);
  await simulator.runFor(1_800);
  t.equal(await run(kv.txnInTurn(CREATION, 0)), undefined);
  await simulator.runFor(300);
  t.match(await run(kv.txnInTurn(CREATION, 0)), { succeeded: true });
  cluster.network.heal();
  await run(turn.claim({ keys: [KEY], holdMs: 10 * HOLD_MS_MAX }));
  await simulator.runFor(HOLD_MS_MAX + 100);
  t.notOk((await run(kv.get(KEY))).isContended);
});

t.test('a claim that has expired is no longer ahead of others', async (t) => {
  const { run, connect } = await startCluster(t);
  const { kv } = connect('eve');
  const expired = await run(claim(kv, 100));
  await run(claim(connect('eve').kv, 10_000));
  t.equal(await run(kv.txnInTurn(CREATION, expired.id)), undefined);
});

t.test('a long claim ends with its client or its member', async (t) => {
  const { cluster, simulator, leader, follower, run, connect } = await startCluster(t);
  const other = connect('eve', [leader.address]);
  for (const fault of ['close', 'kill', 'member'] as const) {
    const holder = connect('eve', [follower.address]);
    await run(claim(holder.kv, HOLD_MS_MAX));
    if (fault === 'close') holder.close();
    if (fault === 'kill') holder.process.kill();
    if (fault === 'member') cluster.kill(follower);
    await t.resolves(simulator.runUntilSettled(increment(other), LAPSE_MS + 100), fault);
  }
});

t.test('a commit that is sent again does not give way, since it may be applied', async (t) => {
  // Without users, since no commit gives way before its connection's password is checked.
  const cluster = new SimReplicas(t.name, 3);
  await cluster.startAll();
  const leader = await cluster.leader();
  // A write is repeated only in a session, which needs the members to have agreed on their format.
  await cluster.simulator.runFor(5_000);
  const run = <T>(work: Promise<T>) => cluster.simulator.runUntilSettled(work);
  const followers = cluster.members.filter((each) => each !== leader);
  const writer = cluster.client(followers.map(({ address }) => address));
  const holder = cluster.client([leader.address]).kv;
  await run(writer.kv.grantLease(60));
  const { memberId } = await run(writer.kv.status());
  const own = followers.find((each) => each.memberId === memberId)!;
  cluster.network.clog(own.name, writer.process.name);
  const committing = writer.kv.txnInTurn(CREATION, 0);
  await cluster.simulator.runFor(50);
  t.ok((await run(holder.get(KEY))).keyValue, 'it is applied');
  await run(claim(holder, HOLD_MS_MAX));
  t.equal((await run(committing))?.succeeded, true);
});

t.test('a run that adds a key to its claim reads its latest value', async (t) => {
  const { run, connect } = await startCluster(t);
  const store = connect('eve');
  const other = connect('eve');
  const view = store.values<number>('/own/');
  let runs = 0;
  const copying = store.transaction(async (tx) => {
    await tx.get(view, 'a');
    await other.put(++runs === 1 ? '/own/a' : `/own/${runs}`, '7');
    await delay(store.process.clock, 200);
    tx.set(view, 'copy', (await tx.get(view, `${runs}`)) ?? 0);
    if (runs > 2) throw new Error('It has read a stale value');
  });
  await run(copying);
  t.equal(await run(view.get('copy')), 7);
});

t.test('a claim keeps its place through runs that it loses to an older one', async (t) => {
  const { run, connect } = await startCluster(t);
  const slow = connect('eve');
  const other = connect('eve');
  const own = [utf8('/own/m')];
  const older = await run(claim(other.kv, HOLD_MS_MAX, own));
  const turns = t.capture(slow.kv, 'takeTurn', slow.kv.takeTurn.bind(slow.kv));
  let runs = 0;
  const losing = increment(slow, async () => {
    await delay(slow.process.clock, 200);
    if (++runs > 5) return;
    await older.claim({ keys: [...own, KEY], holdMs: HOLD_MS_MAX });
    await other.put('/own/n', '0');
    await older.claim({ keys: own, holdMs: HOLD_MS_MAX });
  });
  await run(losing);
  t.strictSame([runs, turns.calls.length], [6, 1]);
});

t.test('a transaction that loses under its claim lets others pass after three runs', async (t) => {
  const { follower, run, connect } = await startCluster(t);
  // In one member's queue. From another member, the commit would race with the next claim.
  const slow = connect('eve', [follower.address]);
  const other = connect('eve', [follower.address]);
  let runs = 0;
  let passing: Promise<void> | undefined;
  let passedInRun = 0;
  const losing = increment(slow, async () => {
    if (++runs === 2) passing = increment(other).then(() => void (passedInRun = runs));
    if (passedInRun === 0 && runs < 10) await other.put('/own/n', '0');
    await delay(slow.process.clock, 300);
  });
  await run(losing.then(() => passing));
  t.equal(passedInRun, 4);
});

t.test("two claims that add each other's keys commit in their order", async (t) => {
  const { leader, follower, run, connect } = await startCluster(t);
  const order: string[] = [];
  const cross = async (address: string, keys: string[], functionMs: number) => {
    const store = connect('eve', [address]);
    const other = connect('eve');
    const view = store.values<number>('/own/');
    let runs = 0;
    await store.transaction(async (tx) => {
      for (const key of ++runs === 1 ? keys.slice(0, 1) : keys) {
        tx.set(view, key, ((await tx.get(view, key)) ?? 0) + 1);
        if (runs === 1) await other.put(`/own/${key}`, '0');
        await delay(store.process.clock, runs === 1 ? functionMs : 200);
      }
    });
    order.push(`${keys.join('')} in run ${runs}`);
  };
  await run(
    Promise.all([cross(leader.address, ['a', 'b'], 400), cross(follower.address, ['b', 'a'], 500)]),
  );
  t.strictSame(order, ['ab in run 2', 'ba in run 3']);
  t.strictSame(await run(connect('eve').values('/own/').getMany(['a', 'b'])), [2, 2]);
});

t.test('a run that adds a key to its claim still reads one state', async (t) => {
  const { run, connect } = await startCluster(t);
  const store = connect('eve');
  const other = connect('eve');
  const view = store.values<number>('/own/');
  const setBoth = (n: number) =>
    other.txn({
      success: ['a', 'b'].map((key) => ({ kind: 'put', key: `/own/${key}`, value: `${n}` })),
    });
  const seen: unknown[] = [];
  let runs = 0;
  const summing = store.transaction(async (tx) => {
    const a = await tx.get(view, 'a');
    if (++runs <= 2) await setBoth(runs);
    await delay(store.process.clock, 200);
    if (runs > 1) seen.push([a, await tx.get(view, 'b')]);
    tx.set(view, 'sum', 0);
  });
  await run(summing);
  t.strictSame(seen, [
    [1, 1],
    [2, 2],
  ]);
});

t.test('a slow transaction over six busy keys commits if the leader dies', async (t) => {
  const { cluster, leader, run, connect } = await startCluster(t);
  const slow = connect('eve');
  const { clock } = slow.process;
  const keys = ['a', 'b', 'c', 'd', 'e', 'f'];
  let updates = 0;
  let isDone = false;
  const write = async (store: StoreClient, key: string) => {
    for (; !isDone; updates++) {
      await store.values<number>('/own/').update(key, (n = 0) => n + 1);
      await delay(clock, 200);
    }
  };
  const fast = connect('eve');
  const writing = keys.map((key) => write(fast, key));
  const view = slow.values<number>('/own/');
  let runs = 0;
  const adding = slow.transaction(async (tx) => {
    if (++runs > 5) throw new Error('It starves');
    for (const key of keys) tx.set(view, key, ((await tx.get(view, key)) ?? 0) + 1);
    if (runs === 2) cluster.kill(leader);
    await delay(clock, 1_500);
  });
  await run(Promise.all([adding.finally(() => (isDone = true)), ...writing]));
  const counts = await run(view.getMany(keys));
  t.equal(
    counts.reduce((sum = 0, n = 0) => sum + n),
    updates + keys.length,
  );
});

t.test('a claim counts as overtaken for as long as an older one reads its key', async (t) => {
  const { run, connect } = await startCluster(t);
  const { kv } = connect('eve');
  const older = await run(claim(kv, HOLD_MS_MAX, [utf8('/own/a')]));
  const request = { keys: [], readKeys: [KEY], holdMs: HOLD_MS_MAX };
  const younger = await run(claim(kv, HOLD_MS_MAX, [utf8('/own/b')]));
  const wasOvertaken = async (turn = younger) =>
    (await run(turn.claim(request))).wasOvertaken === true;
  const seen = [await wasOvertaken(), await wasOvertaken(older), await wasOvertaken()];
  older.end();
  await run(delay(connect('eve').process.clock, 100));
  seen.push(await wasOvertaken(), await wasOvertaken());
  t.strictSame(seen, [false, false, true, true, false]);
});
