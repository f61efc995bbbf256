/** Checks the critical sections under the client library's locks and elections (S47). */
import type { SectionRecord } from '../history/record';
import type { Breaches } from './breaches';

/** Reports each section that had not ended when a later holder of its lock began. */
export function checkSections(records: readonly SectionRecord[], breaches: Breaches): void {
  /** For each lock, the later holder that began first, of all and of the exclusive ones. */
  const later = new Map<string, SectionRecord>();
  for (const record of records.toSorted((a, b) => b.fencingRevision - a.fencingRevision)) {
    const { lock, isShared, client, startMs, endMs } = record;
    checkCall(record, breaches);
    const any = `any ${lock}`;
    const exclusive = `exclusive ${lock}`;
    const next = later.get(isShared ? exclusive : any);
    for (const name of isShared ? [any] : [any, exclusive]) {
      if (startMs < (later.get(name)?.startMs ?? Infinity)) later.set(name, record);
    }
    if (next === undefined || next.startMs >= endMs) continue;
    const what = `${next.client} got ${lock} ${(endMs - next.startMs).toFixed(0)} ms before ${client} was done`;
    // A deletion ends a lock early and before its signal can abort, so `checkCall` judges that.
    if (record.call !== undefined && record.call.deletion !== 'none') continue;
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

/** Until `keptUntilMs` the lock cannot have expired, so only a deletion makes its call reject. */
function checkCall(record: SectionRecord, breaches: Breaches): void {
  const { call, client, lock, endMs, keptUntilMs } = record;
  if (call === undefined) return;
  const rule = 'a call rejects exactly if its lock was lost';
  // A call that has waited longer for the store may have got no response.
  if (call.deletion === 'acknowledged' && !call.isRejected && call.settledMs < keptUntilMs) {
    breaches.add(rule, `The call of ${client} resolved although ${lock} was deleted`, [record]);
  }
  // The store confirms the lock after the callback, so a late response can find it expired.
  const neededUntilMs = call.isUnconfirmed === true ? call.settledMs : endMs;
  if (call.deletion === 'none' && call.isRejected && neededUntilMs < keptUntilMs) {
    breaches.add(rule, `The call of ${client} rejected although it had ${lock}`, [record]);
  }
}
