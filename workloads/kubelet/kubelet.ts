/**
 * The `kubelet` controller: for each Pod on a working simulated Node, it writes what
 * {@link stepPod} computes, and removes the Pod once it is deleted and has stopped.
 */
import {
  CONFIG_MAPS,
  isPodTerminal,
  keyOf,
  NODES,
  PODS,
  sameStatus,
  watch,
  watchChanges,
  type Controller,
  type EventRecorder,
  type Lister,
  type Node,
  type Pod,
  type Requeue,
  type Watch,
} from '../../apiserver/controllers';
import type { SimulationContext } from '../context';
import type { PodRules } from '../rules';
import { hasFailed, isSimulated } from '../simulated-node';
import { isSystemContainer } from '../system-pods';
import { nodeIp, PodIps } from './addresses';
import { Allocations } from './allocations';
import { LOGS_ANNOTATION, logsAnnotation } from './log-annotation';
import { ignoringMissing } from './missing-references';
import { stepPod, type PodStep } from './pod-step';
import type { ProcessRunner } from './processes';
import { ReferencedObjects } from './referenced-objects';
import type { Referenced } from './references';
import { RULES_KEY, RuleSource } from './rule-source';
import { sandboxNeeds, type SandboxNeeds } from './sandbox-needs';
import type { SimulatedContainer } from './simulated-container';
import { volumeAccess, type VolumeAccess } from './volume-access';

/** Without `processes`, all containers are simulated. */
export function kubeletController(
  context: SimulationContext,
  processes?: ProcessRunner,
): Controller {
  const kubelet = new Kubelet(context, processes);
  return {
    for: PODS,
    watches: kubelet.watches,
    workers: 16,
    reconcile: (key) => kubelet.sync(key),
    close: async () => processes?.close(),
  };
}

class Kubelet {
  readonly watches: readonly Watch[];
  readonly #context: SimulationContext;
  readonly #events: EventRecorder;
  readonly #pods: Lister<Pod>;
  readonly #nodes: Lister<Node>;
  readonly #rules: RuleSource;
  readonly #references: ReferencedObjects;
  readonly #volumes: VolumeAccess;
  readonly #ips: PodIps;
  readonly #allocations: Allocations;
  readonly #needs: SandboxNeeds;
  readonly #processes: ProcessRunner | undefined;

  constructor(context: SimulationContext, processes: ProcessRunner | undefined) {
    this.#processes = processes;
    this.#context = context;
    this.#events = context.recorder('kubelet');
    this.#pods = context.lister(PODS);
    this.#nodes = context.lister(NODES);
    this.#rules = new RuleSource(context);
    this.#references = new ReferencedObjects(context);
    this.#volumes = volumeAccess(context);
    this.#ips = new PodIps(this.#pods, context.workloads.nodes);
    this.#allocations = new Allocations(context);
    this.#needs = sandboxNeeds(context);
    this.watches = [
      ...this.#allocations.watches,
      ...this.#needs.watches,
      ...this.#references.watches,
      ...this.#volumes.watches,
      ...(processes?.watches ?? []),
      watch(CONFIG_MAPS, (each) => (keyOf(each) === RULES_KEY ? this.#pods.keys() : [])),
      watchChanges(NODES, (previous, current) =>
        current !== undefined && isWorking(current) && !isWorking(previous)
          ? this.#pods.onNode(current.metadata.name).map(keyOf)
          : [],
      ),
    ];
  }

  async sync(key: string): Promise<Requeue | undefined> {
    if (this.#processes !== undefined) await this.#processes.prepare(key);
    const pod = this.#pods.get(key);
    if (pod === undefined || !isWorking(this.#nodes.get(pod.spec.nodeName ?? ''))) return undefined;
    const { client, clock } = this.#context;
    if (isPodTerminal(pod)) {
      if ((pod.metadata.deletionGracePeriodSeconds ?? 0) === 0) return undefined;
      await client.delete(PODS, pod, { gracePeriodSeconds: 0 });
      return undefined;
    }
    try {
      let step = await this.#decide(pod);
      if (step?.containers.some(({ isBeingReplaced }) => isBeingReplaced) === true) {
        // k8s: one sync stops and starts such a container, so no status shows the gap as not Ready.
        await this.#processes?.carryOut(pod, step);
        step = await this.#decide(pod);
      }
      if (step === undefined) return undefined;
      if (isChange(pod, step)) await this.#write(pod, step);
      await this.#processes?.carryOut(pod, step);
      return step.dueMs === Infinity ? undefined : { requeueAfterMs: step.dueMs - clock.wallMs() };
    } finally {
      this.#ips.release(pod);
      this.#allocations.release(pod);
    }
  }

  /** Listers may lag behind the Pod. What leads to a write or a warning is read again. */
  async #decide(pod: Pod): Promise<PodStep | undefined> {
    const cachedRules = this.#rules.cached();
    const cachedObjects = this.#references.cached(pod.metadata.namespace);
    const step = this.#step(pod, cachedRules, cachedObjects);
    if (step === undefined || !isChange(pod, step)) return step;
    const rules = await this.#rules.current();
    const hasWarning = step.events.some(({ type }) => type === 'warning');
    if (hasWarning) return this.#step(pod, rules, await this.#references.current(pod));
    return rules === cachedRules ? step : this.#step(pod, rules, cachedObjects);
  }

  #step(pod: Pod, rules: PodRules, objects: Referenced): PodStep | undefined {
    const around = {
      rules,
      objects,
      nowMs: this.#context.clock.wallMs(),
      hostIp: nodeIp(pod.spec.nodeName ?? ''),
      allocateIp: () => this.#ips.reserve(pod),
      unmetNeed: () => this.#volumes.problemOf(pod) ?? this.#needs.unmetNeedOf(pod),
      processOf: this.#processes && this.#viewOf,
    };
    return this.#allocations.step(pod, (allocated) => ignoringMissing(stepPod, allocated, around));
  }

  readonly #viewOf = (container: SimulatedContainer): ReturnType<ProcessRunner['viewOf']> =>
    isSystemContainer(container.spec) ? {} : (this.#processes?.viewOf(container) ?? {});

  async #write(pod: Pod, { status, containers, events }: PodStep): Promise<void> {
    const others = Object.entries(pod.metadata.annotations ?? {}).filter(
      ([name]) => name !== LOGS_ANNOTATION,
    );
    const logs = logsAnnotation(pod, containers);
    const annotations = Object.fromEntries(
      logs === undefined ? others : [...others, [LOGS_ANNOTATION, logs]],
    );
    const metadata = { ...pod.metadata, annotations };
    await this.#context.client.updateStatus(PODS, { ...pod, metadata, status });
    for (const { type, reason, message, fieldPath } of events) {
      this.#events[type](pod, reason, message, { fieldPath, host: pod.spec.nodeName });
    }
  }
}

function isWorking(node: Node | undefined): boolean {
  return node !== undefined && isSimulated(node) && !hasFailed(node);
}

function isChange(pod: Pod, { status, containers }: PodStep): boolean {
  return (
    !sameStatus(status, pod.status) ||
    logsAnnotation(pod, containers) !== pod.metadata.annotations?.[LOGS_ANNOTATION]
  );
}
