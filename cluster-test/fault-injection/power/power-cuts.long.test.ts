/**
 * Power cuts on real processes, with a new seed each time: a campaign of 40 cuts, or 300 in
 * `test:long`, and the cluster of `npm start` with kubectl.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { systemRandom } from '../../../base/node';
import { packageRoot } from '../../../base/node/package-info';
import { isLongRun } from '../../../base/test-support/run-size';
import { Guard } from '../../../testing/faults/guard';
import { TOTAL_LOSS } from '../../../testing/faults/disk/file-model';
import { compileLibrary } from '../../../testing/faults/disk/preload-library';
import { Kubectl, run } from '../../launch/kubectl';
import { eventually, KEELSON } from '../../launch/process-cluster';
import { Machine } from './machine';

const DEADLINE_MS = 18 * 60_000;
t.setTimeout(DEADLINE_MS + 60_000);

const directory = mkdtempSync(join(tmpdir(), 'keelson-power-'));
t.teardown(() => rmSync(directory, { recursive: true, force: true }));
const library = join(directory, 'disk.so');
const options = { skip: compileLibrary(library) ?? false, timeout: DEADLINE_MS };

t.test(
  'keelson up serves kubectl after power cuts, also in its first start',
  options,
  async (t) => {
    const guard = new Guard();
    const machine = new Machine(join(directory, 'up'), { library, guard });
    t.teardown(() => machine.kill().then(() => guard.release()));
    const { disk, root } = machine;
    const { random } = systemRandom();
    const dataDir = join(root, '.keelson');
    const kubectl = new Kubectl(join(dataDir, 'kubeconfig'));
    const start = async (): Promise<void> => {
      machine.start([KEELSON, 'up', '--data-dir', dataDir, '--port', '0', '--no-restart']);
      await eventually('keelson up is ready or trapped', () => {
        if (disk.control.isSprung) return true;
        if (machine.exit !== undefined) throw new Error(readFileSync(`${root}.log`, 'utf8'));
        return machine.output.includes('export KUBECONFIG=');
      });
    };
    const cut = async (severity?: typeof TOTAL_LOSS): Promise<void> => {
      await machine.kill();
      t.notMatch(machine.messages(dataDir), /corrupt|rebuil/);
      machine.log(`--- power cut, which lost:\n${disk.cut(random, severity).join('\n')}\n`);
    };

    for (const from of ['create*/pki*', '*/state/*']) {
      disk.control.arm({ from, after: random.below(40) });
      await start();
      t.ok(disk.control.isSprung, `the first start is cut after ${from}`);
      await cut();
    }
    await start();
    for (const [name, severity] of [['total', TOTAL_LOSS], ['random']] as const) {
      await kubectl.ok(['create', 'configmap', name, `--from-literal=cut=${name}`]);
      await cut(severity);
      await start();
    }
    const values = 'jsonpath={.items[*].data.cut}';
    t.equal(
      await kubectl.ok(['get', 'configmap', 'total', 'random', '-o', values]),
      'total random',
    );
  },
);

t.test('every kind of member recovers from power cuts by itself', options, async (t) => {
  const failures = join(packageRoot(), 'cluster-test', 'failures');
  const args = ['cluster-test', `--power-cuts=${isLongRun ? 300 : 40}`, `--directory=${failures}`];
  const { exitCode, stdout, stderr } = await run(process.execPath, [KEELSON, ...args], {
    ms: DEADLINE_MS,
  });
  t.equal(exitCode, 0, `${stdout}${stderr}`);
  t.match(stdout, /of which [1-9]\d* lost unsynced data/);
});
