/**
 * A watch whose client stops reading for seconds, while more long values are written than the store
 * sends ahead. It must then continue without a gap.
 */
import { ANY, type Change } from '../history/record';
import { LONG } from '../history/places';
import type { Workload } from './workload';

const KEYS = 3;
const RESTS_MS = 8_000;

/** One client writes, another one watches. */
export const slowObserver: Workload = ({ startRevision, store, watch }) => {
  const writer = store('long-values');
  const watching = watch('slow-observer', LONG, startRevision);
  let writes = 0;
  const write = async (): Promise<void> => {
    writes += 1;
    const change: Change = [`${LONG}${writes % KEYS}`, `${writes}`, ANY];
    await writer.write([change]);
  };
  return [
    { pauseMs: 250, next: write },
    { pauseMs: 1_000, next: () => watching.rest(RESTS_MS) },
  ];
};
