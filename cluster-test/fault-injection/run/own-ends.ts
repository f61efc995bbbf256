/** Finds process exits that no injected fault explains. */
import type { Breach } from '../check/verdict';
import type { OwnEnd } from '../harness/test-cluster';
import type { FaultSpan } from '../harness/time-line';

/** A process may exit this long after a disk fault has ended. */
const AFTERMATH_MS = 30_000;

/** Reports each exit that neither a failing or damaged disk nor the member's removal explains. */
export function unexplainedEnds(
  ends: readonly OwnEnd[],
  faults: readonly FaultSpan[],
): readonly Breach[] {
  const isExplained = ({ name, atMs }: OwnEnd): boolean =>
    faults.some(
      ({ name: fault, group, targets, startMs, endMs }) =>
        fault !== 'full-disk' &&
        (group === 'disks' || group === 'members' || fault === 'join-beside-rot') &&
        targets.includes(name) &&
        startMs <= atMs &&
        atMs <= endMs + AFTERMATH_MS,
    );
  return ends
    .filter((end) => !isExplained(end))
    .map(({ name, how }) => ({
      rule: 'no process exits unexpectedly',
      what: `${name} exited: ${how}`,
      records: [],
    }));
}
