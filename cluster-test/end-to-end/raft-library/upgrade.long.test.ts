/**
 * Goal: `startRaftNode` is upgraded from 0.3.0 one member at a time, and the upgrade can be undone.
 * Method: after each step every member writes and reads. Members are killed, so they open the
 * other release's snapshot and log, and they join by each other's snapshots.
 */
import t from 'tap';
import { releaseFolder, whyUnavailable } from '../../upgrade/release';
import { MemberProcesses } from './member-processes';

const OFTEN = { snapshotEveryEntries: 8 };
const HELD = { ...OFTEN, holdFormat: true };

t.setTimeout(600_000);

t.test(
  'members of 0.3.0 and of today work together',
  { skip: whyUnavailable('0.3.0') },
  async (t) => {
    const old = releaseFolder('0.3.0');
    const cluster = new MemberProcesses();
    t.teardown(() => cluster.destroy());
    const ids = ['a', 'b', 'c'];
    let size = 0;
    const exercise = async (step: string) => {
      // A write that is forwarded to a killed leader has an unknown outcome.
      for (const id of ids) await cluster.call(id, 'size');
      for (const id of ids) {
        await t.rejects(cluster.call(id, 'propose', { fail: true }), /RAFT_APPLY_FAILED/);
        for (let i = 0; i < 3; i++)
          t.equal(await cluster.call(id, 'propose', { count: 1 }), ++size);
      }
      for (const id of ids) t.equal(await cluster.call(id, 'size'), size, `${step}: ${id}`);
    };
    const add = async (id: string, options: object, from?: string) => {
      await cluster.declare(id);
      await cluster.start(id, { ...options, join: true }, from);
      await cluster.call('b', 'addMember', id, cluster.addresses[id]!);
      ids.push(id);
      await exercise(`${id} has joined`);
    };

    await cluster.declare(...ids);
    for (const id of ids) await cluster.start(id, OFTEN, old);
    await exercise('0.3.0');
    await add('d', HELD);
    for (const id of ['a', 'b', 'c']) {
      await cluster.start(id, HELD);
      await exercise(`${id} is upgraded`);
    }
    await add('e', OFTEN, old);

    await cluster.call('a', 'propose', { alias: true });
    await t.rejects(cluster.call('a', 'snapshot'), /Snapshot failed.*shared reference/);
    await exercise('the format is held');
    // It goes back last, so it leads a majority of 0.3.0 before that.
    await cluster.call('a', 'transferLeadership', 'd');
    for (const id of ids) {
      await cluster.start(id, OFTEN, old);
      await exercise(`${id} is back on 0.3.0`);
    }

    for (const id of ids) {
      await cluster.start(id, OFTEN);
      await exercise(`${id} is upgraded for good`);
    }
    await cluster.call('a', 'propose', { alias: true });
    await cluster.call('a', 'snapshot');
    await t.rejects(cluster.start('a', OFTEN, old), /newer format/);
    await cluster.start('a', OFTEN);
    t.equal((await cluster.call('a', 'status')).snapshotFormat, 2);
    t.ok(await cluster.call('a', 'isShared'));
  },
);
