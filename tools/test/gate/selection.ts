/** `npm test -- --gate`: what `.ci/run` adds to the quick files, and what it leaves out. */
import { RELEASES } from '../../../cluster-test/upgrade/release';
import { quickTests, selectTests } from '../select';
import type { Timings } from '../timings';
import { OTHER_SECONDS, TARGET_SECONDS } from './budget';
import { readCommit } from './history';
import { filesOf, planGate, type Plan, type Share } from './plan';

/** The gate's choice for the checked-out commit. */
export interface GateSelection {
  readonly files: readonly string[];
  readonly report: string;
  readonly lacksHistory: boolean;
}

/** Chooses among the `tests` that CI runs. */
export function selectForGate(tests: readonly string[], timings: Timings): GateSelection {
  const inCi = selectTests(tests, { size: 'ci', paths: [] }, timings);
  // The first release, so that a wrong pin of a later one does not pass for a missing history.
  const commit = readCommit(RELEASES['0.1.0']);
  if (commit === undefined) {
    const quick = quickTests(inCi, timings);
    const files = inCi.filter((file) => !quick.includes(file));
    return { files, report: 'The git history is missing, so everything runs.', lacksHistory: true };
  }
  const plan = planGate(inCi, timings, commit, TARGET_SECONDS - OTHER_SECONDS);
  return { files: filesOf(plan), report: formatPlan(plan), lacksHistory: false };
}

function headingOf({ name, chosen, leftOut, turns }: Share): string {
  const count = `${name}: ${chosen.length} of ${chosen.length + leftOut.length} files run`;
  if (leftOut.length === 0) return `${count}.`;
  return turns === undefined
    ? `${count}, since no recent commit affects them. Left out:`
    : `${count}, since no more fit. Each runs within ${turns} consecutive commits. Left out:`;
}

/** What runs, and each file that is left out, under its reason. */
export function formatPlan({ quick, always, shares, seconds }: Plan): string {
  return [
    `always: the ${quick.length} files of npm test, and ${always.length} more.`,
    ...shares.flatMap((share) => [headingOf(share), ...share.leftOut.map((file) => `  ${file}`)]),
    `By the recorded times, the tests take ${Math.round(seconds)} s, and all of .ci/run ` +
      `${Math.round(seconds + OTHER_SECONDS)} s. .ci/run full runs everything.`,
  ].join('\n');
}
