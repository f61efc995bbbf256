/** The catalogue of faults, and their selection by name on the command line. */
import type { FaultName } from '../../../testing/faults/injection';
import { sharedFault } from '../../../testing/faults/table/table';
import { BACKUP_FAULT } from './backup-fault';
import { CATCH_UP_FAULTS } from './catch-up-faults';
import { CHORE_FAULTS } from './chores/chore-faults';
import type { Fault } from './fault';
import { LOSSES } from './loss-faults';
import { PRESSURE_FAULTS } from './pressure-faults';

function shared(...names: readonly FaultName[]): readonly Fault[] {
  return names.map(sharedFault);
}

/** In the order in which `--help` lists them. A seed's schedule depends on that order. */
export const CATALOGUE: readonly Fault[] = [
  ...shared('kill-leader', 'kill-follower', 'kill-majority', 'kill-all', 'stop-leader', 'stop-all'),
  ...shared('pause-leader', 'pause-follower', 'restart-each', 'kill-apiserver', 'lose-supervisor'),
  CATCH_UP_FAULTS.fallBehind,
  ...shared('power-cut', 'power-cut-one', 'cut-at-election'),
  ...shared('isolate-leader', 'split', 'shatter', 'deafen-leader', 'mute-leader', 'wake-deposed'),
  ...shared('bridge', 'isolate-apiserver', 'flap', 'delay', 'throttle', 'reset', 'half-open'),
  ...shared('slow-disk', 'broken-disk', 'slow-state', 'broken-state'),
  ...LOSSES,
  CATCH_UP_FAULTS.rebuildState,
  ...shared('move-clock', 'move-clocks'),
  ...shared('transfer', 'replace-member', 'grow-and-shrink'),
  BACKUP_FAULT,
  ...PRESSURE_FAULTS,
  ...shared('no-space'),
  ...CHORE_FAULTS,
];

/** Resolves a comma-separated list of faults and groups; undefined if a name is unknown. */
export function faultsOf(scenario: string): readonly Fault[] | undefined {
  const chosen = new Set<Fault>();
  for (const word of scenario.split(',')) {
    const found = CATALOGUE.filter(({ name, group }) => name === word || group === word);
    if (found.length === 0) return undefined;
    for (const fault of found) chosen.add(fault);
  }
  return CATALOGUE.filter((fault) => chosen.has(fault));
}
