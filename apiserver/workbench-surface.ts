/**
 * What the workbench (simulated workloads, images, `kind`, `explore`) may use of the API server,
 * besides `machinery/`, `features/` and the framework of `controllers/`.
 */
export { DEFAULT_STORAGE_CLASS } from './admission';
export { parseDuration } from './cel';
export {
  changesField,
  checkOptions,
  controlNotFound,
  FINDINGS_PER_KIND_MAX,
  integerOption,
  matchValues,
  oneOf,
  SKIP_CHECK,
  type ActionOptions,
  type ClusterReader,
  type ControlParts,
  type ControlRequest,
  type ControlRoute,
  type FaultSpec,
  type FaultStatus,
  type Finding,
  type FindingPage,
  type LoggedRequest,
  type OptionType,
  type RequestMatch,
  type RequestPage,
  type WatchStatus,
  type WorkloadFinding,
  type WorkloadKind,
} from './control';
export type {
  ClientStreams,
  EnteredContainer,
  PodAccess,
  PodLogRequest,
  PodLogSource,
  TerminalSize,
} from './http';
export type { Loopback } from './loopback';
export { builtinResources, parseClusterIpRanges } from './registry';
export { escapeLikeGo, loadBuiltinTypes, type BuiltinTypes, type StructuralSchema } from './schema';
export { LOAD_BALANCER_NETWORK, SIMULATED_LABEL } from './webhook';
export type {
  PodNetwork,
  ProcessControl,
  ProcessFilter,
  ProcessInfo,
  WorkloadHost,
  Workloads,
} from './workloads';
