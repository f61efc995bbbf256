/** Goal: `keelson up` starts no majority of old copies (R71). Method: logs without states. */
import { rmSync } from 'node:fs';
import t, { type Test } from 'tap';
import { RealClock, RealDisk, systemRandom } from '../base/node';
import { nullLogger } from '../base/ports/logger';
import { openWal, type Save } from '../raft';
import { writeLostEnd } from '../raft/wal/lost-end';
import { dataPaths } from '../setup/data-dir/data-directory';
import { rejectOldMajority } from './old-replicas';
import type { ClusterOptions } from '../setup/settings/cluster-options';
import { checkBeforeStart, ensureClusterFile } from './preparation';

/** The terms of a log's entries, its commit index, and its current term if that is later. */
type Log = readonly [terms: string, commitIndex: number, term?: number];

const OLD = /replica-1, replica-2 are older copies than \S+replica-3.* restore \S+replica-3 /;
let count = 0;

async function withLogs(root: string, ...logs: readonly Log[]) {
  const paths = dataPaths(`${root}/${count++}`);
  await new RealDisk(paths.root).makeDirectory('');
  const cluster = await ensureClusterFile({} as ClusterOptions, paths);
  for (const [at, [terms, commitIndex, term = Number(terms.at(-1))]] of logs.entries()) {
    const { name, memberId } = cluster.members[at]!;
    const disk = new RealDisk(paths.member(name));
    const ports = { disk, clock: new RealClock(), logger: nullLogger, ...systemRandom() };
    const identity = { clusterId: cluster.clusterId, memberId };
    const wal = await openWal({ ...ports, ...identity, directory: 'wal', segmentBytes: 65_536 });
    const entries = Array.from(terms, (each, i) => {
      return { index: i + 1, term: Number(each), kind: 'normal', data: new Uint8Array() };
    });
    const hardState = { term, commitIndex, vote: undefined };
    await new Promise((onDurable) => {
      wal.save({ hardState, entries, mustSync: true, onDurable } as unknown as Save);
    });
    await wal.close();
    await disk.close();
  }
  const options = { apiservers: 0 } as ClusterOptions;
  const waiting = { clock: new RealClock(), say: () => undefined };
  return { paths, cluster, check: () => checkBeforeStart(options, paths, waiting) };
}

function checker(t: Test) {
  const root = t.testdir();
  return async (...logs: readonly Log[]) => (await withLogs(root, ...logs)).check();
}

t.test('a majority that lacks a commit or a term is refused', async (t) => {
  const check = checker(t);
  await t.rejects(check(['11', 2], ['11', 2], ['111', 3]), OLD);
  await t.rejects(check(['11', 2], ['11', 2], ['112', 2]), OLD);
});

t.test('logs that a crash can leave are accepted', async (t) => {
  const check = checker(t);
  await t.resolves(check(['1', 1], ['112', 2], ['112', 3]), 'a lagging minority');
  await t.resolves(check(['11', 2], ['11', 2], ['111', 2]), 'an uncommitted entry');
  await t.resolves(check(['11', 2], ['11', 2, 2], ['112', 2]), 'a vote without its entry');
  await t.resolves(check(['11', 2], ['11', 2], ['11', 2, 5]), 'a lost election');
});

t.test('learners may lag', async (t) => {
  const { paths, cluster } = await withLogs(t.testdir(), ['1', 1], ['1', 1], ['111', 3]);
  const voters = [cluster.members[2]!.memberId];
  await t.resolves(rejectOldMajority(cluster, paths, () => Promise.resolve(voters)));
});

t.test('a log with a hole, or a missing one, counts for neither side', async (t) => {
  const { paths, check } = await withLogs(t.testdir(), ['1', 1], ['1', 1], ['111', 3]);
  const disk = new RealDisk(paths.member('replica-1'));
  await writeLostEnd(disk, 'wal', { index: 3, term: 1, copy: 1 } as never);
  await t.resolves(check());
  await disk.remove('wal/lost-end');
  await disk.close();
  await t.rejects(check(), OLD);
  rmSync(paths.member('replica-3'), { recursive: true });
  await t.resolves(check());
});
