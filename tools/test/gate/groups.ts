/** When the gate runs a test file that `npm test` leaves out. */
import { areaOf } from '../areas';
import { isAmong } from '../select';

/** Files that run only after a recent change of one of them, or of what they use. */
export interface Group {
  readonly name: string;
  readonly paths: readonly string[];
}

/** The groups of the gate. */
export const GROUPS: readonly Group[] = [
  {
    name: 'upgrades',
    paths: ['cluster-test/upgrade/', 'cluster-test/end-to-end/raft-library/upgrade'],
  },
  {
    name: 'explore',
    paths: ['testing/explore/', 'cluster-test/end-to-end/control-plane/explore'],
  },
  {
    name: 'rare paths and chores',
    paths: [
      'cluster-test/storage/rare-paths',
      'cluster-test/fault-injection/run/chores',
      'cluster-test/end-to-end/failover/catch-up',
    ],
  },
];

/** Files that always run, besides those of the areas `raft` and `store` that are in no group. */
export const IN_EVERY_RUN: readonly string[] = [
  'store/',
  'apiserver/cacher/',
  'cluster-test/differential/apiserver/reads/',
  'cluster-test/differential/apiserver/sequences/',
  'cluster-test/differential/etcd/',
  'cluster-test/ports/',
  // The main use, from a first start to a restore.
  'cluster-test/end-to-end/package/control-plane',
  // Stored data, and the last release's programs.
  'cluster-test/upgrade/formats/',
  'cluster-test/upgrade/frozen/etcd',
  'cluster-test/upgrade/frozen/verdicts',
  'cluster-test/upgrade/samples-programs.long',
];

/** When a file runs: always, with its group, or in rotation. */
export function placeOf(file: string): 'always' | Group | 'rotation' {
  if (isAmong(file, IN_EVERY_RUN)) return 'always';
  const group = GROUPS.find(({ paths }) => isAmong(file, paths));
  return group ?? (['raft', 'store'].includes(areaOf(file)) ? 'always' : 'rotation');
}

/** The groups that have a test among the `affected` files. */
export function dueGroups(affected: readonly string[]): Group[] {
  const tests = affected.filter((file) => file.endsWith('.test.ts'));
  return GROUPS.filter(({ paths }) => tests.some((file) => isAmong(file, paths)));
}
