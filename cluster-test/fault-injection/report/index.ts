/** The HTML report of a run. */
export type { FaultAvailability } from './reported-run';
export { writeReport } from './write-report';
