/** Runs the workload of leases and locks on real processes: for 30 s, or ten minutes in `test:long`. */
import { join } from 'node:path';
import t from 'tap';
import { packageRoot } from '../../../base/node/package-info';
import { isLongRun } from '../../../base/test-support/run-size';
import { run } from '../../launch/kubectl';
import { KEELSON } from '../../launch/process-cluster';

const MINUTES = isLongRun ? 10 : 0.5;
const DEADLINE_MS = (MINUTES + 5) * 60_000;

t.setTimeout(DEADLINE_MS + 10_000);

t.test('leases and locks keep their promises in real time', { timeout: DEADLINE_MS }, async (t) => {
  const args = [
    KEELSON,
    'cluster-test',
    '--workload=leases',
    '--apiservers=1',
    `--minutes=${MINUTES}`,
    `--load=${isLongRun ? 100 : 25}`,
    '--scenario=slow-disk,transfer,kill-leader',
    `--directory=${join(packageRoot(), 'cluster-test', 'failures')}`,
  ];
  const { exitCode, stdout, stderr } = await run(process.execPath, args, { ms: DEADLINE_MS });
  t.equal(exitCode, 0, `${stdout}${stderr}`);
  t.match(stdout, /[1-9]\d* lease requests/);
  t.match(stdout, /[1-9]\d* critical sections/);
});
