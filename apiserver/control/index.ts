/** keelson's own routes under `/keelson/v1/` (layer 8). See docs/kubernetes/faults.md. */
export { Control, type ControlOptions, type ControlParts } from './control';
export { matchValues } from './match';
export { oneOf } from './query';
export type { ControlRequest, ControlRoute } from './route';
export { controlNotFound } from './route-table';
export type { FaultStatus, HeldRequest } from './faults/fault';
export type { FaultSpec } from './faults/spec';
export { changesField } from './faults/write-faults';
export type * from './finding-contract';
export { FINDINGS_PER_KIND_MAX, SKIP_CHECK } from './finding-contract';
export type { ClusterReader, WorkloadFinding, WorkloadJudge } from './findings';
export type { RequestMatch } from './match';
export type { FollowEvent } from './observation/follow';
export type { ResolvedResource } from './observation/resolve';
export type { RbacObject } from './observation/minimal-roles';
export type * from './inspection/contract';
export type { MemberSource } from './inspection/cluster-monitor';
export { checkOptions, integerOption, type ActionOptions, type OptionType } from './action-options';
