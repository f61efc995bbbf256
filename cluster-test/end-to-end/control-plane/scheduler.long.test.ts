/**
 * Compares the simulated decisions with kube-scheduler's. Random Pods are created one at
 * a time for the real one, and `chooseNode` gets the same state. It must accept the Node that
 * kube-scheduler took, or else give the same reasons why none fits.
 */
import t from 'tap';
import { conditionOf, type Node, type Pod } from '../../../apiserver/controllers';
import { chooseNode } from '../../../workloads/scheduler/choose-node';
import { Placements } from '../../../workloads/scheduler/placements';
import { SIMULATED_LABEL, ZONE_LABEL } from '../../../workloads/simulated-node';
import { SeededRandom, type Random } from '../../../base/ports/random';
import { startKeelson } from '../../../testing';
import { missingPrograms, runDuringTest } from '../../launch/programs';

/** kube-scheduler breaks ties at random, so a rare reason can take more than the minimum. */
const PODS = { min: 400, max: 10_000 };
const REASONS = 13;
const HOST = 'kubernetes.io/hostname';
const REQUIRED = 'requiredDuringSchedulingIgnoredDuringExecution';
const APPS = ['a', 'b', 'c'];
const NAMESPACES = ['default', 'kube-public'];

const NODE_TRAITS = [
  { labels: { [ZONE_LABEL]: 'east', cores: '4' } },
  { labels: { [ZONE_LABEL]: 'east', cores: '16' } },
  { labels: { [ZONE_LABEL]: 'west' } },
  { labels: { [ZONE_LABEL]: 'west' }, spec: { unschedulable: true } },
  { labels: { [ZONE_LABEL]: 'north' }, spec: { taints: [{ key: 'gpu', effect: 'NoSchedule' }] } },
  { labels: {} },
];

function randomPod(random: Random, name: string): object {
  const maybe = (odds: number, fields: () => object) => (random.unit() < odds ? fields() : {});
  const topologyKey = () => random.pick([HOST, ZONE_LABEL]);
  const labelSelector = () => random.pick([...APPS.map((app) => ({ matchLabels: { app } })), {}]);
  const term = () => ({
    topologyKey: topologyKey(),
    labelSelector: labelSelector(),
    ...maybe(0.3, () => random.pick([{ namespaceSelector: {} }, { namespaces: ['default'] }])),
  });
  const terms = () => ({ [REQUIRED]: random.pick([[term()], [term()], [term(), term()]]) });
  const nodeTerm = () =>
    random.pick([
      { matchExpressions: [{ key: 'cores', operator: random.pick(['Gt', 'Lt']), values: ['8'] }] },
      { matchExpressions: [{ key: ZONE_LABEL, operator: 'NotIn', values: ['east'] }] },
      { matchFields: [{ key: 'metadata.name', operator: 'In', values: [`n${random.below(6)}`] }] },
    ]);
  const spread = () => ({
    maxSkew: 1 + random.below(2),
    topologyKey: topologyKey(),
    whenUnsatisfiable: 'DoNotSchedule',
    labelSelector: labelSelector(),
    nodeAffinityPolicy: random.pick(['Honor', 'Ignore']),
    nodeTaintsPolicy: random.pick(['Honor', 'Ignore']),
    ...maybe(0.2, () => ({ minDomains: 4 })),
  });
  const requests = () => ({
    cpu: random.pick(['500m', '2', '5']),
    memory: random.pick(['1Gi', '6Gi']),
  });
  const container = {
    name: 'app',
    image: 'app',
    ...maybe(0.4, () => ({ resources: { requests: requests() } })),
    ...maybe(0.2, () => ({ ports: [{ containerPort: 80, hostPort: 80 }] })),
  };
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name, namespace: random.pick(NAMESPACES), labels: { app: random.pick(APPS) } },
    spec: {
      containers: [container],
      affinity: {
        ...maybe(0.25, () => ({ podAffinity: terms() })),
        ...maybe(0.2, () => ({ podAntiAffinity: terms() })),
        ...maybe(0.3, () => ({
          nodeAffinity: { [REQUIRED]: { nodeSelectorTerms: [nodeTerm()] } },
        })),
      },
      ...maybe(0.4, () => ({ topologySpreadConstraints: [spread()] })),
      ...maybe(0.3, () => ({
        tolerations: [random.pick([{ operator: 'Exists' }, { key: 'gpu' }])],
      })),
    },
  };
}

/** Only the Pod's Node counts as simulated, so it is chosen if it fits. */
function decide(pod: Pod, nodes: readonly Node[], placements: Placements): string {
  const marked = nodes.map(({ metadata, ...node }): [string, Node] => {
    const isTaken = metadata.name === pod.spec.nodeName;
    const labels = { ...metadata.labels, [SIMULATED_LABEL]: String(isTaken) };
    return [metadata.name, { ...node, metadata: { ...metadata, labels } }];
  });
  const none = () => undefined;
  const lookups = { claim: none, volume: none, volumes: () => [], storageClass: none };
  const view = { ...lookups, nodes: new Map(marked), placements, namespaceLabels: () => ({}) };
  const decision = chooseNode(pod, view);
  return decision.kind === 'chosen' ? decision.node : decision.message;
}

const skip = missingPrograms('kube-scheduler');

void t.test('decisions and reasons match those of kube-scheduler', { skip }, async (t) => {
  const k = await startKeelson();
  const nodes: Node[] = [];
  for (const [i, { labels, spec }] of NODE_TRAITS.entries()) {
    const metadata = { name: `n${i}`, labels: { ...labels, [HOST]: `n${i}` } };
    const capacity = { cpu: '4', memory: '8Gi', pods: '3' };
    const status = { capacity, conditions: [{ type: 'Ready', status: 'True' }] };
    const body = JSON.stringify({ metadata, spec, status });
    await k.fetch('/api/v1/nodes', { method: 'POST', body });
    const target = { resource: 'nodes', name: metadata.name };
    nodes.push(
      await k.waitFor<Node>(target, (node) => !JSON.stringify(node.spec).includes('not-ready')),
    );
  }
  const flags = [`--kubeconfig=${k.kubeconfigPath}`, '--leader-elect=false', '--secure-port=0'];
  const stopScheduler = runDuringTest(t, ['kube-scheduler', ...flags], t.testdir());
  const random = new SeededRandom('scheduler');
  const placements = new Placements();
  const placed: Pod[] = [];
  const reasons = new Set<string>();
  const isDecided = (pod: Pod) => conditionOf(pod, 'PodScheduled');
  for (let i = 0; i < (reasons.size < REASONS ? PODS.max : PODS.min); i++) {
    const created = await k.apply<Pod>(randomPod(random, `pod-${i}`));
    const pod = await k.waitFor<Pod>(created, isDecided, { timeoutMs: 60_000 });
    const [message = ''] = /^.*?\.(?= |$)/.exec(isDecided(pod)?.message ?? '') ?? [];
    t.equal(decide(pod, nodes, placements), pod.spec.nodeName ?? message, JSON.stringify(pod.spec));
    for (const [reason] of message.matchAll(/(?<=\d )[^\d,:]+(?=[,.])/g)) reasons.add(reason);
    if (pod.spec.nodeName === undefined) await k.delete(pod);
    else placements.set(pod.metadata.name, pod, pod.spec.nodeName);
    if (pod.spec.nodeName !== undefined) placed.push(pod);
    for (const old of placed.length > 8 ? placed.splice(random.below(placed.length), 1) : []) {
      await k.delete(old, { gracePeriodSeconds: 0 });
      placements.delete(old.metadata.name);
    }
  }
  t.equal(reasons.size, REASONS, [...reasons].join('\n'));
  await stopScheduler();
  await k.stop();
});
