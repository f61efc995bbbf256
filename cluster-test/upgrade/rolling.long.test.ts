/**
 * Goal: a three-member cluster of each release is upgraded one member at a time, under writes.
 * Method: after each replacement the new member leads, and in a long run every member in turn.
 * Current clients record a history, and the release's API server stays up as an old client.
 * With `--hold-format`, the upgrade of all members is then undone.
 *
 * `KEELSON_UPGRADE_MIB=420` adds a cluster with TLS and that much data, which goes from the last
 * release up, back and up again. `--grep TLS` runs only that.
 */
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { SeededRandom } from '../../base/ports/random';
import { isLongRun, LONG_RUN_ONLY } from '../../base/test-support/run-size';
import type { SupervisedChild } from '../../runtime/cluster/supervisor/supervised-child';
import { judgeRevisionOrder } from '../fault-injection/check';
import { KvLoad } from '../end-to-end/commands/kv-load';
import { eventually, isAlive, KEELSON, ProcessCluster } from '../launch/process-cluster';
import { outputOf, startUpgraded } from './command';
import { upAndBack } from './large-store/up-and-back';
import {
  ALL_RELEASES,
  LAST_RELEASE,
  releasedCommand,
  whyUnavailable,
  type Release,
} from './release';

/** The format that a cluster of each release reaches. */
const FORMATS: Readonly<Record<Release, number>> = {
  '0.1.0': 1,
  '0.2.0': 1,
  '0.3.0': 2,
  '0.4.0': 2,
  '0.5.0': 2,
  '0.6.0': 2,
  '0.7.0': 2,
  '0.8.0': 2,
  '0.9.0': 2,
};

// CI upgrades the last two releases, since the last alone may have the current code and formats.
for (const release of isLongRun ? ALL_RELEASES : ALL_RELEASES.slice(-2)) {
  const skip = whyUnavailable(release);
  t.test(`members of ${release} are upgraded one at a time under writes`, { skip }, (t) =>
    upgradeUnderWrites(t, release),
  );
  t.test(`a held upgrade from ${release} is undone with nothing lost (S60)`, { skip }, (t) =>
    undoUpgrade(t, release),
  );
}

const largeMib = process.env['KEELSON_UPGRADE_MIB'];

t.test(
  `a large store with TLS goes up from ${LAST_RELEASE}, back and up again`,
  { skip: largeMib === undefined ? 'set KEELSON_UPGRADE_MIB' : whyUnavailable(LAST_RELEASE) },
  (t) => upAndBack(t, LAST_RELEASE, Number(largeMib)),
);

async function upgradeUnderWrites(t: Test, release: Release): Promise<void> {
  const old = releasedCommand(release);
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
  const backup = join(t.testdir(), 'backup');
  await outputOf(old, 'snapshot', 'save', backup, inDataDir);
  await cluster.stop();
  await stopUpgraded();
  for (const { lastEnd } of upgraded) t.equal(lastEnd?.how, 'exit code 0');
  await t.resolves(outputOf(KEELSON, 'verify', dataDir));
  const byOld = outputOf(old, 'verify', dataDir);
  if (FORMATS[release] === 1) await t.rejects(byOld, 'sessions are on, so the layout is new');
  else await t.resolves(byOld, 'only a deletion in a full store needs format 3');
  const restored = `--data-dir=${join(t.testdirName, 'restored')}`;
  await t.resolves(outputOf(old, 'snapshot', 'restore', backup, restored), 'the way back');
}

async function undoUpgrade(t: Test, release: Release): Promise<void> {
  const old = releasedCommand(release);
  const cluster = await ProcessCluster.start(['--no-restart'], { command: old });
  t.teardown(() => cluster.destroy());
  const { dataDir } = cluster;
  const replaced = new Map<string, SupervisedChild>();
  const stopReplaced = () => Promise.all([...replaced.values()].map((member) => member.stop()));
  t.teardown(stopReplaced);
  const load = new KvLoad({ dataDir, writers: 4, readers: 2, random: new SeededRandom('undo') });
  t.teardown(() => load.close());
  const members = cluster.replicas();
  const replaceAll = async (by: Parameters<typeof startUpgraded>[2]) => {
    for (const { name, pid } of members) {
      const running = replaced.get(name);
      if (running === undefined) process.kill(pid, 'SIGTERM');
      await (running?.stop() ?? eventually(`${name} has stopped`, () => !isAlive(pid)));
      replaced.set(name, await startUpgraded(dataDir, name, by));
      const before = load.acknowledged;
      await eventually('writes are acknowledged', () => load.acknowledged > before + 200);
    }
  };
  const expectHeld = async (running: ProcessCluster) => {
    const formats = (await running.wholeStatus()).map(({ format }) => [
      format?.version,
      format?.isHeld,
    ]);
    t.strictSame(formats, Array(3).fill([FORMATS[release], true]));
  };

  await replaceAll({ holdFormat: true });
  await cluster.kubectl().ok(['create', 'configmap', 'held-members']);
  await expectHeld(cluster);
  await replaceAll({ command: old });
  const history = await load.stop();
  t.strictSame(load.problems, [], 'clients saw only retriable errors');
  t.strictSame(judgeRevisionOrder(history).slice(0, 20), [], 'the history is linearizable');
  await cluster.stop();
  await stopReplaced();

  const upgraded = await ProcessCluster.start(['--hold-format'], { dataDir });
  t.teardown(() => upgraded.destroy());
  await upgraded.kubectl().ok(['create', 'configmap', 'held-up']);
  await expectHeld(upgraded);
  await upgraded.stop();
  await t.resolves(outputOf(old, 'verify', dataDir));
  await cluster.up();
  t.match(await cluster.kubectl().ok(['get', 'configmaps', '-oname']), /held-members\n.*held-up/);
  const rebuilt = (await cluster.wholeStatus()).map((row) => row.rebuilt);
  t.strictSame(rebuilt, [null, null, null], 'no member had its state rebuilt');
}

const skip = isLongRun ? whyUnavailable('0.1.0') : LONG_RUN_ONLY;

t.test(
  'old followers keep an idle new leader, and replace a stopped one (R15)',
  { skip },
  async (t) => {
    const old = releasedCommand('0.1.0');
    const cluster = await ProcessCluster.start(['--no-restart'], { command: old });
    t.teardown(() => cluster.destroy());
    const inDataDir = `--data-dir=${cluster.dataDir}`;
    const { name, pid } = cluster.replicas()[0]!;
    process.kill(pid, 'SIGTERM');
    await eventually(`the old ${name} has stopped`, () => !isAlive(pid));
    const upgraded = await startUpgraded(cluster.dataDir, name);
    t.teardown(() => upgraded.stop());
    const status = async () => (await cluster.status()).find((row) => row.name === name)!;
    await eventually(`${name} leads`, async () => {
      await Promise.allSettled([outputOf(old, 'transfer-leadership', `--to=${name}`, inDataDir)]);
      return (await status()).role === 'leader';
    });
    const { term, revision } = await status();
    // The old API server renews its Lease every 1.5 s, and the log is idle in between.
    await eventually('eight renewals', async () => (await status()).revision >= revision + 8);
    t.match(await status(), { role: 'leader', term });
    await upgraded.stop();
    await t.resolves(cluster.kubectl().ok(['create', 'configmap', 'after']));
  },
);
