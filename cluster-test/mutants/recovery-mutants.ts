/** Bugs in what a member syncs, and in how it recovers from a power cut. */
import { test, type Mutant } from './mutant';

/** Each is killed by its module's test. */
export const RECOVERY_MUTANTS: readonly Mutant[] = [
  {
    name: 'recovery leaves holes in the logs',
    rule: 'S3',
    patches: [
      {
        file: 'store/engine/level/recovery/recover-files.ts',
        old: `    await cutFile(files, name, keptBytes, logger);\n`,
        new: '',
      },
    ],
    killers: [test('store/engine/level/recovery/recover-files')],
  },
  {
    name: 'recovery keeps a log after an incomplete one',
    rule: 'S3',
    patches: [
      {
        file: 'store/engine/level/recovery/recover-files.ts',
        old: `sequence === next`,
        new: `sequence >= next`,
      },
    ],
    killers: [test('store/engine/level/recovery/recover-files')],
  },
  {
    name: 'recovery trusts an outdated CURRENT',
    rule: 'S3',
    patches: [
      {
        file: 'store/engine/level/recovery/recover-files.ts',
        old: `newerVersion(files, newer)`,
        new: `newerVersion(files, [])`,
      },
    ],
    killers: [test('store/engine/level/recovery/recover-files')],
  },
  {
    name: 'recovery drops a synced change of the manifest',
    rule: 'S7',
    patches: [
      {
        file: 'store/engine/level/recovery/recover-files.ts',
        old: `names.has(fileName(version.manifest.logNumber, 'log')) &&`,
        new: `version.manifest.logNumber > 0 &&`,
      },
    ],
    killers: [test('store/engine/level/recovery/recover-files')],
  },
  {
    name: 'an engine keeps the batches after a lost one',
    rule: 'S3',
    patches: [
      { file: 'store/engine/memory-engine.ts', old: `splice(index)`, new: `splice(index, 1)` },
    ],
    killers: [test('store/replica/recovery/state-rebuild')],
  },
  {
    name: 'the parents of a new directory are not synced',
    rule: 'S61',
    patches: [
      { file: 'base/files/durable.ts', old: `of await withParents(path))`, new: `of [path])` },
      { file: 'base/files/durable.ts', old: `of withParentsSync(path))`, new: `of [path])` },
    ],
    killers: [test('base/files/durable')],
  },
  {
    name: 'repeated crashes at startup count as corruption',
    rule: 'S7',
    patches: [
      {
        file: 'store/replica/recovery/open-state.ts',
        old: `if (isSuspect) logger.warn(`,
        new: `if (isSuspect) throw corrupt(engines.location, `,
      },
    ],
    killers: [test('store/replica/recovery/state-rebuild')],
  },
  {
    name: 'a recovery ignores the WAL',
    rule: 'S62',
    patches: [
      {
        file: 'raft/node/apply-whole-log.ts',
        old: `appliedIndex === lastIndex`,
        new: `appliedIndex <= lastIndex`,
      },
    ],
    killers: [test('runtime/etcd/member/start-member')],
  },
  {
    name: 'a forced start is not recorded',
    rule: 'S62',
    patches: [
      {
        file: 'runtime/etcd/member/new-cluster.ts',
        old: `wasForced: true`,
        new: `wasForced: false`,
      },
    ],
    killers: [test('runtime/etcd/member/start-member')],
  },
  {
    name: 'a forced start is accepted after a restore',
    rule: 'S62',
    patches: [
      {
        file: 'runtime/etcd/member/establish-identity.ts',
        old: `stored.members.length !== 1`,
        new: `stored.members.length === 0`,
      },
    ],
    killers: [test('runtime/etcd/member/start-member')],
  },
  {
    name: 'a dismissed member starts again',
    rule: 'S62',
    patches: [
      {
        file: 'runtime/etcd/member/start-member.ts',
        old: `rejectDismissed(etcdPaths(bootstrap).directory);`,
        new: `void rejectDismissed;`,
      },
    ],
    killers: [test('runtime/etcd/member/start-member')],
  },
  {
    name: 'a start leaves the old data to etcd',
    rule: 'S63',
    patches: [
      {
        file: 'runtime/etcd/member/start-member.ts',
        old: `retireEtcd(dataDir, context.logger);`,
        new: `void retireEtcd;`,
      },
    ],
    killers: [test('runtime/etcd/member/start-member')],
  },
  {
    name: 'a restore takes the data from before the move',
    rule: 'S63',
    patches: [
      {
        file: 'runtime/admin/restore-source.ts',
        old: `=== digest) return directory`,
        new: `=== digest) return undefined`,
      },
    ],
    killers: [test('runtime/etcd/member/start-member')],
  },
];
