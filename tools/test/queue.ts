/** Which test files may run beside which. */
import { inParallel } from '../../base/async/in-parallel';
import { isAmong, isLongFile } from './select';

/** Files that run last, with no other beside them. */
export const ALONE: readonly string[] = [
  // The files fill gigabytes, and check that no election occurs.
  'cluster-test/end-to-end/full-store/',
  // A member must join a state of 100 MB within a deadline, and with one election at most.
  'cluster-test/end-to-end/raft-library/large-state',
  // The files limit CPU time, which for cold code can double on a busy machine.
  'cluster-test/long-turns/',
];

const ALONE_AT_FULL_SIZE: readonly string[] = [
  // The test checks the delays of the real controllers, which are late on a busy machine.
  'cluster-test/differential/controllers/',
  // The campaign keeps two cores busy, and has a deadline.
  'cluster-test/fault-injection/power/power-cuts',
];

/**
 * Long files that, under load, take a quiet cluster for a settled one, or a stalled member for
 * lost. They run one at a time, with only one other file beside them.
 */
export const SENSITIVE_TO_LOAD: readonly string[] = [
  'cluster-test/differential/controllers/',
  'cluster-test/end-to-end/control-plane/explore',
  'cluster-test/end-to-end/control-plane/kube-apiserver',
  'cluster-test/end-to-end/etcd-users/replacing-etcd',
  'cluster-test/end-to-end/package/tutorials',
  'cluster-test/fault-injection/power/',
  'cluster-test/fault-injection/run/chores',
  'cluster-test/fault-injection/run/pressure',
  'runtime/library/store/open-store',
  'testing/explore/',
];

/** Whether a file runs with no other beside it, at any size. */
export function isAlone(file: string): boolean {
  return isAmong(file, ALONE);
}

/** Whether a file runs with only one other beside it. */
export function isSensitive(file: string): boolean {
  return isLongFile(file) && isAmong(file, SENSITIVE_TO_LOAD);
}

/** Calls `run` for each file, in their order as far as the lists above allow. */
export async function runQueue(
  files: readonly string[],
  { jobs, isLong }: { readonly jobs: number; readonly isLong: boolean },
  run: (file: string) => Promise<void>,
): Promise<void> {
  const runsAlone = (file: string): boolean =>
    isAlone(file) || (isLong && isAmong(file, ALONE_AT_FULL_SIZE));
  const sharing = files.filter((file) => !runsAlone(file));
  const others = sharing.filter((file) => !isSensitive(file)).values();
  const neighbours = Math.min(1, jobs - 1);
  await Promise.all([
    neighbours > 0 && inParallel(others, neighbours, run),
    inParallel(sharing.filter(isSensitive), 1, run).then(() =>
      inParallel(others, jobs - neighbours, run),
    ),
  ]);
  await inParallel(files.filter(runsAlone), 1, run);
}
