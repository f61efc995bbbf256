/**
 * Goal: the procedure in docs/store/members.md works with real processes under load. A
 * permanently lost member is replaced, then the leader is removed, and clients see only delays.
 * Method: clients write, read and watch throughout, and their history is checked afterwards.
 */
import { existsSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { SeededRandom } from '../../../base/ports/random';
import type { MemberRow } from '../../../admin/member-rows';
import { judgeRevisionOrder } from '../../fault-injection/check';
import { KvLoad } from './kv-load';
import { eventually, isAlive, keelson, ProcessCluster } from '../../launch/process-cluster';

t.setTimeout(600_000);

t.test('a member is replaced, and the leader removed, under load (R54, R56, R66)', async (t) => {
  const cluster = await ProcessCluster.start();
  t.teardown(() => cluster.destroy());
  const { dataDir } = cluster;
  const member = (...args: string[]) => keelson(['member', ...args, '--data-dir', dataDir]);
  const list = async (): Promise<readonly MemberRow[]> =>
    JSON.parse((await member('list', '-o', 'json')).stdout) as readonly MemberRow[];
  const load = new KvLoad({ dataDir, writers: 2, readers: 1, random: new SeededRandom('members') });
  t.teardown(() => load.close());
  await eventually('writes are acknowledged', () => load.acknowledged > 20 || undefined);

  const leader = await cluster.leader();
  const lost = cluster.replicas().find(({ name }) => name !== leader.name)!;
  process.kill(lost.pid, 'SIGKILL');
  rmSync(join(dataDir, lost.name), { recursive: true, force: true });
  // A wiped directory must not rejoin under its old id, since it may have voted (R66).
  await eventually('it is refused', () => cluster.output.includes('is missing') || undefined);

  const removed = await member('remove', lost.name);
  t.match(removed.stdout, new RegExp(`Removed ${lost.name}: 2 voters left`), removed.stderr);
  const added = await member('add', 'replica-4');
  t.match(added.stdout, /Added replica-4 as a learner/, added.stderr);
  const promoted = await member('promote', 'replica-4', '--wait');
  t.match(promoted.stdout, /Promoted replica-4 to voter \(3 in total\)/, promoted.stderr);
  t.same(
    (await list()).filter(({ role }) => role === 'voter').map(({ name }) => name),
    ['replica-1', 'replica-2', 'replica-3', 'replica-4'].filter((name) => name !== lost.name),
  );

  const unknown = await member('promote', 'replica-9');
  t.match(unknown.stderr, /Member replica-9 not found\. Members:/);
  const twice = await member('add', 'replica-4');
  t.match(twice.stderr, /Cannot add replica-4: a member with that name already exists/);

  const before = load.acknowledged;
  const old = await cluster.leader();
  const gone = await member('remove', old.name);
  t.match(gone.stdout, new RegExp(`Removed ${old.name}: 2 voters left`), gone.stderr);
  await eventually('its process has ended', () => !isAlive(old.pid) || undefined);
  const kept = await eventually('what it has left is kept', () =>
    readdirSync(dataDir).find((name) => name.startsWith(`removed-${old.name}-`)),
  );
  t.ok(existsSync(join(dataDir, kept, 'wal')), 'its log too');
  t.notOk(
    cluster.replicas().some(({ name }) => name === old.name),
    'and it is not restarted',
  );
  await eventually('writes go on', () => load.acknowledged > before + 20 || undefined);
  const kubectl = await cluster.kubectl().run(['get', 'namespaces', '-o', 'name']);
  t.match(kubectl.stdout, /namespace\/default/, 'the API server has followed');

  const history = await load.stop();
  t.same(judgeRevisionOrder(history), []);
  t.same(load.problems, []);
  const unknowns = load.writes.filter(({ outcome }) => outcome.kind === 'unknown').length;
  t.comment(`${load.acknowledged} writes acknowledged, ${unknowns} unknown`);
});
