/** Whether API servers leave somebody waiting, whatever happens to the cluster behind them. */
import { SILENCE, type HistoryRecord } from '../history/record';
import type { Breaches } from './breaches';

/** Looks at one record: its client has waited longer than any server may take. */
export function checkAnswered(record: HistoryRecord, breaches: Breaches): void {
  if (!('error' in record) || !('startMs' in record) || record.error !== SILENCE) return;
  const seconds = ((record.endMs - record.startMs) / 1_000).toFixed(1);
  breaches.add(
    'API requests never hang',
    `${record.client} got no response to a ${record.kind} request within ${seconds} s`,
    [record],
  );
}
