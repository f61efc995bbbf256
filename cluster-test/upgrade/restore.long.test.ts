/**
 * Goal: a restore of etcd's backup gives the same state in both releases.
 * Method: the last release and the current code each restore it, with and without its history.
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import t from 'tap';
import { withStoppedMember } from '../../backup/offline/open-member';
import { openCurrentLayout } from '../../store/legacy';
import { StateStore } from '../../store/state';
import { startEtcd } from '../launch/etcd-process';
import { KEELSON } from '../launch/process-cluster';
import { missingPrograms } from '../launch/programs';
import { outputOf } from './command';
import { describeState } from './conversion/states';
import { LAST_RELEASE, releasedCommand, whyUnavailable } from './release';

t.setTimeout(600_000);

/** Saves a backup with history, a lease, users, and values of several sizes. */
async function saveBackup(file: string): Promise<void> {
  const etcd = await startEtcd('etcd', ['--bcrypt-cost=4']);
  const etcdctl = (line: string, input = ''): string =>
    String(execFileSync('etcdctl', ['--endpoints', etcd.url, ...line.split(' ')], { input }));
  try {
    const [leaseId] = /[0-9a-f]{16}/.exec(etcdctl('lease grant 3600'))!;
    for (const [index, bytes] of [1, 100, 9_000, 700_000, 700_000, 20].entries()) {
      etcdctl(`put key-${index}`, 'k'.repeat(bytes));
      etcdctl(`put --lease=${leaseId} changed`, 'c'.repeat(bytes));
    }
    for (const line of [
      'del key-0 key-2',
      'compact --physical 5',
      'user add root:secret',
      'role add root',
      'user grant-role root root',
      'auth enable',
      `--user=root:secret snapshot save ${file}`,
    ]) {
      etcdctl(line);
    }
  } finally {
    await etcd.close();
  }
}

/** What members compare and serve. A state in an older layout is converted first. */
function stateOf(directory: string): Promise<object> {
  return withStoppedMember(directory, 'read', async (member) => {
    const engine = await openCurrentLayout(member.engines, member);
    const store = await StateStore.open({ engine, clusterId: member.clusterId });
    return { ...(await describeState(store)), applied: store.applied().index };
  });
}

t.test(
  `a backup of etcd gives the same state as with ${LAST_RELEASE}`,
  { skip: whyUnavailable(LAST_RELEASE) || missingPrograms('etcd', 'etcdctl') },
  async (t) => {
    const folder = t.testdir();
    const file = join(folder, 'backup');
    await saveBackup(file);
    const restore = async (command: string, name: string, bump: number) => {
      const dataDir = join(folder, `${name}-${bump}`);
      const flags = ['--name=default', `--data-dir=${dataDir}`, `--bump-revision=${bump}`];
      await outputOf(command, 'snapshot', 'restore', file, ...flags);
      return stateOf(join(dataDir, 'keelson'));
    };
    for (const bump of [0, 100]) {
      const released = await restore(releasedCommand(LAST_RELEASE), 'released', bump);
      t.strictSame(await restore(KEELSON, 'current', bump), released, `a bump of ${bump}`);
    }
  },
);
