/**
 * Shares each Node among its Pods: admits or rejects new ones, and grants or defers resizes. A
 * decision is synchronous, and is held here until the Pod's status shows it, so concurrent workers
 * never grant the same capacity.
 */
import {
  isPodTerminal,
  keyOf,
  NODES,
  PODS,
  watch,
  watchChanges,
  type Lister,
  type Node,
  type Pod,
  type PodCondition,
  type PodSpec,
  type Watch,
} from '../../apiserver/controllers';
import { formatTime } from '../../apiserver/machinery/time';
import type { SimulationContext } from '../context';
import { withConditions } from '../pod-conditions';
import { requestsOf } from '../scheduler';
import { rejectionOf, type Occupancy, type Refusal } from './admission';
import { normalizedStatus } from './normalized-status';
import type { PodStep } from './pod-step';
import { RejectionPace } from './rejection-pace';
import {
  asAllocated,
  compareResizes,
  pendingReasonOf,
  RESIZE_IN_PROGRESS,
  RESIZE_PENDING,
  resizeEvents,
  resizeRefusal,
} from './resize';

/** Computes the next status of a Pod whose spec has the resources that it was granted. */
type Run = (allocated: Pod) => PodStep | undefined;
type Requests = ReadonlyMap<string, bigint>;

const RESIZE_CONDITIONS = [RESIZE_PENDING, RESIZE_IN_PROGRESS];

export class Allocations {
  readonly watches: readonly Watch[];
  readonly #context: SimulationContext;
  readonly #pods: Lister<Pod>;
  readonly #nodes: Lister<Node>;
  /** The uids of the Pods whose spec has been granted, while their status is being written. */
  readonly #granted = new Set<string>();
  /** By uid, the granted spec of each Pod with a container that has never started. */
  readonly #unstarted = new Map<string, PodSpec>();
  readonly #pace = new RejectionPace();
  readonly #requests = new WeakMap<Pod, { wanted: Requests; allocated: Requests }>();

  constructor(context: SimulationContext) {
    this.#context = context;
    this.#pods = context.lister(PODS);
    this.#nodes = context.lister(NODES);
    const pendingOn = this.#pods.index('resize-pending', (pod) =>
      pendingReasonOf(pod) === undefined ? [] : [pod.spec.nodeName ?? ''],
    );
    const retried = (node = ''): string[] => pendingOn(node).sort(compareResizes).map(keyOf);
    this.watches = [
      watch(PODS, ({ spec }) => retried(spec.nodeName)),
      watch(NODES, ({ metadata }) => retried(metadata.name)),
      watchChanges(PODS, (previous, current) => {
        const { uid = '' } = previous?.metadata ?? {};
        if (uid !== current?.metadata.uid) this.#unstarted.delete(uid);
        return [];
      }),
    ];
  }

  /** The Pod's next step, which is that of `run` unless the Pod is rejected. */
  step(pod: Pod, run: Run): PodStep | undefined {
    this.#granted.delete(pod.metadata.uid);
    const isDeleted = pod.metadata.deletionTimestamp !== undefined;
    const isNew = !isAdmitted(pod) && !isDeleted;
    const step = isNew ? this.#admit(pod, run) : this.#resize(pod, run);
    return step && { ...step, status: normalizedStatus(pod, step.status, this.#context.gates) };
  }

  /** To be called when the lister shows the outcome of the status write. */
  release(pod: Pod): void {
    const { uid } = pod.metadata;
    const isGranted = this.#granted.delete(uid);
    const hasStarted = pod.status.containerStatuses?.every((each) => each.resources !== undefined);
    const isGone = this.#pods.get(keyOf(pod))?.metadata.uid !== uid;
    if (hasStarted === true || isGone) this.#unstarted.delete(uid);
    else if (isGranted || !this.#unstarted.has(uid)) this.#unstarted.set(uid, pod.spec);
    this.#requests.delete(pod);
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
    const dueMs = this.#pace.dueMs(pod, nowMs);
    if (nowMs < dueMs) {
      const sandbox = {
        type: 'PodReadyToStartContainers',
        status: 'False',
        message: `${reason}: ${message}`,
      };
      const conditions = withConditions(pod, [sandbox], formatTime(nowMs));
      return { status: { ...pod.status, conditions }, containers: [], events: [], dueMs };
    }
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

  #resize(pod: Pod, run: Run): PodStep | undefined {
    const allocated = this.#asAllocated(pod);
    const isAsked = allocated !== pod && pod.metadata.deletionTimestamp === undefined;
    const occupancy = isAsked ? this.#occupancy(pod, 'resize') : undefined;
    const refusal = occupancy && resizeRefusal(pod, allocated, occupancy);
    const isGranted = isAsked && refusal === undefined;
    const step = run(isGranted ? pod : allocated);
    if (step === undefined) return undefined;
    if (isGranted) this.#granted.add(pod.metadata.uid);
    const next = { ...pod, status: step.status };
    const now = formatTime(this.#context.clock.wallMs());
    // A process that must restart first completes the resize in a later step.
    const isDecided = isAsked && (refusal !== undefined || asAllocated(next) === next);
    const type = refusal === undefined ? RESIZE_IN_PROGRESS : RESIZE_PENDING;
    const isOpen = (refusal !== undefined || (isAsked && !isDecided)) && !isPodTerminal(next);
    const open: PodCondition[] = isOpen ? [{ type, status: 'True', ...refusal }] : [];
    const { gates } = this.#context;
    const events = [...(isDecided ? resizeEvents(pod, refusal, gates) : []), ...step.events];
    if (!gates.isEnabled('PodResizeConditions')) {
      const resize = isOpen ? (refusal?.reason ?? 'InProgress') : undefined;
      return { ...step, status: { ...step.status, resize }, events };
    }
    const conditions = withConditions(next, open, now).filter(
      (each) => !RESIZE_CONDITIONS.includes(each.type) || each.type === open[0]?.type,
    );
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
      const wanted = requests.wanted.get(resource) ?? 0n;
      const allocated = requests.allocated.get(resource) ?? 0n;
      const isShrinking = purpose === 'admission' && wanted < allocated;
      return isGranted(other) || isShrinking ? wanted : allocated;
    };
    const used = (resource: string): bigint =>
      others.reduce((sum, other) => sum + share(other, resource), 0n);
    return { node, others, used };
  }

  #asAllocated(pod: Pod): Pod {
    return asAllocated(pod, this.#unstarted.get(pod.metadata.uid));
  }

  #requestsOf(pod: Pod): { wanted: Requests; allocated: Requests } {
    let requests = this.#requests.get(pod);
    if (requests === undefined) {
      requests = { wanted: requestsOf(pod), allocated: requestsOf(this.#asAllocated(pod)) };
      this.#requests.set(pod, requests);
    }
    return requests;
  }
}

function isAdmitted({ status }: Pod): boolean {
  return status.startTime !== undefined;
}
