/** Checks the critical sections under the client library's locks and elections (S47). */
import type { SectionRecord } from '../history/record';
import type { Breaches } from './breaches';

/** Reports each section that had not ended when a later holder of its lock began. */
export function checkSections(records: readonly SectionRecord[], breaches: Breaches): void {
  /** For each lock, the later holder that began first, of all and of the exclusive ones. */
  const later = new Map<string, SectionRecord>();
  for (const record of records.toSorted((a, b) => b.fencingRevision - a.fencingRevision)) {
    const { lock, isShared, client, startMs, endMs } = record;
    const any = `any ${lock}`;
    const exclusive = `exclusive ${lock}`;
    const next = later.get(isShared ? exclusive : any);
    for (const name of isShared ? [any] : [any, exclusive]) {
      if (startMs < (later.get(name)?.startMs ?? Infinity)) later.set(name, record);
    }
    if (next === undefined || next.startMs >= endMs) continue;
    const what = `${next.client} got ${lock} ${(endMs - next.startMs).toFixed(0)} ms before ${client} was done`;
    if (!record.isTold) {
      const rule = 'a lock has one holder, or the loser knows';
      breaches.add(rule, `${what}, which was not told`, [record, next]);
    }
    if (next.startMs < record.keptUntilMs) {
      const why = 'before its TTL or the wait of close() was over';
      breaches.add('a lock lasts while it is in use', `${what}, and ${why}`, [record, next]);
    }
  }
}
