/**
 * Goal: a three-member cluster of the last release is upgraded one member at a time, under writes.
 * Method: after each replacement the new member leads, and in a long run every member in turn.
 * Current clients record a history, and the release's API server stays up as an old client.
 * Then the last release runs the same directory again.
 *
 * `KEELSON_UPGRADE_MIB=420` adds a cluster with TLS and that much data, which goes from the last
 * release up. `--grep TLS` runs only that.
 */
import t, { type Test } from 'tap';
import { SeededRandom } from '../../base/ports/random';
import { isLongRun } from '../../base/test-support/run-size';
import type { SupervisedChild } from '../../supervisor/children/supervised-child';
import { judgeRevisionOrder } from '../fault-injection/check';
import { KvLoad } from '../end-to-end/commands/kv-load';
import { eventually, isAlive, KEELSON, ProcessCluster } from '../launch/process-cluster';
import { outputOf, startUpgraded } from './command';
import { upgradeLargeStore } from './large-store/upgrade';
import { LAST_RELEASE, releasedCommand, whyUnavailable } from './release';

const skip = whyUnavailable(LAST_RELEASE);

t.test(
  `members of ${LAST_RELEASE} are upgraded one at a time under writes`,
  { skip },
  upgradeUnderWrites,
);

const largeMib = process.env['KEELSON_UPGRADE_MIB'];

t.test(
  `a large store with TLS goes up from ${LAST_RELEASE}`,
  { skip: largeMib === undefined ? 'set KEELSON_UPGRADE_MIB' : skip },
  (t) => upgradeLargeStore(t, Number(largeMib)),
);

async function upgradeUnderWrites(t: Test): Promise<void> {
  const old = releasedCommand(LAST_RELEASE);
  const cluster = await ProcessCluster.start(['--no-restart'], { command: old });
  t.teardown(() => cluster.destroy());
  const { dataDir } = cluster;
  const inDataDir = `--data-dir=${dataDir}`;
  const members = cluster.replicas();
  const kubectl = cluster.kubectl();
  const upgraded: SupervisedChild[] = [];
  const stopUpgraded = () => Promise.all(upgraded.map((member) => member.stop()));
  t.teardown(stopUpgraded);
  const load = new KvLoad({ dataDir, writers: 4, readers: 2, random: new SeededRandom('rolling') });
  t.teardown(() => load.close());

  const moreWrites = () => {
    const before = load.acknowledged;
    return eventually('writes are acknowledged', () => load.acknowledged > before + 200);
  };
  const makeLeader = (name: string) =>
    eventually(`${name} leads`, async () => {
      // A transfer to a member that is still catching up is rejected.
      const transfer = ['transfer-leadership', `--to=${name}`, inDataDir];
      await Promise.allSettled([outputOf(old, ...transfer)]);
      return (await cluster.status()).some((row) => row.name === name && row.role === 'leader');
    });

  for (const { name, pid } of members) {
    process.kill(pid, 'SIGTERM');
    await eventually(`the old ${name} has stopped`, () => !isAlive(pid));
    await moreWrites();
    upgraded.push(await startUpgraded(dataDir, name));
    for (const leader of isLongRun ? members : [{ name }]) {
      await makeLeader(leader.name);
      await moreWrites();
      await kubectl.ok(['create', 'configmap', `after-${name}-led-by-${leader.name}`]);
    }
  }

  const history = await load.stop();
  t.strictSame(load.problems, [], 'clients saw only retriable errors');
  t.strictSame(judgeRevisionOrder(history).slice(0, 20), [], 'the history is linearizable');
  const names = await kubectl.ok(['get', 'configmaps', '-oname']);
  t.equal(
    names.match(/after-/g)?.length,
    isLongRun ? 9 : 3,
    'the old API server sees all that it wrote',
  );
  t.strictSame(
    (await cluster.wholeStatus()).map((row) => row.rebuilt),
    [null, null, null],
    'no member diverged and had its state rebuilt',
  );
  await cluster.stop();
  await stopUpgraded();
  for (const { lastEnd } of upgraded) t.equal(lastEnd?.how, 'exit code 0');
  await t.resolves(outputOf(KEELSON, 'verify', dataDir));

  const back = await ProcessCluster.start([], { command: old, dataDir });
  t.teardown(() => back.destroy());
  t.equal(await back.kubectl().ok(['get', 'configmaps', '-oname']), names, 'the way back (S60)');
}
