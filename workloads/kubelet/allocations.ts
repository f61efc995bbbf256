/**
 * Shares each Node among its Pods: admits or rejects new ones, and grants or defers resizes. A
 * decision is synchronous, and is held here until the Pod's status shows it, so concurrent workers
 * never grant the same capacity.
 */
import {
  conditionOf,
  controllerOf,
  isPodTerminal,
  keyOf,
  NODES,
  PODS,
  watch,
  type Lister,
  type Node,
  type Pod,
  type Watch,
} from '../../apiserver/controllers';
import { formatTime, parseTime } from '../../apiserver/machinery/time';
import type { SimulationContext } from '../context';
import { withConditions } from '../pod-conditions';
import { requestsOf } from '../scheduler';
import { rejectionOf, type Occupancy, type Refusal } from './admission';
import { normalizedStatus } from './normalized-status';
import type { PodStep } from './pod-step';
import { asAllocated, compareResizes, RESIZE_PENDING, resizeEvents, resizeRefusal } from './resize';
import { REPLICA_LIFE_MS_MIN } from './simulated-container';

/** Computes the next status of a Pod whose spec has the resources that it was granted. */
type Run = (allocated: Pod) => PodStep | undefined;
type Requests = ReadonlyMap<string, bigint>;

const REJECTION_DELAY_MS_MAX = 60_000;

export class Allocations {
  readonly watches: readonly Watch[];
  readonly #context: SimulationContext;
  readonly #pods: Lister<Pod>;
  readonly #nodes: Lister<Node>;
  /** The uids of the Pods whose spec has been granted, while their status is being written. */
  readonly #granted = new Set<string>();
  readonly #requests = new WeakMap<Pod, { wanted: Requests; allocated: Requests }>();

  constructor(context: SimulationContext) {
    this.#context = context;
    this.#pods = context.lister(PODS);
    this.#nodes = context.lister(NODES);
    const pendingOn = this.#pods.index('resize-pending', (pod) =>
      conditionOf(pod, RESIZE_PENDING) === undefined ? [] : [pod.spec.nodeName ?? ''],
    );
    const retried = (node = ''): string[] => pendingOn(node).sort(compareResizes).map(keyOf);
    this.watches = [
      watch(PODS, ({ spec }) => retried(spec.nodeName)),
      watch(NODES, ({ metadata }) => retried(metadata.name)),
    ];
  }

  /** The Pod's next step, which is that of `run` unless the Pod is rejected. */
  step(pod: Pod, run: Run): PodStep | undefined {
    const isDeleted = pod.metadata.deletionTimestamp !== undefined;
    const isNew = !isAdmitted(pod) && !isDeleted;
    const step = isNew ? this.#admit(pod, run) : this.#resize(pod, run);
    return step && { ...step, status: normalizedStatus(pod, step.status) };
  }

  /** To be called when the lister shows the outcome of the status write. */
  release(pod: Pod): void {
    this.#granted.delete(pod.metadata.uid);
  }

  #admit(pod: Pod, run: Run): PodStep | undefined {
    const step = run(pod);
    const occupancy = this.#occupancy(pod, 'admission');
    if (step === undefined || occupancy === undefined) return undefined;
    const refusal = rejectionOf(pod, occupancy);
    if (refusal !== undefined) return this.#reject(pod, refusal);
    this.#granted.add(pod.metadata.uid);
    return step;
  }

  #reject(pod: Pod, { reason, message }: Refusal): PodStep {
    const nowMs = this.#context.clock.wallMs();
    const dueMs = this.#rejectionMs(pod);
    if (nowMs < dueMs) return { status: pod.status, containers: [], events: [], dueMs };
    const status = {
      phase: 'Failed',
      reason,
      message: `Pod was rejected: ${message}`,
      qosClass: pod.status.qosClass,
      startTime: formatTime(nowMs),
      observedGeneration: pod.metadata.generation,
    } as const;
    const events = [{ type: 'warning', reason, message } as const];
    return { status, containers: [], events, dueMs: Infinity };
  }

  /** A ReplicaSet keeps its failed Pods and replaces each at once, so each takes twice as long. */
  #rejectionMs(pod: Pod): number {
    const owner = controllerOf(pod);
    if (owner === undefined || pod.spec.restartPolicy !== 'Always') return 0;
    const failures = this.#pods.ownedBy(owner.uid).filter(isPodTerminal).length;
    const delayMs = Math.min(REPLICA_LIFE_MS_MIN * 2 ** failures, REJECTION_DELAY_MS_MAX);
    return (parseTime(pod.metadata.creationTimestamp) ?? 0) + delayMs;
  }

  #resize(pod: Pod, run: Run): PodStep | undefined {
    const allocated = asAllocated(pod);
    const isAsked = allocated !== pod && pod.metadata.deletionTimestamp === undefined;
    const occupancy = isAsked ? this.#occupancy(pod, 'resize') : undefined;
    const refusal = occupancy && resizeRefusal(pod, occupancy);
    const isGranted = isAsked && refusal === undefined;
    const step = run(isGranted ? pod : allocated);
    if (step === undefined) return undefined;
    if (isGranted) this.#granted.add(pod.metadata.uid);
    const next = { ...pod, status: step.status };
    const now = formatTime(this.#context.clock.wallMs());
    const conditions =
      refusal === undefined || isPodTerminal(next)
        ? step.status.conditions?.filter(({ type }) => type !== RESIZE_PENDING)
        : withConditions(next, [{ type: RESIZE_PENDING, status: 'True', ...refusal }], now);
    // A process that must restart first completes the resize in a later step.
    const isDecided = isAsked && (refusal !== undefined || asAllocated(next) === next);
    const events = [...(isDecided ? resizeEvents(pod, refusal) : []), ...step.events];
    return { ...step, status: { ...step.status, conditions }, events };
  }

  /**
   * The scheduler may already have given away what a Pod no longer asks for, so admission does not
   * count that. A resize leaves room for the Pods that are still to be admitted.
   */
  #occupancy(pod: Pod, purpose: 'admission' | 'resize'): Occupancy | undefined {
    const node = this.#nodes.get(pod.spec.nodeName ?? '');
    if (node === undefined) return undefined;
    const isGranted = ({ metadata }: Pod): boolean => this.#granted.has(metadata.uid);
    const others = this.#pods
      .onNode(node.metadata.name)
      .filter((each) => each.metadata.uid !== pod.metadata.uid && !isPodTerminal(each))
      .filter((each) => purpose === 'resize' || isAdmitted(each) || isGranted(each));
    const share = (other: Pod, resource: string): bigint => {
      const requests = this.#requestsOf(other);
      const [wanted = 0n, allocated = 0n] = [
        requests.wanted.get(resource),
        requests.allocated.get(resource),
      ];
      const isShrinking = purpose === 'admission' && wanted < allocated;
      return isGranted(other) || isShrinking ? wanted : allocated;
    };
    const used = (resource: string): bigint =>
      others.reduce((sum, other) => sum + share(other, resource), 0n);
    return { node, others, used };
  }

  #requestsOf(pod: Pod): { wanted: Requests; allocated: Requests } {
    let requests = this.#requests.get(pod);
    if (requests === undefined) {
      requests = { wanted: requestsOf(pod), allocated: requestsOf(asAllocated(pod)) };
      this.#requests.set(pod, requests);
    }
    return requests;
  }
}

function isAdmitted({ status }: Pod): boolean {
  return status.startTime !== undefined;
}
