/** Checks leader election through Lease objects: no two clients lead at the same time. */
import type { LeadRecord } from '../history/record';
import type { Breaches } from './breaches';

/** Reports overlapping leadership periods (one per renewal) of different clients. */
export function checkLeads(records: readonly LeadRecord[], breaches: Breaches): void {
  const latest = new Map<string, LeadRecord>();
  for (const record of [...records].sort((a, b) => a.startMs - b.startMs)) {
    const before = latest.get(record.election);
    if (before === undefined || before.endMs <= record.endMs) latest.set(record.election, record);
    if (before === undefined || before.client === record.client) continue;
    const bothMs = Math.min(before.endMs, record.endMs) - record.startMs;
    if (bothMs <= 0) continue;
    breaches.add(
      'one client leads at a time',
      `${before.client} and ${record.client} both led ${record.election} for ` +
        `${bothMs.toFixed(0)} ms`,
      [before, record],
    );
  }
}
