/**
 * Goal: a delete that 0.3.0 has committed, but cannot apply within its memory, applies after an
 * upgrade, and leaves a state that 0.3.0 accepts (S9).
 * Method: the released replica is killed as a memory limit would kill it.
 */
import { randomBytes } from 'node:crypto';
import t from 'tap';
import { connectStore } from '../../runtime/store-entry';
import { run } from '../launch/kubectl';
import { eventually, ProcessCluster } from '../launch/process-cluster';
import { ResidentMemory } from '../end-to-end/commands/resident-memory';
import { releasedCommand, whyUnavailable } from './release';

const CAP_MIB = 512;
const KEYS = 300;
const skip = process.platform === 'linux' ? whyUnavailable('0.3.0') : 'needs /proc';

t.setTimeout(20 * 60_000);

t.test('a delete that crash-loops 0.3.0 applies after the upgrade', { skip }, async (t) => {
  const command = releasedCommand('0.3.0');
  const old = await ProcessCluster.start(['--replicas', '1', '--no-restart'], { command });
  t.teardown(() => old.destroy());
  const { dataDir } = old;
  const writer = connectStore({ dataDir });
  for (let i = 0; i < KEYS; i++) await writer.put(`/big/${i}`, randomBytes(1_000_000));
  const { pid } = old.replicas()[0]!;
  const oldMemory = new ResidentMemory(() => [pid]);
  const deletion = writer.delete({ prefix: '/big/' }).catch(() => 'unknown');
  await eventually('the replica exceeds its limit', () => oldMemory.take().anonymous > CAP_MIB);
  process.kill(pid, 'SIGKILL');
  oldMemory.stop();
  writer.close();
  t.equal(await deletion, 'unknown');
  await old.stop();

  const upgraded = await ProcessCluster.start(['--hold-format'], { dataDir });
  const memory = new ResidentMemory(() => upgraded.replicas().map((each) => each.pid));
  const reader = connectStore({ dataDir });
  t.equal((await reader.count({ prefix: '/big/' })).count, 0);
  await eventually('the sweep ends', async () => (await reader.status()).format?.version === 2);
  reader.close();
  memory.stop();
  const { anonymous } = memory.take();
  t.ok(anonymous < CAP_MIB, `${anonymous} MiB`);
  await upgraded.stop();

  const verified = await run(process.execPath, [command, 'verify', dataDir], { ms: 300_000 });
  t.equal(verified.exitCode, 0, verified.stdout + verified.stderr);
});
