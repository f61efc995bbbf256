/** The libraries in a program that has used up its descriptors, or most of them. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import t from 'tap';
import { builtPath } from '../../../base/node/package-info';

const PROGRAM = builtPath('cluster-test/end-to-end/limits/worker.ts');

for (const [scene, claim, printed] of [
  ['openStore', 'waits for a descriptor', 'written'],
  ['walThread', 'is not needed for a write', 'written'],
  ['startRaftNode', 'waits for a descriptor', 'written'],
  ['startKeelson', 'serves its clients with the last descriptors', '200'],
  ['scan', 'skips no table of an earlier run', 'abcd'],
  ['uncachedScan', 'fails if it cannot open a table', 'STORE_OVERLOADED abcd'],
] as const) {
  t.test(`${scene} ${claim}`, async (t) => {
    const command = [process.execPath, PROGRAM, scene, t.testdir()];
    const script = ['-c', 'ulimit -n 512 && exec "$@"', 'sh'];
    t.equal((await promisify(execFile)('sh', [...script, ...command])).stdout, printed);
  });
}
