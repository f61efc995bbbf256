/** Writes the report of a run: one self-contained HTML file. */
import { writeFileSync } from 'node:fs';
import { timeOf } from '../check/breaches';
import { seenAt } from './breach-section';
import { leaderships } from './leaderships';
import { loadFigures, longestGapMs } from './load-figures';
import { reportPage } from './page';
import type { FaultAvailability, ReportedRun } from './reported-run';

/** Writes the page, and returns each fault's availability for the terminal, in fault order. */
export function writeReport(path: string, run: ReportedRun): readonly FaultAvailability[] {
  const { timeLine, history } = run;
  let endMs = timeLine.startMs + 1;
  for (const record of history) if (record.kind !== 'lead') endMs = Math.max(endMs, timeOf(record));
  const figures = loadFigures(history, timeLine.startMs, endMs);
  const faults = timeLine.faults.map((fault) => {
    return { ...fault, endMs: Math.min(fault.endMs, endMs) };
  });
  const leaders = leaderships(timeLine.sightings, endMs);
  const breaches = run.verdict.breaches
    .map((breach) => ({ atMs: seenAt(breach), what: breach.what }))
    .filter(({ atMs }) => atMs < Infinity);
  writeFileSync(path, reportPage(run, { figures, faults, leaders, breaches }));
  return faults.map((fault) => {
    return { fault: fault.name, longestGapMs: longestGapMs(figures.gaps, fault) };
  });
}
