/** Bugs in the backups that `etcdctl snapshot save` receives, and in undelete. */
import { test, type Mutant } from './mutant';

const CALL = 'store/etcd/services/snapshot-call.ts';
const FILE_TEST = test('runtime/etcd/snapshot/etcd-file');

/** Each loses history or a write, or gives a backup that must be refused. */
export const BACKUP_MUTANTS: readonly Mutant[] = [
  {
    name: 'a backup lacks the changes at the compact revision',
    rule: 'S30',
    patches: [
      {
        file: 'store/state/snapshot/state-export.ts',
        old: 'compactDone: pinnedRevision,',
        new: 'compactDone: pinnedRevision + 1,',
      },
    ],
    killers: [FILE_TEST],
  },
  {
    name: 'a member without a quorum sends a backup',
    rule: 'S90',
    patches: [{ file: CALL, old: 'store.confirmRoot()', new: 'store.requireRoot()' }],
    killers: [test('store/etcd/services/snapshot-call')],
  },
  {
    name: 'a save replaces the backup of another founding',
    rule: 'S91',
    patches: [
      {
        file: 'runtime/cluster/backups/own-backups.ts',
        old: `) === 'same'`,
        new: `) !== 'unknown'`,
      },
    ],
    killers: [test('runtime/admin/snapshot-target')],
  },
  {
    name: 'a restart without --backup-keep returns to the default',
    rule: 'S92',
    patches: [
      { file: 'runtime/cluster/backups/options.ts', old: ' ?? earlier.backupKeep', new: '' },
    ],
    killers: [test('runtime/cluster/backups/backup-plan')],
  },
  {
    name: 'undelete overwrites a concurrent write to the first key of a batch',
    rule: 'undelete loses every race',
    patches: [
      {
        file: 'runtime/undelete/apply.ts',
        old: 'compare: batch.map(',
        new: 'compare: batch.slice(1).map(',
      },
    ],
    killers: [test('cli/commands/undelete/undelete')],
  },
];
