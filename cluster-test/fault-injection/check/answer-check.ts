/** Checks that API requests never hang, whatever happens to the cluster behind the server. */
import { SILENCE, type HistoryRecord } from '../history/record';
import type { Breaches } from './breaches';

/** Reports a breach if the record's client timed out without any response. */
export function checkAnswered(record: HistoryRecord, breaches: Breaches): void {
  if (!('error' in record) || !('startMs' in record) || record.error !== SILENCE) return;
  const seconds = ((record.endMs - record.startMs) / 1_000).toFixed(1);
  breaches.add(
    'API requests never hang',
    `${record.client} got no response to a ${record.kind} request within ${seconds} s`,
    [record],
  );
}
