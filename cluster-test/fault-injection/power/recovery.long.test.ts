/** Power cuts at each step of `--force-new-cluster`, and in the first start before it. */
import { join } from 'node:path';
import t from 'tap';
import { freePorts } from '../../../base/test-support/free-ports';
import { systemRandom } from '../../../base/node';
import { Guard } from '../../../testing/faults/guard';
import type { Trap } from '../../../testing/faults/disk/control-file';
import { TOTAL_LOSS } from '../../../testing/faults/disk/file-model';
import { compileLibrary } from '../../../testing/faults/disk/preload-library';
import { waitFor } from '../harness/processes';
import { Workspace } from '../../launch/workspace';
import { run } from '../../launch/kubectl';
import { KEELSON } from '../../launch/process-cluster';
import { Machine } from './machine';

t.setTimeout(900_000);

const workspace = new Workspace('recovery');
t.teardown(() => workspace.close());
const library = join(workspace.directory, 'disk.so');
const options = { skip: compileLibrary(library) ?? false, timeout: 900_000 };

t.test('a forced recovery keeps every write, wherever it is interrupted', options, async (t) => {
  const guard = new Guard();
  const machine = new Machine(join(workspace.directory, 'host'), { library, guard });
  t.teardown(() => machine.kill().then(() => guard.release()));
  const { random, seed } = systemRandom();
  t.comment(`seed ${seed}`);
  const dataDir = join(machine.root, 'data');
  const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
  const start = async (...flags: string[]) => {
    machine.start([
      KEELSON,
      'etcd',
      `--data-dir=${dataDir}`,
      ...flags,
      `--listen-client-urls=${client}`,
      `--advertise-client-urls=${client}`,
      `--listen-peer-urls=${peer}`,
      `--initial-advertise-peer-urls=${peer}`,
    ]);
    await waitFor('it serves or ends', () =>
      machine.exit !== undefined || machine.output.includes('serving clients')
        ? Promise.resolve()
        : Promise.reject(new Error(machine.output)),
    );
  };
  const interrupt = async (trap: Trap, ...flags: string[]) => {
    machine.disk.control.arm(trap);
    await start(...flags);
    const { isSprung, current } = machine.disk.control;
    t.ok(isSprung, `cut at ${current.join(' ')}`, { output: machine.output });
    await machine.kill();
    machine.disk.cut(random);
  };
  let revision = 1;
  let writes = 0;
  let clusterId: string | undefined;
  const writeAndCut = async (...flags: string[]) => {
    await start(...flags);
    t.equal(machine.exit, undefined, 'it starts', { output: machine.output });
    const body = '{"key":"aw==","prev_kv":true}';
    const response = await fetch(`${client}/v3/kv/put`, { method: 'POST', body });
    type Fields = Record<string, string>;
    const put = (await response.json()) as { header: Fields; prev_kv?: Fields };
    const { header, prev_kv: previous = { version: '0', mod_revision: '1' } } = put;
    t.has(previous, { version: `${writes++}`, mod_revision: `${revision}` }, 'no write is lost');
    const isRecovered = clusterId !== undefined && header['cluster_id'] !== clusterId;
    const skipped = Number(header['revision']) - revision - 1;
    t.ok(isRecovered ? skipped > 0 : skipped === 0, 'only a recovery raises the revision');
    revision = Number(header['revision']);
    clusterId = header['cluster_id'];
    await machine.kill();
    machine.disk.cut(random, TOTAL_LOSS);
    return header['cluster_id'];
  };
  const verify = async () => (await run(process.execPath, [KEELSON, 'verify', dataDir])).stdout;

  await interrupt({ from: 'mkdir*/state*', after: 0 });
  t.match(await verify(), 'keelson: no data');
  await writeAndCut();
  const building = { from: '*keelson.next*', after: random.below(100) };
  const renaming = Array.from({ length: 8 }, (_, after) => ({ from: 'rename*.replaced*', after }));
  for (const trap of [building, ...renaming]) {
    await interrupt(trap, '--force-new-cluster');
    await writeAndCut();
  }
  for (const trap of [building, ...renaming.slice(1, 3)]) {
    const former = await writeAndCut();
    await interrupt(trap, '--force-new-cluster');
    t.not(await writeAndCut('--force-new-cluster'), former, 'a restart with the flag finishes it');
  }
  t.match(await verify(), `keelson: ok, revision ${revision},`);
});
