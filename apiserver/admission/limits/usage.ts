/**
 * An object's usage of a ResourceQuota, as pure functions. Admission charges it, and a controller
 * recalculates it. k8s: pkg/quota/v1/evaluator.
 */
import {
  amountsAt,
  amountsOfPod,
  largestOf,
  pieces,
  sumOf,
  type Amounts,
} from '../../machinery/amounts';
import { numberAt, objectAt, objectsAt, textAt, valueAt } from '../../machinery/fields';
import {
  groupResourceName,
  type GroupResource,
  type JsonObject,
  type KubernetesObject,
} from '../../machinery/object';
import type { Quantity } from '../../machinery/quantity';
import { parseTime } from '../../machinery/time';

const PIECE = pieces(1);
const OF_CLASS = '.storageclass.storage.k8s.io/';
const OF_DEVICE_CLASS = '.deviceclass.resource.k8s.io/devices';
const DEVICE_CLAIMS = 'resourceclaims.resource.k8s.io';
/** k8s: the most devices that one claim can be allocated, and so the cost of asking for all. */
const DEVICES_MAX = 32;
/** Resources that are counted under their own name as well as under `count/name`. */
const NAMED: ReadonlySet<string> = new Set([
  'configmaps',
  'persistentvolumeclaims',
  'replicationcontrollers',
  'resourcequotas',
  'secrets',
  'services',
]);

/** One object's usage, by quota resource name. `nowMs` is Unix time. */
export function usageOf(resource: GroupResource, object: KubernetesObject, nowMs: number): Amounts {
  const name = groupResourceName(resource);
  const counts: (readonly [string, Quantity])[] = [[`count/${name}`, PIECE]];
  if (NAMED.has(name)) counts.push([name, PIECE]);
  if (name === 'pods' && !isOver(object, nowMs)) counts.push(...usageOfPod(object));
  if (name === 'services') counts.push(...usageOfService(object));
  if (name === 'persistentvolumeclaims') counts.push(...usageOfClaim(object));
  if (name === DEVICE_CLAIMS) counts.push(...usageOfDevices(object));
  return new Map(counts);
}

/** The API resource whose objects consume a quota resource name: `pods`, `widgets.x.io`. */
export function usersOf(name: string): string {
  if (name.startsWith('count/')) return name.slice('count/'.length);
  if (NAMED.has(name)) return name;
  if (name.startsWith('services.')) return 'services';
  if (name.endsWith(OF_DEVICE_CLASS)) return DEVICE_CLAIMS;
  const isStorage = name === 'requests.storage' || name.includes(OF_CLASS);
  return isStorage ? 'persistentvolumeclaims' : 'pods';
}

/** k8s: a pod that has finished or outlived its deletion grace period must not block new pods. */
function isOver({ metadata, ...pod }: KubernetesObject, nowMs: number): boolean {
  if (['Failed', 'Succeeded'].includes(textAt(pod['status'], 'phase'))) return true;
  const { deletionTimestamp, deletionGracePeriodSeconds } = metadata;
  if (deletionTimestamp === undefined || deletionGracePeriodSeconds === undefined) return false;
  return nowMs > (parseTime(deletionTimestamp) ?? nowMs) + deletionGracePeriodSeconds * 1000;
}

function usageOfPod({ spec }: KubernetesObject): readonly (readonly [string, Quantity])[] {
  const asked = { requests: amountsOfPod(spec, 'requests'), limits: amountsOfPod(spec, 'limits') };
  return [['pods', PIECE], ...computeUsage(asked)];
}

/** Requests are counted under two names, limits under one. */
function computeUsage({
  requests,
  limits,
}: {
  readonly requests: Amounts;
  readonly limits: Amounts;
}): readonly (readonly [string, Quantity])[] {
  return [
    ...[...requests].flatMap(([name, amount]): [string, Quantity][] => [
      // An extended resource is counted only under `requests.`.
      ...(name.includes('/') ? [] : [[name, amount] satisfies [string, Quantity]]),
      [`requests.${name}`, amount],
    ]),
    ...[...limits].map(([name, amount]) => [`limits.${name}`, amount] as const),
  ];
}

function usageOfService({ spec }: KubernetesObject): readonly (readonly [string, Quantity])[] {
  const type = textAt(spec, 'type');
  const ports = objectsAt(spec, 'ports');
  const isBalanced = type === 'LoadBalancer';
  const hasOwnPorts = isBalanced && valueAt(spec, 'allocateLoadBalancerNodePorts') === false;
  const open = hasOwnPorts ? ports.filter((port) => (numberAt(port, 'nodePort') ?? 0) > 0) : ports;
  const isOpen = isBalanced || type === 'NodePort';
  return [
    ['services.nodeports', pieces(isOpen ? open.length : 0)],
    ['services.loadbalancers', pieces(isBalanced ? 1 : 0)],
  ];
}

function usageOfClaim(claim: KubernetesObject): readonly (readonly [string, Quantity])[] {
  // A request that was lowered after a failed expansion frees nothing.
  const asked = largestOf([
    amountsAt(claim, 'spec', 'resources', 'requests'),
    amountsAt(claim, 'status', 'allocatedResources'),
  ]).get('storage');
  const name =
    claim.metadata.annotations?.['volume.beta.kubernetes.io/storage-class'] ??
    textAt(claim, 'spec', 'storageClassName');
  const storage = asked === undefined ? [] : ([['requests.storage', asked]] as const);
  if (name === '') return storage;
  const ofClass = [...storage, ['persistentvolumeclaims', PIECE] as const];
  return [
    ...storage,
    ...ofClass.map(([what, amount]) => [name + OF_CLASS + what, amount] as const),
  ];
}

/**
 * A claim's devices by class. Among a request's alternatives, the largest count of a class wins.
 */
function usageOfDevices({ spec }: KubernetesObject): Amounts {
  const amounts = (request: JsonObject): Amounts => {
    const isAll = textAt(request, 'allocationMode') === 'All';
    const count = pieces(isAll ? DEVICES_MAX : (numberAt(request, 'count') ?? 0));
    return new Map([[textAt(request, 'deviceClassName') + OF_DEVICE_CLASS, count]]);
  };
  return sumOf(
    objectsAt(spec, 'devices', 'requests').map((request) => {
      const alternatives = objectsAt(request, 'firstAvailable');
      if (alternatives.length > 0) return largestOf(alternatives.map(amounts));
      return amounts(objectAt(request, 'exactly'));
    }),
  );
}

const DEMANDED = ['cpu', 'memory'].flatMap((name) => [name, `requests.${name}`, `limits.${name}`]);

/**
 * The resources that the quota limits but containers omit, as `cpu for: a,b; memory for: a`; empty
 * if there are none. k8s calls this requirement a historical mistake, but keeps it.
 */
export function unsaidAmounts(limited: readonly string[], pod: KubernetesObject): string {
  const saidBy = (owner: JsonObject): ReadonlySet<string> => {
    const of = (which: string): Amounts => amountsAt(owner, 'resources', which);
    const usage = computeUsage({ requests: of('requests'), limits: of('limits') });
    return new Set(usage.map(([name]) => name));
  };
  const ofPod = saidBy(objectAt(pod, 'spec'));
  const containers = ['containers', 'initContainers'].flatMap((kind) =>
    objectsAt(pod, 'spec', kind),
  );
  const said = new Map(containers.map((each) => [textAt(each, 'name'), saidBy(each)]));
  return DEMANDED.filter((name) => limited.includes(name) && !ofPod.has(name))
    .sort()
    .flatMap((name) => {
      const silent = [...said].filter(([, names]) => !names.has(name)).map(([each]) => each);
      return silent.length === 0 ? [] : [`${name} for: ${silent.sort().join(',')}`];
    })
    .join('; ');
}
