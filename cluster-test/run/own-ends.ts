/** Which processes ended by themselves, with nothing done to them that explains it. */
import type { Breach } from '../check/verdict';
import type { OwnEnd } from '../harness/cluster-process';
import type { FaultSpan } from '../harness/time-line';

/** A disk that was broken may be noticed so much later. */
const AFTERMATH_MS = 30_000;

/** A breach for each end without a reason: a disk may end a process, and so may its removal. */
export function unexplainedEnds(
  ends: readonly OwnEnd[],
  faults: readonly FaultSpan[],
): readonly Breach[] {
  const isExplained = ({ name, atMs }: OwnEnd): boolean =>
    faults.some(
      ({ group, targets, startMs, endMs }) =>
        (group === 'disks' || group === 'members') &&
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
