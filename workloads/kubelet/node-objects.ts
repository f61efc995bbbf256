/** A simulated Node as its kubelet registers and reports it. Pure. */
import {
  type Draft,
  type Node,
  type NodeCondition,
  type NodeStatus,
} from '../../apiserver/controllers';
import type { FeatureGates } from '../../apiserver/features';
import { canonicalQuantity } from '../../apiserver/machinery/quantity';
import { CONTROL_PLANE, nodeName, SIMULATED_LABEL, ZONE_LABEL } from '../simulated-node';
import { nodeIp } from './addresses';
import { digestOf } from './container-id';
import { NODE_DEFAULTS, podCidrOf, type NamedNode, type NodeOptions } from '../node-options';

const ZONES = ['zone-a', 'zone-b', 'zone-c'];
/** A fixed platform, so that a test's outcome does not depend on where it runs. */
const PLATFORM = { operatingSystem: 'linux', architecture: 'amd64' };

/** The conditions of a working Node. */
export const HEALTHY_CONDITIONS: readonly NodeCondition[] = [
  {
    type: 'MemoryPressure',
    status: 'False',
    reason: 'KubeletHasSufficientMemory',
    message: 'kubelet has sufficient memory available',
  },
  {
    type: 'DiskPressure',
    status: 'False',
    reason: 'KubeletHasNoDiskPressure',
    message: 'kubelet has no disk pressure',
  },
  {
    type: 'PIDPressure',
    status: 'False',
    reason: 'KubeletHasSufficientPID',
    message: 'kubelet has sufficient PID available',
  },
  {
    type: 'Ready',
    status: 'True',
    reason: 'KubeletReady',
    message: 'kubelet is posting ready status',
  },
];

/** What the status of a Node depends on. */
export interface NodeFacts {
  readonly options: NodeOptions;
  readonly gates: FeatureGates;
  readonly now: string;
}

/** The Node with this number, counted from 1. */
export function newNode(number: number, facts: NodeFacts): Draft<Node> {
  const { name, labels: own, taints } = facts.options.named?.[number - 1] ?? numberedNode(number);
  const labels = {
    [SIMULATED_LABEL]: 'true',
    'kubernetes.io/hostname': name,
    'kubernetes.io/os': PLATFORM.operatingSystem,
    'kubernetes.io/arch': PLATFORM.architecture,
    'beta.kubernetes.io/os': PLATFORM.operatingSystem,
    'beta.kubernetes.io/arch': PLATFORM.architecture,
    ...own,
  };
  const podCIDR = podCidrOf(facts.options, name);
  return {
    metadata: { name, labels },
    spec: {
      ...(podCIDR !== undefined && { podCIDR, podCIDRs: [podCIDR] }),
      ...(taints.length > 0 && { taints }),
    },
    status: healthyStatus(name, {}, facts),
  };
}

function numberedNode(number: number): NamedNode {
  const labels = {
    'topology.kubernetes.io/region': 'keelson',
    [ZONE_LABEL]: ZONES[(number - 1) % ZONES.length] as string,
    // Without its taint, as on a cluster of one Node.
    ...(number === 1 && { [CONTROL_PLANE]: '' }),
  };
  return { name: nodeName(number), labels, taints: [] };
}

/** The size of every Node that the simulation registers. */
export function nodeSize(options: NodeOptions): Readonly<Record<string, string>> {
  const {
    cpu = NODE_DEFAULTS.cpu,
    memory = NODE_DEFAULTS.memory,
    pods = NODE_DEFAULTS.pods,
  } = options;
  return Object.fromEntries(
    Object.entries({ cpu, memory, pods: String(pods) }).map(([name, amount]) => [
      name,
      canonicalQuantity(amount) ?? amount,
    ]),
  );
}

/** A working Node's status. It keeps other conditions, and resources that are already set. */
export function healthyStatus(name: string, known: NodeStatus, facts: NodeFacts): NodeStatus {
  const capacity = { 'ephemeral-storage': '1Ti', ...nodeSize(facts.options), ...known.capacity };
  const version = `v${facts.gates.kubernetesVersion}.0+keelson`;
  return {
    ...known,
    capacity,
    allocatable: capacity,
    conditions: withNodeConditions(known, HEALTHY_CONDITIONS, facts.now),
    addresses: [
      { type: 'InternalIP', address: nodeIp(name) },
      { type: 'Hostname', address: name },
    ],
    daemonEndpoints: { kubeletEndpoint: { Port: 10250 } },
    nodeInfo: {
      ...PLATFORM,
      machineID: digestOf(name).slice(32),
      systemUUID: '',
      bootID: '',
      kernelVersion: '',
      osImage: 'keelson (simulated)',
      containerRuntimeVersion: 'keelson://simulated',
      kubeletVersion: version,
      kubeProxyVersion: facts.gates.isEnabled('DisableNodeKubeProxyVersion') ? '' : version,
    },
  };
}

/** The Node's conditions, with `updates` replacing those that differ. */
export function withNodeConditions(
  status: NodeStatus,
  updates: readonly NodeCondition[],
  now: string,
): readonly NodeCondition[] {
  const byType = new Map(status.conditions?.map((each) => [each.type, each]));
  for (const update of updates) {
    const old = byType.get(update.type);
    if (old?.status === update.status) continue;
    const lastHeartbeatTime = update.status === 'Unknown' ? old?.lastHeartbeatTime : now;
    byType.set(update.type, { ...update, lastHeartbeatTime, lastTransitionTime: now });
  }
  return [...byType.values()];
}
