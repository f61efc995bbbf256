/**
 * Goal: a member joins a `startRaftNode` state of 100 MB at the cost of one election at most.
 * Method: one joins while the state is only in the log, another once it is in a snapshot. Writes
 * continue meanwhile.
 */
import { statSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { MemberProcesses } from './member-processes';

const RECORDS = 1_000_000;
const LONG_TIMEOUT = { requestTimeoutMs: 120_000 };

t.setTimeout(600_000);

t.test('a member joins a state of 100 MB without a new snapshot (R47)', async (t) => {
  const cluster = new MemberProcesses();
  t.teardown(() => cluster.destroy());
  const voters = ['a', 'b', 'c'];
  const everywhere = <Name extends 'size' | 'snapshotCalls'>(name: Name) =>
    Promise.all(voters.map((id) => cluster.call(id, name)));
  await cluster.declare(...voters);
  for (const id of voters) await cluster.start(id, LONG_TIMEOUT);
  for (let i = 0; i < 100; i++) await cluster.call('a', 'propose', { count: RECORDS / 100 });

  const add = async (id: string) => {
    await cluster.declare(id);
    await cluster.start(id, { ...LONG_TIMEOUT, join: true });
    await everywhere('size');
    const calls = await everywhere('snapshotCalls');
    const { term } = await cluster.call('a', 'status');
    const startMs = performance.now();
    const added = cluster.call('b', 'addMember', id, cluster.addresses[id]!).then(() => true);
    // Too few for a periodic snapshot.
    let writes = 0;
    for (; writes < 4_000 && !(await Promise.race([added, Promise.resolve(false)])); writes++) {
      await cluster.call('a', 'propose', {});
    }
    await added;
    t.equal(await cluster.call(id, 'size'), RECORDS);
    const elections = (await cluster.call('a', 'status')).term - term;
    t.ok(elections <= 1, `${elections} elections`);
    t.strictSame(await everywhere('snapshotCalls'), calls);
    t.comment(`${id}: ${Math.round(performance.now() - startMs)} ms, ${writes} writes meanwhile`);
    voters.push(id);
  };

  await add('d');
  for (const id of voters) {
    const startMs = performance.now();
    await cluster.call(id, 'snapshot');
    t.comment(`snapshot on ${id}: ${Math.round(performance.now() - startMs)} ms`);
  }
  t.ok(statSync(join(cluster.root, 'a', 'snapshot')).size > 100e6);
  await add('e');
});
