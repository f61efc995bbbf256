/**
 * The `scheduler` controller. A decision is synchronous and enters {@link Placements} before its
 * binding is sent, and its volumes are reserved likewise, so concurrent workers never claim the
 * same capacity. A Pod that does not fit is tried again only after a change that could help; there
 * is no timer.
 */
import {
  conditionOf,
  isPodTerminal,
  keyIn,
  keyOf,
  NAMESPACES,
  NODES,
  PERSISTENT_VOLUME_CLAIMS,
  PERSISTENT_VOLUMES,
  POD_DISRUPTION_BUDGETS,
  PODS,
  settleAll,
  STORAGE_CLASSES,
  watch,
  watchChanges,
  type Client,
  type Controller,
  type EventRecorder,
  type Lister,
  type Node,
  type PersistentVolume,
  type PersistentVolumeClaim,
  type Pod,
  type PodCondition,
  type PodDisruptionBudget,
  type Watch,
} from '../../apiserver/controllers';
import { formatTime } from '../../apiserver/machinery/time';
import type { SimulationContext } from '../context';
import { withConditions, withGatedGeneration } from '../pod-conditions';
import { AssumedObjects } from './assumed-objects';
import { chooseNode, type Decision } from './choose-node';
import type { ClusterView } from './cluster-view';
import { claimsOf, priorityOf } from './demand';
import { Placements } from './placements';
import { choosePreemption, type Preemption } from './preemption';
import type { Reservation } from './volumes';

const SCHEDULER_NAME = 'default-scheduler';

const PREEMPTED: PodCondition = {
  type: 'DisruptionTarget',
  status: 'True',
  reason: 'PreemptionByScheduler',
  message: `${SCHEDULER_NAME}: preempting to accommodate a higher priority pod`,
};

/** Keys that requeue waiting Pods. The queue merges a burst of changes into one pass. */
const RETRY_ALL = '#all';
const RETRY_ATTRACTED = '#attracted';

interface Outcome {
  readonly decision: Decision;
  readonly preemption: Preemption | undefined;
  /** The chosen or nominated Node. */
  readonly node: string | undefined;
}

export function schedulerController(context: SimulationContext): Controller {
  const scheduler = new PodScheduler(context);
  return { watches: scheduler.watches, workers: 16, reconcile: (key) => scheduler.reconcile(key) };
}

class PodScheduler {
  readonly watches: readonly Watch[];
  readonly #context: SimulationContext;
  readonly #client: Client;
  readonly #events: EventRecorder;
  readonly #pods: Lister<Pod>;
  readonly #nodes: Lister<Node>;
  readonly #budgets: Lister<PodDisruptionBudget>;
  readonly #claims: AssumedObjects<PersistentVolumeClaim>;
  readonly #volumes: AssumedObjects<PersistentVolume>;
  readonly #lookups: Omit<ClusterView, 'nodes'>;
  readonly #placements = new Placements();
  /** The Pods that did not fit, or wait for a volume. */
  readonly #waiting = new Set<string>();
  /** The Pods that hold a place while their victims stop. */
  readonly #nominated = new Set<string>();
  #sortedNodes: ClusterView['nodes'] | undefined;

  constructor(context: SimulationContext) {
    this.#context = context;
    this.#client = context.client;
    this.#events = context.recorder(SCHEDULER_NAME);
    this.#pods = context.lister(PODS);
    this.#nodes = context.lister(NODES);
    this.#budgets = context.lister(POD_DISRUPTION_BUDGETS);
    const namespaces = context.lister(NAMESPACES);
    this.#claims = new AssumedObjects(context.client, context.lister(PERSISTENT_VOLUME_CLAIMS));
    this.#volumes = new AssumedObjects(context.client, context.lister(PERSISTENT_VOLUMES));
    const classes = context.lister(STORAGE_CLASSES);
    this.#lookups = {
      placements: this.#placements,
      namesTaints: !context.gates.isEnabled('SchedulerHidesTaints'),
      namespaceLabels: (name) => namespaces.get(name)?.metadata.labels ?? {},
      claim: (namespace, name) => this.#claims.get(keyIn(namespace, name)),
      volume: (name) => this.#volumes.get(name),
      volumes: () => this.#volumes.all(),
      storageClass: (name) => classes.get(name),
    };
    const usersOfClaim = this.#pods.index('unscheduled-by-claim', (pod) =>
      isSchedulable(pod)
        ? claimsOf(pod).map(({ name }) => keyIn(pod.metadata.namespace, name))
        : [],
    );
    this.watches = [
      watchChanges(PODS, (previous, current) => this.#podChanged(previous, current)),
      watch(NODES, () => {
        this.#sortedNodes = undefined;
        return [RETRY_ALL];
      }),
      watch(PERSISTENT_VOLUME_CLAIMS, (claim) => usersOfClaim(keyOf(claim)).map(keyOf)),
      watch(PERSISTENT_VOLUMES, () => [RETRY_ALL]),
      watch(STORAGE_CLASSES, () => [RETRY_ALL]),
      watch(NAMESPACES, () => [RETRY_ALL]),
    ];
  }

  async reconcile(key: string): Promise<undefined> {
    if (key === RETRY_ALL || key === RETRY_ATTRACTED) {
      // A Pod that has just been bound may be a victim.
      this.#retry(
        (pod) => key === RETRY_ALL || dependsOnOtherPods(pod) || this.#placements.hasBelow(pod),
      );
      return;
    }
    this.#waiting.delete(key);
    this.#nominated.delete(key);
    const pod = this.#pods.get(key);
    if (pod === undefined || !isSchedulable(pod)) return;
    const reserved = this.#placements.delete(key);
    const view = { ...this.#lookups, nodes: this.#nodesByName(), reserved };
    const { decision, preemption, node } = this.#decide(pod, view);
    if (reserved !== undefined && reserved !== node) this.#context.queue.add(RETRY_ALL);
    if (decision.kind === 'unschedulable') {
      this.#waiting.add(key);
      // The place is held while the victims stop, or their replacements would take it.
      if (node !== undefined) {
        this.#placements.set(key, pod, node);
        this.#nominated.add(key);
      }
      await this.#reportUnschedulable(pod, decision.message, node);
      if (preemption !== undefined) await this.#preempt(pod, preemption);
      return;
    }
    // The place is held during provisioning too, or all volumes would land on one Node.
    this.#placements.set(key, pod, decision.node);
    if (decision.reservation === undefined) {
      await this.#bind(pod, decision.node);
      return;
    }
    this.#waiting.add(key);
    await this.#reserve(decision.reservation);
  }

  /** k8s: a Pod ignores nominations of a lower priority. Those on its Node are decided again. */
  #decide(pod: Pod, view: ClusterView): Outcome {
    const ignored = [...this.#nominated]
      .flatMap((key) => this.#pods.get(key) ?? [])
      .filter((other) => isSchedulable(other) && priorityOf(other) < priorityOf(pod))
      .map((other) => ({ other, place: this.#placements.delete(keyOf(other)) }));
    const decision = chooseNode(pod, view);
    const preemption = decision.kind === 'chosen' ? undefined : this.#choosePreemption(pod, view);
    const node = decision.kind === 'chosen' ? decision.node : preemption?.node;
    for (const { other, place } of ignored) {
      if (place !== undefined) this.#placements.set(keyOf(other), other, place);
      if (place === node) this.#context.queue.add(keyOf(other));
    }
    return { decision, preemption, node };
  }

  #podChanged(previous: Pod | undefined, current: Pod | undefined): readonly string[] {
    const key = keyOf(current ?? (previous as Pod));
    const node = current?.spec.nodeName ?? '';
    if (current !== undefined && node !== '' && !isPodTerminal(current)) {
      const wasPlaced = previous?.spec.nodeName !== undefined;
      const hasChanged = this.#placements.set(key, current, node);
      return hasChanged ? [wasPlaced ? RETRY_ALL : RETRY_ATTRACTED] : [];
    }
    if (current !== undefined && isSchedulable(current)) {
      const isRecreated = previous?.metadata.uid !== current.metadata.uid;
      return isRecreated && this.#placements.delete(key) ? [key, RETRY_ALL] : [key];
    }
    this.#waiting.delete(key);
    this.#nominated.delete(key);
    return this.#placements.delete(key) ? [RETRY_ALL] : [];
  }

  #retry(isAffected: (pod: Pod) => boolean): void {
    const pods = [...this.#waiting].flatMap((key) => this.#pods.get(key) ?? []).filter(isAffected);
    pods.sort((a, b) => priorityOf(b) - priorityOf(a));
    for (const key of pods.map(keyOf)) {
      this.#waiting.delete(key);
      this.#context.queue.add(key);
    }
  }

  #nodesByName(): ClusterView['nodes'] {
    this.#sortedNodes ??= new Map(
      this.#nodes
        .all()
        .map((node) => [node.metadata.name, node] as const)
        .sort(([a], [b]) => a.length - b.length || (a < b ? -1 : 1)),
    );
    return this.#sortedNodes;
  }

  async #bind(pod: Pod, node: string): Promise<void> {
    const key = keyOf(pod);
    try {
      await this.#client.bind(pod, node);
    } catch (error) {
      const isBound = (this.#pods.get(key)?.spec.nodeName ?? '') !== '';
      if (!isBound && this.#placements.delete(key)) this.#context.queue.add(RETRY_ALL);
      throw error;
    }
    this.#events.normal(pod, 'Scheduled', `Successfully assigned ${key} to ${node}`);
    this.#context.queue.add(RETRY_ATTRACTED);
  }

  async #reserve({ volumes, claims }: Reservation): Promise<void> {
    try {
      await settleAll([this.#volumes.update(volumes), this.#claims.update(claims)]);
    } catch (error) {
      // Other Pods may have been rejected for a volume that is still free.
      this.#context.queue.add(RETRY_ALL);
      throw error;
    }
  }

  #choosePreemption(pod: Pod, view: ClusterView): Preemption | undefined {
    const pods = this.#placements.below(pod).flatMap((key) => this.#pods.get(key) ?? []);
    return choosePreemption(pod, view, { pods, budgets: this.#budgets.all() });
  }

  async #preempt({ metadata: { uid } }: Pod, { node, victims }: Preemption): Promise<void> {
    const running = victims.filter(({ metadata }) => metadata.deletionTimestamp === undefined);
    await settleAll(
      running.map(async (victim) => {
        await this.#setCondition(victim, PREEMPTED);
        await this.#client.delete(PODS, victim);
        this.#events.normal(victim, 'Preempted', `Preempted by pod ${uid} on node ${node}`);
      }),
    );
  }

  async #reportUnschedulable(pod: Pod, message: string, nominated?: string): Promise<void> {
    const isReported = conditionOf(pod, 'PodScheduled')?.message === message;
    if (isReported && pod.status.nominatedNodeName === nominated) return;
    await this.#setCondition(
      { ...pod, status: { ...pod.status, nominatedNodeName: nominated } },
      { type: 'PodScheduled', status: 'False', reason: 'Unschedulable', message },
    );
    this.#events.warning(pod, 'FailedScheduling', message);
  }

  async #setCondition(pod: Pod, condition: PodCondition): Promise<void> {
    const conditions = withConditions(pod, [condition], formatTime(this.#context.clock.wallMs()));
    const status = withGatedGeneration({ ...pod.status, conditions }, this.#context.gates);
    await this.#client.updateStatus(PODS, { ...pod, status });
  }
}

function isSchedulable(pod: Pod): boolean {
  const { nodeName = '', schedulerName = SCHEDULER_NAME, schedulingGates = [] } = pod.spec;
  return (
    nodeName === '' &&
    schedulerName === SCHEDULER_NAME &&
    schedulingGates.length === 0 &&
    pod.metadata.deletionTimestamp === undefined &&
    !isPodTerminal(pod)
  );
}

/** Whether placing another Pod can make room for this one. */
function dependsOnOtherPods({ spec }: Pod): boolean {
  return spec.affinity?.podAffinity !== undefined || spec.topologySpreadConstraints !== undefined;
}
