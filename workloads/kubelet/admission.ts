/** Whether a Pod fits its Node, with the kubelet's reasons (k8s: kubelet/lifecycle). Pure. */
import type { Node, Pod } from '../../apiserver/controllers';
import { amountsAt } from '../../apiserver/machinery/amounts';
import {
  ALL_ADDRESSES,
  hostPortsOf,
  matchesNodeAffinity,
  requestsOf,
  untoleratedTaint,
} from '../scheduler';
import { howToProvide, provides } from './node-provisions';

/** Why a Pod is rejected, or has to wait. */
export interface Refusal {
  readonly reason: string;
  readonly message: string;
}

/** A Node and what its other Pods occupy. */
export interface Occupancy {
  readonly node: Node;
  readonly others: readonly Pod[];
  /** The sum of the other Pods' requests for a resource, in billionths. */
  readonly used: (resource: string) => bigint;
}

const OS_LABEL = 'kubernetes.io/os';
const CHECKED_FIRST = ['pods', 'cpu', 'memory', 'ephemeral-storage'];
const SAFE_SYSCTLS = [
  'kernel.shm_rmid_forced',
  ...[
    'ip_local_port_range',
    'ip_local_reserved_ports',
    'ip_unprivileged_port_start',
    'ping_group_range',
    'tcp_fin_timeout',
    'tcp_keepalive_intvl',
    'tcp_keepalive_probes',
    'tcp_keepalive_time',
    'tcp_rmem',
    'tcp_syncookies',
    'tcp_wmem',
  ].map((name) => `net.ipv4.${name}`),
];

/** The first reason to reject a new Pod. */
export function rejectionOf(pod: Pod, occupancy: Occupancy): Refusal | undefined {
  const { node, others } = occupancy;
  return (
    sysctlRefusal(pod, node) ??
    systemRefusal(pod, node) ??
    shortageOf(pod, occupancy) ??
    predicateRefusal(pod, node, others)
  );
}

/** The first resource that the Pod requests more of than is free. */
export function shortageOf(pod: Pod, { node, used }: Occupancy): Refusal | undefined {
  const requests = requestsOf(pod);
  const allocatable = amountsAt(node.status, 'allocatable');
  for (const name of new Set([...CHECKED_FIRST, ...requests.keys()])) {
    const requested = requests.get(name);
    // A user's Node may not have reported its size yet, and an extended resource that it does not
    // know may belong to the whole cluster.
    const isKnown = allocatable.has(name) || name.startsWith('hugepages-');
    if (requested === undefined || !isKnown) continue;
    const taken = used(name);
    const capacity = allocatable.get(name)?.nanos ?? 0n;
    if (requested + taken <= capacity) continue;
    const amounts = `requested: ${inUnits(name, requested)}, used: ${inUnits(name, taken)}, capacity: ${inUnits(name, capacity)}`;
    return {
      reason: `OutOf${name}`,
      message: `Node didn't have enough resource: ${name}, ${amounts}`,
    };
  }
  return undefined;
}

/** An amount as the kubelet prints it: millicores, bytes or pieces. */
export function inUnits(resource: string, nanos: bigint): string {
  const unit = resource === 'cpu' ? 1_000_000n : 1_000_000_000n;
  return String((nanos + unit - 1n) / unit);
}

function sysctlRefusal({ spec }: Pod, node: Node): Refusal | undefined {
  const name = spec.securityContext?.sysctls
    ?.map((each) => withDots(each.name))
    .find((each) => !SAFE_SYSCTLS.includes(each) && !provides(node, each));
  if (name === undefined) return undefined;
  const message = `forbidden sysctl: "${name}" not allowlisted${howToProvide(name)}`;
  return { reason: 'SysctlForbidden', message };
}

/** A sysctl's name in dotted form. If its first separator is a slash, slashes and dots swap. */
function withDots(name: string): string {
  if (/[./]/.exec(name)?.[0] !== '/') return name;
  return name.replace(/[./]/g, (separator) => (separator === '/' ? '.' : '/'));
}

function systemRefusal({ metadata, spec }: Pod, node: Node): Refusal | undefined {
  const system = node.metadata.labels?.[OS_LABEL] ?? 'linux';
  if ((metadata.labels?.[OS_LABEL] ?? system) !== system) {
    return {
      reason: 'PodOSSelectorNodeLabelDoesNotMatch',
      message: `Failed to admit pod as the \`${OS_LABEL}\` label doesn't match node label`,
    };
  }
  if ((spec.os?.name ?? system) === system) return undefined;
  const message = "Failed to admit pod as the OS field doesn't match node OS";
  return { reason: 'PodOSNotSupported', message };
}

function predicateRefusal(pod: Pod, node: Node, others: readonly Pod[]): Refusal | undefined {
  const failed = (reason: string, cause: string): Refusal => ({
    reason,
    message: `Predicate ${reason} failed: node(s) ${cause}`,
  });
  if (!matchesNodeAffinity(pod.spec, node)) {
    return failed('NodeAffinity', "didn't match Pod's node affinity/selector");
  }
  const hasTakenPort = hostPortsOf(pod).some(({ port, address }) =>
    others
      .flatMap(hostPortsOf)
      .filter((each) => each.port === port)
      .some((each) => address === ALL_ADDRESSES || [address, ALL_ADDRESSES].includes(each.address)),
  );
  if (hasTakenPort)
    return failed('NodePorts', "didn't have free ports for the requested pod ports");
  return (
    untoleratedTaint(pod.spec.tolerations, node.spec.taints, ['NoExecute']) &&
    failed('TaintToleration', "had taints that the pod didn't tolerate")
  );
}
