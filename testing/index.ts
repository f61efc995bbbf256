/**
 * A Kubernetes API inside a test. See docs/kubernetes/test-kit.md.
 * @module keelson/testing
 */
export type {
  Change,
  FailureClass,
  FaultSpec,
  FaultStatus,
  Finding,
  LoggedRequest,
  ObjectHistory,
  ObjectQuery,
  RbacObject,
  RequestMatch,
  WatchStatus,
} from '../apiserver/control';
export type { PodMatch, PodRuleSpec, PodRuleStatus } from '../workloads';
export type {
  CampaignContext,
  CampaignFailure,
  CampaignOptions,
  CampaignResult,
  CampaignTask,
} from './campaign/contract';
export { runCampaign, type StoreCampaignOptions } from './campaign/run-campaign';
export type { ApplyOptions, DeleteOptions } from './client/object-client';
export type { CollectionTarget, ObjectTarget } from './client/object-target';
export type { ListTarget } from './client/object-calls';
export type { ApiAccess, TlsCredentials } from './client/api-access';
export type { FetchInit } from './client/fetch';
export type { Cluster, StoreCluster } from './cluster/cluster';
export type { KeyHistory, KeyQuery, KeyVersion } from './cluster/key-history';
export type { ApiLink, Link, LinkDirection, LinkOptions } from './cluster/links/link';
export type { ClusterOptions, StoreClusterOptions } from './cluster/options';
export { startCluster } from './cluster/start-cluster';
export type { ClusterTime } from './control/clock';
export type { FindingsOptions, MinimalRolesOptions, RequestFilter } from './control/control-api';
export type { StoreFaultCalls } from './cluster/handle/store-fault-calls';
export type { Fault, Faults, Held } from './control/faults';
export type { Nodes, PodRule, Pods } from './control/pod-rules';
export type { HeldLock } from '../store/faults/contract';
export type { WaitOptions } from '../base/faults/handle';
export { explore, type ExploreOptions, type ExploreResult } from './explore/start-exploration';
export type {
  FaultGroup,
  FaultName,
  InjectableFault,
  InjectedFault,
  InjectOptions,
} from './faults/injection';
export type { Keelson, Snapshot, WebhookServing } from './keelson';
export type { KeelsonOptions, UserOptions, WebhookOptions } from './options';
export { startKeelson } from './start-keelson';
