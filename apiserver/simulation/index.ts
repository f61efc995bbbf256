/**
 * The simulated controllers, which make workloads run without containers (layer 8). They are off
 * unless a server has the option `workloads`, and the code of each is loaded only if it runs.
 */
/* eslint-disable @typescript-eslint/no-require-imports -- `require` is what the bundler follows */
import type { Clock } from '../../base/ports/clock';
import type { ControlRoute } from '../control';
import type { ControllerContext, ControllerFactory } from '../controllers';
import type { PodLogSource } from '../http';
import type { Loopback } from '../loopback';
import type { SimulatedController, SimulationContext } from './context';
import { checkNodeOptions } from './node-options';
import { podLimitedClient } from './pod-limit';

export type { SimulationContext, WorkloadOptions } from './context';
export { checkNodeOptions } from './node-options';
export type { PodMatch, PodRuleSpec, PodRuleStatus } from './rules';

const kubelet = (): typeof import('./kubelet') =>
  require('./kubelet') as typeof import('./kubelet');

const apps = (): typeof import('./apps') => require('./apps') as typeof import('./apps');
const batch = (): typeof import('./batch') => require('./batch') as typeof import('./batch');
const network = (): typeof import('./network') =>
  require('./network') as typeof import('./network');
const storage = (): typeof import('./storage') =>
  require('./storage') as typeof import('./storage');

/** By the names that turn them off. */
const SIMULATED_CONTROLLERS: Readonly<Record<string, () => SimulatedController>> = {
  // Deployments, ReplicaSets, StatefulSets and DaemonSets.
  deployment: () => apps().deploymentController,
  replicaset: () => apps().replicaSetController,
  replicationcontroller: () => apps().replicationController,
  statefulset: () => apps().statefulSetController,
  daemonset: () => apps().daemonSetController,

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
  'ephemeral-volume': () => storage().ephemeralVolumeController,

  // Nodes and Pods.
  nodes: () => kubelet().nodesController,
  'node-lifecycle': () => kubelet().nodeLifecycleController,
  scheduler: () => (require('./scheduler') as typeof import('./scheduler')).schedulerController,
  kubelet: () => kubelet().kubeletController,
};

/** The names of all simulated controllers. */
export const SIMULATED_CONTROLLER_NAMES: readonly string[] = Object.keys(SIMULATED_CONTROLLERS);

/** A workload that keeps failing, as one over its quota does, should cost little. */
const RETRY_MS_MAX = 30_000;

/** Loads the selected controllers. Throws a `RangeError` for an unknown name. */
export function loadSimulation(
  parts: Omit<SimulationContext, keyof ControllerContext>,
): ReadonlyMap<string, ControllerFactory> {
  checkNodeOptions(parts.workloads.nodes ?? {});
  const factories = new Map<string, ControllerFactory>();
  for (const name of parts.workloads.controllers ?? SIMULATED_CONTROLLER_NAMES) {
    if (!SIMULATED_CONTROLLER_NAMES.includes(name)) {
      const available = SIMULATED_CONTROLLER_NAMES.join(', ');
      throw new RangeError(
        `Controller ${JSON.stringify(name)} is unknown. Available: ${available}.`,
      );
    }
    const create = (SIMULATED_CONTROLLERS[name] as () => SimulatedController)();
    factories.set(name, (context) => ({
      retryMsMax: RETRY_MS_MAX,
      ...create({ ...context, ...parts, client: podLimitedClient(context) }),
    }));
  }
  return factories;
}

/** Loads the routes for Pod rules and Node failures. */
export function loadRuleRoutes(loopback: Loopback): readonly ControlRoute[] {
  return (require('./rules') as typeof import('./rules')).ruleRoutes(loopback);
}

/** Loads what serves the logs of simulated containers. */
export function loadPodLogs(loopback: Loopback, clock: Clock): PodLogSource {
  return kubelet().simulatedLogs(loopback, clock);
}
