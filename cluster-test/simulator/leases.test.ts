/** Runs fixed seeds of leases and locks. It stops at the first failure, to serve as a mutant's killer. */
import { join } from 'node:path';
import t from 'tap';
import { isLongRun } from '../../base/test-support/run-size';
import { run } from '../launch/kubectl';

/** Six of the seeds `leases.10` to `leases.17` have one member, which takes a third of the time. */
const SEEDS = isLongRun ? 100 : 8;
const DEADLINE_MS = isLongRun ? 1_500_000 : 280_000;

t.setTimeout(DEADLINE_MS + 10_000);

t.test(
  'leases and locks keep their promises in simulated time',
  { timeout: DEADLINE_MS },
  async (t) => {
    const flags = ['--seed=leases.1', `--seeds=${SEEDS}`, '--jobs=1', '--bail'];
    const args = [join(__dirname, 'main.js'), ...flags];
    const { exitCode, stdout, stderr } = await run(process.execPath, args, { ms: DEADLINE_MS });
    t.equal(exitCode, 0, /^ {2}(.*?) \(/m.exec(stdout)?.[1] ?? 'no violation', { stdout, stderr });
    t.match(stdout, `${SEEDS} seeds, 0 failed`);
  },
);
