/**
 * Runs `keelson cluster-test` as users do, with a new seed each time: 30 s, or 3 min in
 * `test:long`. On failure its output is the message, and says where the report and data are kept.
 */
import { join } from 'node:path';
import t from 'tap';
import { packageRoot } from '../../../base/node/package-info';
import { isLongRun } from '../../../base/test-support/run-size';
import { run } from '../../launch/kubectl';
import { watchDemo } from '../../end-to-end/commands/demo';
import { KEELSON } from '../../launch/process-cluster';

const MINUTES = isLongRun ? 3 : 0.5;
/** Allows extra time for the last fault, and for members that are being rebuilt. */
const DEADLINE_MS = (MINUTES + 5) * 60_000;

t.setTimeout(DEADLINE_MS + 10_000);

t.test('the demo survives the loss of its leader, and exits on request', async (t) => {
  const { shown, exitCode } = await watchDemo(KEELSON);
  t.match(shown, 'Not a terminal');
  t.match(shown, /replica-1 (leader|follower), .* writes\/s, \d+ total, longest gap/);
  t.equal(exitCode, 0);
});

t.test('all guarantees hold for clients under every kind of fault', async (t) => {
  const directory = join(packageRoot(), 'cluster-test', 'failures');
  const args = [KEELSON, 'cluster-test', '--minutes', `${MINUTES}`, '--directory', directory];
  const result = await run(process.execPath, args, { ms: DEADLINE_MS });
  t.equal(result.exitCode, 0, `${result.stdout}${result.stderr}`);
  t.match(result.stdout, 'No violations found');
});
