/** The verbs of resources (layer 6): definitions, strategies, stores. */
export { singleVersion } from './admission-versions';
export { NO_ADMISSION, operationOptions } from './admit';
export type { UpdateTarget } from './before-update';
export {
  apiServiceName,
  AUTOMANAGED_LABEL,
  SIMULATED_REASON,
  builtinApiServices,
  customApiService,
} from './bootstrap/api-services';
export {
  AUTO_UPDATE_ANNOTATION,
  BOOTSTRAP_FLOW_SCHEMAS,
  BOOTSTRAP_PRIORITY_LEVELS,
  hasSpecOf,
  isMandatory,
} from './bootstrap/flow-control';
export {
  BOOTSTRAP_NAMESPACES,
  BOOTSTRAP_PRIORITY_CLASSES,
  createMissing,
  homeOf,
  keptObjects,
  kubernetesEndpoints,
  type Authorities,
  type KeptObject,
} from './bootstrap/objects';
export type { BeginClaims } from './claims';
export type { DeletionRequest, DeletionResult } from './delete-object';
export type { PropagationPolicy } from './finalizers';
export { newUid } from '../machinery/uid';
export {
  checkName,
  checkNamespace,
  withMetadata,
  withoutSystemFields,
  withOwnersOf,
} from './object-meta';
export { olderVersionConversion } from './older-version';
export { bound, checkBinding, checkBindingPreconditions } from './pods/binding';
export { evictPod } from './pods/eviction';
export type { Proposal } from './proposal';
export { RegistryStore } from './registry-store';
export type {
  CustomDecodeOptions,
  CustomVersion,
  ResourceDefinition,
  SubresourceDefinition,
  Verb,
} from './resource';
export {
  builtinResources,
  DEFINITION_FINALIZER,
  NAMESPACE_FINALIZER,
  namespaceFinalizers,
  parseClusterIpRanges,
  parseNodePortRange,
  ClaimRepair,
  ClaimStore,
  ServiceClaims,
  visibleAddresses,
  type ClusterIpRanges,
  type ServiceRange,
} from './resources';
export { plainKind } from './ownership';
export { checkScalable, SCALE_KIND, scaleOf } from './scale';
export type { WriteContext } from './store-parts';
export { strategyOf, type Strategy } from './strategy';
export type { UpdateResult } from './update-object';
export { builtinConversion, builtinVersions, findVersion, type ResourceVersions } from './versions';
export { containerNames } from './resources/workloads/pod/container-lists';
export { scalePrinter } from './resources/printers/scale';
export { isExcusable } from './validate-object';
export { conversionCaErrors } from './resources';
export { isQuotaAlarm } from './full-store';
export { PendingRewrites } from './pending-rewrites';
