/** Scenarios for taints and zones. Each has its own Nodes, and leaves no choice among them. */
import {
  DAEMON_SETS,
  NODES,
  PODS,
  REPLICA_SETS,
  SERVICES,
  type PodSpec,
  type Taint,
  type Toleration,
} from '../../../apiserver/controllers';
import type { JsonObject } from '../../../apiserver/machinery/object';
import type { Random } from '../../../base/ports/random';
import {
  create,
  LABELS,
  named,
  onNodes,
  PORTS,
  remove,
  SELECTOR,
  template,
  together,
  ZONE,
  type Step,
} from './scenario';

const KEY = 'example.com/reason';
const EFFECTS = ['NoSchedule', 'NoExecute', 'NoExecute', 'PreferNoSchedule'] as const;

function changeNode(name: string, spec: JsonObject): Step {
  return {
    title: `patch Node ${name} ${JSON.stringify(spec)}`,
    run: (client) => client.patch(NODES, { metadata: { name } }, { spec }),
  };
}

/** Kubernetes counts a DaemonSet's Nodes again only if it has another reason to look at the set. */
const touchDaemonSet: Step['run'] = async (client, namespace) => {
  for (const set of await client.list(DAEMON_SETS, { namespace })) {
    const touches = String(Number(set.metadata.annotations?.['touches'] ?? 0) + 1);
    await client.patch(DAEMON_SETS, set, { metadata: { annotations: { touches } } });
  }
};

function tolerationOf(random: Random): Toleration {
  return random.pick<Toleration>([
    { key: 'example.com/other', operator: 'Exists' },
    { key: KEY, operator: 'Exists' },
    { key: KEY, value: 'repair' },
    { key: KEY, value: 'repair', effect: 'NoExecute' },
    { operator: 'Exists', effect: 'NoSchedule' },
  ]);
}

/** Taints come and go under a DaemonSet, a ReplicaSet and a Pod with a limited toleration. */
export function* taints(random: Random, nodes: readonly string[]): Iterable<Step> {
  const [first = '', second = ''] = nodes;
  const tolerating = (on: readonly string[], toleration = tolerationOf(random)) =>
    template('app:1', { affinity: onNodes(on), tolerations: [toleration] });
  const labelled = (app: string, on: readonly string[]): JsonObject => ({
    selector: { matchLabels: { app } },
    template: { ...tolerating(on), metadata: { labels: { app } } },
  });
  const tolerationSeconds = random.pick([0, 1, 3600]);
  const limited = { key: KEY, operator: 'Exists', effect: 'NoExecute', tolerationSeconds } as const;
  yield together(
    create(DAEMON_SETS, labelled('daemon', nodes)),
    named('replica', create(REPLICA_SETS, { replicas: 2, ...labelled('replica', [first]) })),
    create(PODS, { ...tolerating([first], limited).spec }),
  );
  for (let choice = 0; ; choice = random.below(5)) {
    const node = random.pick([first, first, second]);
    const value = random.pick(['repair', 'upgrade']);
    const taint: Taint = { key: KEY, value, effect: random.pick(EFFECTS) };
    const change = changeNode(node, {
      taints: choice < 3 ? [taint] : null,
      unschedulable: choice === 3,
    });
    yield { ...change, refresh: touchDaemonSet, waitMs: 2_000 };
  }
}

/** Replicas spread over zones of which one is closed and then opened, behind a zonal Service. */
export function* zones(random: Random, nodes: readonly string[]): Iterable<Step> {
  const term = { labelSelector: SELECTOR, topologyKey: ZONE };
  const spread = { ...term, maxSkew: 1, whenUnsatisfiable: 'DoNotSchedule' } as const;
  const affinity = onNodes(nodes);
  const podAntiAffinity = { requiredDuringSchedulingIgnoredDuringExecution: [term] };
  const constraints: readonly Partial<PodSpec>[] = [
    { topologySpreadConstraints: [spread] },
    { topologySpreadConstraints: [{ ...spread, nodeTaintsPolicy: 'Honor' }] },
    { topologySpreadConstraints: [{ ...spread, minDomains: 4 }] },
    { affinity: { ...affinity, podAntiAffinity } },
    { nodeSelector: { [ZONE]: random.pick(['zone-a', 'zone-b', 'zone-d']) } },
  ];
  const trafficDistribution = random.pick([undefined, 'PreferClose', 'PreferSameNode']);
  let setUp = [create(SERVICES, { selector: LABELS, ports: PORTS, trafficDistribution })];
  for (; ; setUp = []) {
    const node = random.pick(nodes);
    const closed = random.pick<JsonObject>([
      { taints: [{ key: KEY, effect: 'NoSchedule' }] },
      { unschedulable: true },
    ]);
    const constrained = template('app:1', { affinity, ...random.pick(constraints) });
    yield together(...setUp, changeNode(node, closed));
    yield create(REPLICA_SETS, { replicas: 6, selector: SELECTOR, template: constrained });
    yield changeNode(node, { taints: null, unschedulable: false });
    yield remove(REPLICA_SETS, 'Background');
  }
}

/**
 * Leaves one waiting Pod. With two, Kubernetes gives freed room to the one whose backoff ends
 * first. If that has the lower priority, it is then preempted.
 */
const keepOneWaitingPod: Step = {
  title: 'delete the waiting Pods but one',
  run: async (client, namespace) => {
    const pods = await client.list(PODS, { namespace });
    const waiting = pods.filter(({ spec }) => spec.nodeName === undefined);
    for (const pod of waiting.slice(0, -1)) await client.delete(PODS, pod);
  },
};

/** Pods of different priorities and sizes compete for one Node. */
export function* preemption(random: Random, [node = '']: readonly string[]): Iterable<Step> {
  const slots = (count: number) => ({ 'example.com/slot': String(count) });
  const status = { capacity: slots(6), allocatable: slots(6) };
  const pod = (value: number, size: number): Step => {
    const name = `class-${random.below(1e9)}`;
    const containers = [{ name: 'main', image: 'app:1', resources: { limits: slots(size) } }];
    const path = '/apis/scheduling.k8s.io/v1/priorityclasses';
    const createClass: Step = {
      title: `create PriorityClass ${name}`,
      run: (client) => client.send({ method: 'POST', path, body: { metadata: { name }, value } }),
    };
    const spec = { containers, affinity: onNodes([node]), priorityClassName: name };
    return together(createClass, named(`pod-${value}`, create(PODS, spec)));
  };
  const addSlots: Step = {
    title: `give Node ${node} six slots`,
    run: (client) =>
      client.patch(NODES, { metadata: { name: node } }, { status }, { subresource: 'status' }),
  };
  yield together(addSlots, pod(100, 1), pod(200, 3), pod(300, 2));
  // No two priorities are equal, or the start times would choose the victims.
  for (let i = 1; ; i++) {
    yield together(keepOneWaitingPod, pod(100 * random.below(6) + i, 1 + random.below(4)));
  }
}
