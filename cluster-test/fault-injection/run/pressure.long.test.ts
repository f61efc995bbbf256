/**
 * Mixes preemption, overload, a lack of descriptors, full disks, power cuts and clean stops on real
 * processes: for one minute, or ten in `test:long`.
 */
import { join } from 'node:path';
import t from 'tap';
import { packageRoot } from '../../../base/node/package-info';
import { isLongRun } from '../../../base/test-support/run-size';
import { run } from '../../launch/kubectl';
import { KEELSON } from '../../launch/process-cluster';

const FAULTS = ['preempt', 'overload', 'many-connections', 'no-space', 'power-cut', 'stop-all'];
const MINUTES = isLongRun ? 10 : 1;
/** In its first 35 s, overload, preemption and full disks overlap, and then the power fails. */
const SHORT_SEED = '411';
const DEADLINE_MS = (MINUTES + 8) * 60_000;

t.setTimeout(DEADLINE_MS + 10_000);

const options = { skip: process.platform !== 'linux' && 'it needs Linux', timeout: DEADLINE_MS };

t.test('nothing is lost, and no process exits, under mixed pressure', options, async (t) => {
  const args = [
    KEELSON,
    'cluster-test',
    '--minutes',
    `${MINUTES}`,
    '--scenario',
    FAULTS.join(),
    '--directory',
    join(packageRoot(), 'cluster-test', 'failures'),
    ...(isLongRun ? [] : ['--seed', SHORT_SEED]),
  ];
  const { exitCode, stdout, stderr } = await run(process.execPath, args, { ms: DEADLINE_MS });
  t.equal(exitCode, 0, `${stdout}${stderr}`);
  for (const fault of FAULTS) t.match(stdout, `  ${fault} healed`);
  t.match(stdout, /[1-9]\d* WALs after clean stops/);
});
