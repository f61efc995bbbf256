/** The catalogue of faults, and their selection by name on the command line. */
import { CATCH_UP_FAULTS } from './catch-up-faults';
import { CHORE_FAULTS } from './chores/chore-faults';
import { CLOCK_FAULTS } from '../../../testing/faults/table/clock-faults';
import { DISK_FAULTS } from '../../../testing/faults/table/disk-faults';
import type { Fault } from '../../../testing/faults/table/fault';
import { LINK_FAULTS } from '../../../testing/faults/table/link-faults';
import { MEMBER_FAULTS } from '../../../testing/faults/table/member-faults';
import { POWER_FAULTS } from '../../../testing/faults/table/power-faults';
import { PRESSURE_FAULTS } from './pressure-faults';
import { PROCESS_FAULTS } from '../../../testing/faults/table/process-faults';

/** In the order in which `--help` lists them. */
export const CATALOGUE: readonly Fault[] = [
  ...PROCESS_FAULTS,
  CATCH_UP_FAULTS.fallBehind,
  ...POWER_FAULTS,
  ...LINK_FAULTS,
  ...DISK_FAULTS,
  CATCH_UP_FAULTS.rebuildState,
  ...CLOCK_FAULTS,
  ...MEMBER_FAULTS,
  ...PRESSURE_FAULTS,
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
