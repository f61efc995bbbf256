/**
 * The cluster test as its users run it, with a new seed each time: 30 s, or 3 min in `test:long`.
 * What it prints is the failure's message; the report and all data are kept where that says.
 */
import { join } from 'node:path';
import t from 'tap';
import { packageRoot } from '../../base/node/package-info';
import { isLongRun } from '../../base/testing/run-size';
import { run } from '../process/kubectl';
import { watchDemo } from '../process/demo';
import { KEELSON } from '../process/process-cluster';

const MINUTES = isLongRun ? 3 : 0.5;
/** Also for the last fault, and for members that are built anew. */
const DEADLINE_MS = (MINUTES + 5) * 60_000;

t.setTimeout(DEADLINE_MS + 10_000);

t.test('the demo goes on when its leader is killed, and ends when it is told to', async (t) => {
  const { shown, exitCode } = await watchDemo(KEELSON);
  t.match(shown, 'Not a terminal');
  t.match(shown, /replica-1 (leader|follower), .* writes\/s, \d+ total, longest gap/);
  t.equal(exitCode, 0);
});

t.test('clients of a cluster that is hurt in every way see all promises kept', async (t) => {
  const directory = join(packageRoot(), 'cluster-test', 'failures');
  const args = [KEELSON, 'cluster-test', '--minutes', `${MINUTES}`, '--directory', directory];
  const result = await run(process.execPath, args, { ms: DEADLINE_MS });
  t.equal(result.exitCode, 0, `${result.stdout}${result.stderr}`);
  t.match(result.stdout, 'No violations found');
});
