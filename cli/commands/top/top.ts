/** `keelson top`: redraws its tables on a terminal, and otherwise prints one sample. */
import { CommandError } from '../../../base/failure';
import { RealClock } from '../../../base/node';
import { delay } from '../../../base/ports/clock';
import { clusterLoad } from '../../../admin/top';
import { withStoreAccess } from '../../../admin/access/command-access';
import type { StoreOptions } from '../../../setup/settings/options';
import { canRedraw, printJson, printLines, redraw } from '../../output/print';
import { stopSignal } from '../store-client';
import { formatLoad, sortLoad, type SortColumn } from './format';

export interface TopFlags extends StoreOptions {
  readonly sort?: SortColumn;
  readonly once?: boolean;
  readonly json?: boolean;
}

const REFRESH_MS = 2_000;

/** Fails if no member reports its load at first. */
export function runTop(flags: TopFlags): Promise<void> {
  return withStoreAccess(flags, 'running', async (access) => {
    const clock = new RealClock();
    let load = sortLoad(await clusterLoad(access, clock), flags.sort);
    const isServed = load.members.some(({ state }) => state === 'ok');
    if (flags.json === true) printJson(load);
    else if (!canRedraw() || flags.once === true || !isServed)
      printLines(formatLoad(load, undefined, flags.sort));
    else {
      for (const stop = stopSignal(); ;) {
        redraw((rows) => formatLoad(load, rows, flags.sort));
        await delay(clock, REFRESH_MS, stop);
        if (stop.aborted) return;
        load = sortLoad(await clusterLoad(access, clock), flags.sort);
      }
    }
    if (!isServed) throw new CommandError('No member has reported its load.');
  });
}
