/** Formats the result of a run for the terminal. */
import type { Verdict } from '../check/verdict';
import type { TimeLine } from '../harness/time-line';
import type { FaultAvailability } from '../report';
import { renderTable } from '../../../base/table';

/** The results of a run, and where they are stored. */
export interface RunSummary {
  readonly verdict: Verdict;
  readonly availability: readonly FaultAvailability[];
  readonly timeLine: TimeLine;
  /** The rare paths of the store that some replica has taken. */
  readonly marks: readonly string[];
  /** Path of the report. */
  readonly report: string;
  /** The folder that keeps the run's data after a breach. */
  readonly place: string;
}

/** The report has the rest. */
const BREACHES_SHOWN = 10;

/** Formats the verdict, the counts, and the paths to further details. */
export function describeVerdict(summary: RunSummary): string {
  const { verdict, timeLine, report, place } = summary;
  const { breaches, counts } = verdict;
  const counted = Object.entries(counts).map(([what, count]) => `${count} ${what}`);
  const lines = [
    '',
    availabilityTable(summary.availability),
    ...timeLine.skipped.map(({ name, reason }) => `skipped ${name}: ${reason}`),
    `storage paths reached: ${summary.marks.join('; ') || 'none'}`,
    `checked: ${counted.join(', ')}; ${timeLine.faults.length} faults`,
    ...breaches.slice(0, BREACHES_SHOWN).map(({ rule, what }) => `BROKEN: ${rule}. ${what}`),
    `report: ${report}`,
  ];
  if (breaches.length === 0) lines.push('No violations found.');
  else {
    const count =
      breaches.length === 1 ? 'A guarantee was violated' : `${breaches.length} violations`;
    lines.push(`${count}. History, data and logs are kept in ${place}.`);
  }
  return `${lines.join('\n')}\n`;
}

/** One line per kind of fault, with its longest gap. */
function availabilityTable(availability: readonly FaultAvailability[]): string {
  const worst = new Map<string, { times: number; gapMs: number }>();
  for (const { fault, longestGapMs } of availability) {
    const { times, gapMs } = worst.get(fault) ?? { times: 0, gapMs: 0 };
    worst.set(fault, { times: times + 1, gapMs: Math.max(gapMs, longestGapMs) });
  }
  const rows = [...worst].map(([fault, { times, gapMs }]) => {
    return [fault, `${times}`, `${(gapMs / 1_000).toFixed(2)} s`];
  });
  return renderTable([['fault', 'times', 'longest time without a write'], ...rows]);
}
