/** Which files CI runs, on which Node.js and beside what, and which of their skips are failures. */
import type { FileResult } from '../run-file';
import { needsWholeMachine, selectTests } from '../select';
import { isAmong, isLongFile } from '../slow-files';
import { ALLOWED_SKIPS, NOT_IN_CI } from './exceptions';

/** The Node.js on PATH, or the one of `--new-node`. */
export type NodeVersion = 'old' | 'new';

/** Tests that, under load, take a quiet cluster for a settled one, or a stalled member for lost. */
export const SENSITIVE_TO_LOAD: readonly string[] = [
  'cluster-test/differential/controllers/',
  'cluster-test/end-to-end/control-plane/explore',
  'cluster-test/end-to-end/control-plane/kube-apiserver',
  'cluster-test/end-to-end/etcd-users/replacing-etcd',
  'cluster-test/end-to-end/package/tutorials',
  'cluster-test/fault-injection/power/',
  'cluster-test/fault-injection/run/pressure',
  'runtime/library/store/open-store',
  'testing/explore/',
];

/** A file that takes as long as most sensitive files together, and is a light load beside them. */
const FIRST = 'cluster-test/upgrade/samples.long.test.ts';

/** Folders whose tests run on both versions: they wrap parts of Node.js that differ. */
const ON_BOTH = ['base/', 'apiserver/http/server/'];
const LONG_ON_NEW = [
  'cluster-test/differential/',
  'cluster-test/long-turns/',
  'cluster-test/upgrade/',
];

/** The files of a run, each list in the order in which they start. */
export interface Plan {
  /** Files that run one at a time, with only one other file beside them. */
  readonly sensitive: readonly string[];
  readonly others: readonly string[];
  /** Files that run one at a time, after all the rest. */
  readonly alone: readonly string[];
}

/** Plans all tests at or below `paths`, or everywhere, except those of `NOT_IN_CI`. */
export function planTests(sources: readonly string[], paths: readonly string[]): Plan {
  const files = selectTests(sources, { paths, isLong: true })
    .filter((file) => !isAmong(file, Object.keys(NOT_IN_CI)))
    .sort((a, b) => Number(b === FIRST) - Number(a === FIRST));
  const sensitive = files.filter((file) => isLongFile(file) && isAmong(file, SENSITIVE_TO_LOAD));
  const alone = files.filter((file) => needsWholeMachine(file, { isLong: false }));
  const others = files.filter((file) => !sensitive.includes(file) && !alone.includes(file));
  return { sensitive, others, alone };
}

/** The versions on which a file runs. */
export function versionsFor(file: string): readonly NodeVersion[] {
  if (isAmong(file, ON_BOTH)) return ['old', 'new'];
  if (file.startsWith('cluster-test/end-to-end/')) return ['old'];
  return isLongFile(file) && !isAmong(file, LONG_ON_NEW) ? ['old'] : ['new'];
}

/** The result with a failure in place of each skip that is not allowed. */
export function failUnlistedSkips(result: FileResult): FileResult {
  const allowed = ALLOWED_SKIPS.filter(({ path }) => result.file.startsWith(path));
  const isAllowed = (skip: string) => allowed.some(({ says }) => skip.includes(`: ${says}`));
  const failures = result.skipped
    .filter((skip) => !isAllowed(skip))
    .map((name) => ({ name, details: 'This skip is not in tools/test/ci/exceptions.ts.' }));
  return {
    ...result,
    failed: result.failed + failures.length,
    failures: [...result.failures, ...failures],
    skipped: result.skipped.filter(isAllowed),
  };
}
