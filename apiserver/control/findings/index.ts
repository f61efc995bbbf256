/** The findings about clients and workloads. Only a server with faults or workloads loads them. */
export { Findings } from './findings';
export { WorkloadFindings } from './workload-findings';
export type { ClusterReader, WorkloadFinding, WorkloadJudge } from './workload-findings';
