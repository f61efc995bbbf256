/** The faults that a client can notice. `keelson cluster-test` adds others. */
import { assert } from '../../../base/assert';
import type { FaultName } from '../injection';
import { CLOCK_FAULTS } from './clock-faults';
import { DISK_FAULTS } from './disk-faults';
import type { NamedFault } from './fault';
import { LINK_FAULTS } from './link-faults';
import { MEMBER_FAULTS } from './member-faults';
import { POWER_FAULTS } from './power-faults';
import { PROCESS_FAULTS } from './process-faults';

/** By group. */
export const FAULTS: readonly NamedFault[] = [
  ...PROCESS_FAULTS,
  ...POWER_FAULTS,
  ...LINK_FAULTS,
  ...DISK_FAULTS,
  ...CLOCK_FAULTS,
  ...MEMBER_FAULTS,
];

/** The row of that name. */
export function sharedFault(name: FaultName): NamedFault {
  const fault = FAULTS.find((each) => each.name === name);
  assert(fault !== undefined, 'each name has a row');
  return fault;
}
