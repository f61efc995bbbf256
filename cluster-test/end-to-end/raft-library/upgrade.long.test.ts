/**
 * Goal: `startRaftNode` is upgraded from the last release one member at a time, under load, and no
 * acknowledged command is lost or applied twice.
 * Method: members are killed, so they open the other release's snapshot and log. Each release leads
 * the other, and sends it a snapshot. The state has a shared reference, which needs format 2.
 */
import t, { type Test } from 'tap';
import { LAST_RELEASE, releaseFolder, whyUnavailable } from '../../upgrade/release';
import { MemberProcesses } from './member-processes';

const FOUNDERS = ['a', 'b', 'c'];
const OFTEN = { snapshotEveryEntries: 50, retainedLogBytes: 0, counters: 3 };
const WRITES_PER_STEP = 60;
const skip = whyUnavailable(LAST_RELEASE);

t.setTimeout(600_000);

/** Writes through all of `ids`, and counts what must be in the state and what may be. */
class Load {
  acknowledged = 0;
  unknown = 0;
  readonly #cluster: MemberProcesses;

  constructor(cluster: MemberProcesses) {
    this.#cluster = cluster;
  }

  /** Writes while `step` runs, and then until each member has acknowledged more writes. */
  async during(ids: readonly string[], step: () => Promise<unknown>): Promise<void> {
    let isStepping = true;
    const write = async (id: string): Promise<void> => {
      for (let left = WRITES_PER_STEP; left > 0;) {
        if ((await this.#writeAt(id)) && !isStepping) left -= 1;
      }
    };
    await Promise.all([step().finally(() => (isStepping = false)), ...ids.map(write)]);
  }

  async #writeAt(id: string): Promise<boolean> {
    try {
      await this.#cluster.call(id, 'propose', { count: 1, add: 1 });
      this.acknowledged += 1;
      return true;
    } catch (error) {
      // It was forwarded to a leader that was killed.
      if (!String(error).includes('RAFT_OUTCOME_UNKNOWN')) throw error;
      this.unknown += 1;
      return false;
    }
  }
}

async function declare(t: Test): Promise<MemberProcesses> {
  const cluster = new MemberProcesses();
  t.teardown(() => cluster.destroy());
  await cluster.declare(...FOUNDERS);
  return cluster;
}

t.test(`members are upgraded from ${LAST_RELEASE} under load`, { skip }, async (t) => {
  const old = releaseFolder(LAST_RELEASE);
  const cluster = await declare(t);
  const load = new Load(cluster);
  const ids = [...FOUNDERS];
  const check = async (step: string): Promise<void> => {
    const size = await cluster.call('a', 'size');
    const { acknowledged, unknown } = load;
    t.ok(size >= acknowledged && size <= acknowledged + unknown, `${step}: ${size} writes`);
    for (const id of ids) {
      await t.rejects(cluster.call(id, 'propose', { fail: true }), /RAFT_APPLY_FAILED/);
      t.equal(await cluster.call(id, 'counters'), [size, size, size].join(), `${step}: ${id}`);
    }
  };
  const upgrade = async (id: string): Promise<void> => {
    const others = ids.filter((each) => each !== id);
    await load.during(others, () => cluster.start(id, { ...OFTEN, bootstrap: false }));
    await check(`${id} is upgraded`);
  };
  const add = async (id: string, leader: string, from?: string): Promise<void> => {
    await cluster.call(leader, 'transferLeadership', leader);
    await cluster.declare(id);
    await cluster.start(id, { ...OFTEN, join: true }, from);
    await load.during(ids, () => cluster.call(leader, 'addMember', id, cluster.addresses[id]!));
    ids.push(id);
    await check(`${id} has joined`);
  };

  for (const id of ids) await cluster.start(id, OFTEN, old);
  await load.during(ids, () => cluster.call('a', 'transferLeadership', 'a'));
  await upgrade('a');
  await add('d', 'a', old);
  await add('e', 'b');
  for (const id of ['b', 'c', 'd']) await upgrade(id);
  for (const id of ids) t.notMatch(await cluster.call(id, 'log'), /disagree|failed to take/);
});
