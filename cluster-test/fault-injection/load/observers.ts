/** Store watches that are repeatedly closed and resumed, each time on another replica. */
import { BANK, LISTS } from '../history/places';
import type { Workload } from './workload';

/** The empty range selects all keys, which cross-checks the reference watch. */
const RANGES = ['', BANK, LISTS, '/load/registers/', '/load/registers/7'];

/** One client for each range. */
export const observers: Workload = ({ startRevision, watch }) =>
  RANGES.map((range, index) => {
    const client = `observer-${index + 1}`;
    let running = watch(client, range, startRevision);
    const next = async (): Promise<void> => {
      await running.stop();
      running = watch(client, range, running.reached);
    };
    return { pauseMs: 4_000, next };
  });
