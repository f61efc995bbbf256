/**
 * The simulated controllers, which make workloads run without containers (layer 8). They are off
 * unless a server has the option `workloads`, and the code of each is loaded only if it runs.
 */
/* eslint-disable @typescript-eslint/no-require-imports -- `require` is what the bundler follows */
import type { ControllerFactory } from '../apiserver/controllers';
import type { WorkloadHost, Workloads } from '../apiserver/workbench-surface';
import type { SimulatedController, WorkloadOptions } from './context';
import { checkNodeOptions, controlPlaneNames } from './node-options';
import { podLimitedClient } from './pod-limit';
import type { PodRuntime } from './pod-runtime';

export {
  API_NODE_PORT,
  GATEWAY_IP,
  NODE_DNS_IP,
  type ClusterNetwork,
  type ClusterView,
  type Isolation,
  type PodNetworking,
  type PortRange,
  type Route,
  type Target,
} from './cluster-network';
export { capabilitiesIn } from './capabilities';
export type { NamedNode } from './node-options';
export type { WorkloadOptions } from './context';
export { IMAGE_PATTERN, IMAGE_REFERENCE, matchesImage } from './patterns';
export {
  ContainerStartError,
  MissingProgramError,
  ReplicaRunningError,
  type ContainerEntry,
  type ContainerLaunch,
  type ContainerMount,
  type ContainerProcess,
  type ExecSupervisor,
  type ContainerSecurity,
  type ImageStore,
  type PodIdentity,
  type PodRuntime,
  type PodSandbox,
  type VolumeFile,
} from './pod-runtime';
export type { AddedPodRule, PodMatch, PodRuleSpec, PodRuleStatus } from './rules';

const kubelet = (): typeof import('./kubelet') =>
  require('./kubelet') as typeof import('./kubelet');

const apps = (): typeof import('./apps') => require('./apps') as typeof import('./apps');
const batch = (): typeof import('./batch') => require('./batch') as typeof import('./batch');
const network = (): typeof import('./network') =>
  require('./network') as typeof import('./network');
const storage = (): typeof import('./storage') =>
  require('./storage') as typeof import('./storage');

/** The loader of each simulated controller, by the name that turns it off. */
const SIMULATED_CONTROLLERS: Readonly<Record<string, () => SimulatedController>> = {
  // Deployments, ReplicaSets, StatefulSets and DaemonSets.
  deployment: () => apps().deploymentController,
  replicaset: () => apps().replicaSetController,
  replicationcontroller: () => apps().replicationController,
  statefulset: () => apps().statefulSetController,
  daemonset: () => apps().daemonSetController,
  autoscaler: () => (require('./autoscaler') as typeof import('./autoscaler')).autoscalerController,

  // Jobs, endpoints, addresses and storage.
  job: () => batch().jobController,
  'job-ttl': () => batch().jobTtlController,
  cronjob: () => batch().cronJobController,
  endpoints: () => network().endpointsController,
  endpointslice: () => network().endpointSliceController,
  'endpointslice-mirroring': () => network().mirroringController,
  'load-balancer': () => network().loadBalancerController,
  'ingress-address': () => network().ingressAddressController,
  'storage-class': () => storage().storageClassController,
  'volume-binder': () => storage().volumeBinderController,
  'volume-provisioner': () => storage().volumeProvisionerController,
  'attach-detach': () => storage().attachDetachController,
  'volume-attacher': () => storage().volumeAttacherController,
  'ephemeral-volume': () => storage().ephemeralVolumeController,

  // Nodes and Pods.
  nodes: () => kubelet().nodesController,
  'node-lifecycle': () => kubelet().nodeLifecycleController,
  scheduler: () => (require('./scheduler') as typeof import('./scheduler')).schedulerController,
  kubelet: () => kubelet().kubeletController,
};

export const SIMULATED_CONTROLLER_NAMES: readonly string[] = Object.keys(SIMULATED_CONTROLLERS);

/** The longest retry delay, so that a workload that keeps failing, as on a quota, costs little. */
const RETRY_MS_MAX = 30_000;

/** Throws a `RangeError` if the options of the Nodes are invalid. */
export function simulatedWorkloads(options: WorkloadOptions = {}): Workloads {
  checkNodeOptions(options.nodes ?? {});
  const local = options.runtime && localProcesses(options.runtime);
  const simulated = { ...SIMULATED_CONTROLLERS };
  if (local !== undefined) {
    simulated['kubelet'] = () => (context) =>
      kubelet().kubeletController(context, local.beginTerm(context));
  }
  return {
    network: local,
    podCidrs: options.nodes?.named?.flatMap(({ podCidr }) => podCidr ?? []),
    processes: local,
    access: local?.access,
    controllers: (host) => loadControllers(simulated, options, host),
    runsImage: (image) => options.runtime?.runs(image) === true,
    routes: (loopback) => (require('./rules') as typeof import('./rules')).ruleRoutes(loopback),
    podLogs: (loopback, clock) => kubelet().simulatedLogs(loopback, clock, local?.serveLog),
    findings: (reader, withDeleted) =>
      (require('./findings') as typeof import('./findings')).judgeWorkloads(
        reader,
        withDeleted,
        local?.list(),
      ),
  };
}

function localProcesses(runtime: PodRuntime): import('./kubelet/processes').LocalProcesses {
  const { LocalProcesses } = require('./kubelet/processes') as typeof import('./kubelet/processes');
  return new LocalProcesses(runtime);
}

function loadControllers(
  simulated: typeof SIMULATED_CONTROLLERS,
  workloads: WorkloadOptions,
  host: WorkloadHost,
): ReadonlyMap<string, ControllerFactory> {
  const factories = new Map<string, ControllerFactory>();
  for (const name of workloads.controllers ?? SIMULATED_CONTROLLER_NAMES) {
    if (!SIMULATED_CONTROLLER_NAMES.includes(name)) {
      const available = SIMULATED_CONTROLLER_NAMES.join(', ');
      throw new RangeError(
        `Controller ${JSON.stringify(name)} is unknown. Available: ${available}.`,
      );
    }
    const create = (simulated[name] as () => SimulatedController)();
    factories.set(name, (context) => ({
      retryMsMax: RETRY_MS_MAX,
      ...create({ ...context, ...host, workloads, client: podLimitedClient(context) }),
    }));
  }
  const { runtime } = workloads;
  if (runtime !== undefined) {
    factories.set('service-proxy', (context) =>
      network().serviceProxyController(context, runtime, controlPlaneNames(workloads.nodes)),
    );
  }
  const { certManager: pki } = workloads;
  if (pki !== undefined) {
    const { certManager } = require('./cert-manager') as typeof import('./cert-manager');
    factories.set('cert-manager', (context) => certManager(context, pki));
  }
  return factories;
}
