/**
 * The `node-lifecycle` controller does for simulated Nodes what kube-controller-manager's node
 * lifecycle, taint eviction and Pod garbage collection do:
 *
 *   Node fails ─> conditions Unknown ─> taints, Pods not ready ─> eviction after their toleration
 *
 * It learns of a failure from the Node's annotation at once, instead of from missing heartbeats.
 * A key is a Node's name, or `namespace/name` of a Pod.
 */
import {
  conditionOf,
  isPodReady,
  isPodTerminal,
  keyOf,
  NODES,
  PODS,
  sameStatus,
  watch,
  type Controller,
  type EventRecorder,
  type Lister,
  type Node,
  type Pod,
  type PodCondition,
  type PodStatus,
  type Requeue,
} from '../../apiserver/controllers';
import { formatTime, parseTime } from '../../apiserver/machinery/time';
import type { SimulationContext } from '../context';
import { withConditions, withGatedGeneration } from '../pod-conditions';
import { hasFailed, isSimulated } from '../simulated-node';
import { nodeIp } from './addresses';
import { HEALTHY_CONDITIONS, withNodeConditions } from './node-objects';
import { nodeNames } from '../node-options';
import { currentTaints, evictionMs } from './node-taints';
import { REPLICA_LIFE_MS_MIN } from './simulated-container';

const OUT_OF_SERVICE = 'node.kubernetes.io/out-of-service';

/** Lets a deletion in progress finish. Its timestamp is cut to whole seconds. */
const REMOVAL_DELAY_MS = 2_000;

/** How long a Pod's Node may be missing, since it may be about to register. */
const QUARANTINE_MS = 40_000;

/** Half of podgc's period. Clients rely on seeing a deleted, unbound Pod still Pending. */
const COLLECTION_DELAY_MS = 10_000;

const UNKNOWN_CONDITIONS = HEALTHY_CONDITIONS.map(({ type }) => ({
  type,
  status: 'Unknown',
  reason: 'NodeStatusUnknown',
  message: 'Kubelet stopped posting node status.',
}));

const EVICTED: PodCondition = {
  type: 'DisruptionTarget',
  status: 'True',
  reason: 'DeletionByTaintManager',
  message: 'Taint manager: deleting due to NoExecute taint',
};

const ORPHANED: PodCondition = {
  type: 'DisruptionTarget',
  status: 'True',
  reason: 'DeletionByPodGC',
  message: 'PodGC: node no longer exists',
};

export function nodeLifecycleController(context: SimulationContext): Controller {
  const pods = context.lister(PODS);
  const lifecycle = new NodeLifecycle(context);
  return {
    for: NODES,
    watches: [
      watch(PODS, (pod) =>
        (pod.spec.nodeName ?? pod.metadata.deletionTimestamp) === undefined ? [] : [keyOf(pod)],
      ),
      watch(NODES, ({ metadata }) => pods.onNode(metadata.name).map(keyOf)),
    ],
    reconcile: (key) => (key.includes('/') ? lifecycle.syncPod(key) : lifecycle.syncNode(key)),
  };
}

/**
 * Whether a deleted Pod only awaits its removal. The API server sets a grace period of 0 and
 * removes the Pod in two writes. If it fails between them, the Pod's owner waits forever.
 */
function awaitsRemoval({ metadata }: Pod): boolean {
  return metadata.deletionGracePeriodSeconds === 0 && (metadata.finalizers ?? []).length === 0;
}

function isOutOfService(node: Node): boolean {
  const isTainted = node.spec.taints?.some(({ key }) => key === OUT_OF_SERVICE) === true;
  return isTainted && conditionOf(node, 'Ready')?.status !== 'True';
}

/** The timers of a Pod that has a Node. As in Kubernetes, they start again after a restart. */
interface Timers {
  readonly uid: string;
  /** The earliest eviction. Set when the Pod is first seen on its Node. */
  evictableMs?: number;
  evictionMs?: number;
  orphanedMs?: number;
}

class NodeLifecycle {
  readonly #timers = new Map<string, Timers>();
  readonly #context: SimulationContext;
  readonly #nodes: Lister<Node>;
  readonly #pods: Lister<Pod>;
  readonly #events: EventRecorder;
  readonly #evictionEvents: EventRecorder;

  constructor(context: SimulationContext) {
    this.#context = context;
    this.#nodes = context.lister(NODES);
    this.#pods = context.lister(PODS);
    this.#events = context.recorder('node-controller');
    this.#evictionEvents = context.recorder('taint-eviction-controller');
  }

  async syncNode(name: string): Promise<undefined> {
    const node = this.#nodes.get(name);
    if (node === undefined || !isSimulated(node)) return;
    const { client } = this.#context;
    if (hasFailed(node) && conditionOf(node, 'Ready')?.status !== 'Unknown') {
      const conditions = withNodeConditions(node.status, UNKNOWN_CONDITIONS, this.#now());
      await client.updateStatus(NODES, { ...node, status: { ...node.status, conditions } });
      this.#events.normal(node, 'NodeNotReady', `Node ${name} status is now: NodeNotReady`);
      return;
    }
    const spec = { ...node.spec, taints: currentTaints(node, this.#now()) };
    if (!sameStatus(spec, node.spec)) await client.update(NODES, { ...node, spec });
  }

  async syncPod(key: string): Promise<Requeue | undefined> {
    const pod = this.#pods.get(key);
    if (pod?.metadata.uid !== this.#timers.get(key)?.uid) this.#timers.delete(key);
    if (pod === undefined) return undefined;
    if (awaitsRemoval(pod)) return this.#finishRemoval(pod);
    const isDeleted = pod.metadata.deletionTimestamp !== undefined;
    if (pod.spec.nodeName === undefined) return isDeleted ? this.#collectUnbound(pod) : undefined;
    const timers = this.#timers.getOrInsert(key, { uid: pod.metadata.uid });
    const node = this.#nodes.get(pod.spec.nodeName);
    if (node === undefined) return this.#collectOrphan(pod, pod.spec.nodeName, timers);
    delete timers.orphanedMs;
    if (isSimulated(node) && hasFailed(node) && isPodReady(pod)) {
      await this.#setConditions(pod, [{ type: 'Ready', status: 'False' }]);
      this.#events.warning(pod, 'NodeNotReady', 'Node is not ready');
      return undefined;
    }
    if (isDeleted && isOutOfService(node)) return this.#remove(pod, []);
    return isSimulated(node) ? this.#evict(pod, node, timers) : undefined;
  }

  async #collectUnbound(pod: Pod): Promise<Requeue | undefined> {
    const deletedMs = parseTime(pod.metadata.deletionTimestamp ?? '') ?? 0;
    const leftMs = deletedMs + COLLECTION_DELAY_MS - this.#context.clock.wallMs();
    return leftMs > 0 ? { requeueAfterMs: leftMs } : this.#remove(pod, []);
  }

  async #collectOrphan(pod: Pod, name: string, timers: Timers): Promise<Requeue | undefined> {
    const registersAgain = nodeNames(this.#context.workloads.nodes).includes(name);
    // Only the address shows that the Node was a simulated one.
    const isGone = !registersAgain && pod.status.hostIP === nodeIp(name);
    const nowMs = this.#context.clock.wallMs();
    const leftMs = (timers.orphanedMs ??= nowMs) + QUARANTINE_MS - nowMs;
    if (!isGone && leftMs > 0) return { requeueAfterMs: leftMs };
    // The lister also lacks a Node that is undecodable, and then this read fails.
    if (await this.#context.client.get(NODES, name)) return { requeueAfterMs: QUARANTINE_MS };
    return this.#remove(pod, [ORPHANED]);
  }

  async #evict(pod: Pod, node: Node, timers: Timers): Promise<Requeue | undefined> {
    const nowMs = this.#context.clock.wallMs();
    const dueMs = evictionMs(pod, node, nowMs);
    const announce = (action: string): void => {
      this.#evictionEvents.normal(pod, 'TaintManagerEviction', `${action} Pod ${keyOf(pod)}`);
    };
    // The successor of a Pod that came despite the taint will come too.
    timers.evictableMs ??= dueMs === Infinity ? 0 : nowMs + REPLICA_LIFE_MS_MIN;
    const isDeleted = pod.metadata.deletionTimestamp !== undefined;
    if (dueMs === Infinity) {
      if (timers.evictionMs !== undefined && !isDeleted) announce('Cancelling deletion of');
      delete timers.evictionMs;
      return undefined;
    }
    // k8s: only a taint that is not tolerated at all moves an eviction that has been scheduled.
    if (timers.evictionMs === undefined || dueMs === -Infinity) timers.evictionMs = dueMs;
    const leftMs = Math.max(timers.evictionMs, timers.evictableMs) - nowMs;
    if (leftMs > 0) return { requeueAfterMs: leftMs };
    const isMarked = conditionOf(pod, EVICTED.type)?.status === 'True';
    if (isMarked && isDeleted) return undefined;
    await this.#setConditions(pod, [EVICTED]);
    if (!isDeleted) await this.#context.client.delete(PODS, pod);
    announce('Marking for deletion');
    return undefined;
  }

  async #finishRemoval(pod: Pod): Promise<Requeue | undefined> {
    const { client, clock } = this.#context;
    const markedMs = parseTime(pod.metadata.deletionTimestamp ?? '') ?? 0;
    const leftMs = markedMs + REMOVAL_DELAY_MS - clock.wallMs();
    if (leftMs > 0) return { requeueAfterMs: leftMs };
    await client.delete(PODS, pod, { gracePeriodSeconds: 0 });
    return undefined;
  }

  /** Ends and removes a Pod that no kubelet will. */
  async #remove(pod: Pod, conditions: readonly PodCondition[]): Promise<undefined> {
    if (!isPodTerminal(pod)) await this.#setConditions(pod, conditions, 'Failed');
    if (pod.metadata.deletionGracePeriodSeconds === 0) return;
    await this.#context.client.delete(PODS, pod, { gracePeriodSeconds: 0 });
  }

  async #setConditions(
    pod: Pod,
    updates: readonly PodCondition[],
    phase: PodStatus['phase'] = pod.status.phase,
  ): Promise<void> {
    const conditions = withConditions(pod, updates, this.#now());
    const status = withGatedGeneration({ ...pod.status, phase, conditions }, this.#context.gates);
    await this.#context.client.updateStatus(PODS, { ...pod, status });
  }

  #now(): string {
    return formatTime(this.#context.clock.wallMs());
  }
}
