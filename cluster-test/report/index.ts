/** The HTML report of a run. */
export type { FaultAvailability, ReportedRun } from './reported-run';
export { writeReport } from './write-report';
