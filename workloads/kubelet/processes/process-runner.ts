/**
 * The kubelet's processes during one term. A reconcile of a Pod has three parts:
 *
 *   prepare ──> the pure step, and the write of its status ──> carryOut
 *
 * No part waits for a process to answer or to end by itself, so the controllers become idle, and an
 * advance of the clock finishes, whatever the processes do.
 */
import { Condition } from '../../../base/async/condition';
import { spellingsOf } from '../../../base/encoding/image-names';
import {
  CONFIG_MAPS,
  isPodReady,
  isPodTerminal,
  keyOf,
  NODES,
  PODS,
  REPLICA_SETS,
  SECRETS,
  SERVICES,
  watch,
  type Lister,
  type Pod,
  type StoredObject,
  type Watch,
} from '../../../apiserver/controllers';
import type { SimulationContext } from '../../context';
import type { PodRuntime } from '../../pod-runtime';
import { hasFailed } from '../../simulated-node';
import type { Step } from '../container-steps';
import type { PodStep } from '../pod-step';
import type { ImageView, ProcessView } from '../process-view';
import { runsToCompletion, showsSpecImage, type SimulatedContainer } from '../simulated-container';
import { ClaimData } from './claim-data';
import type { ContainerRun } from './container-run';
import { ImagePulls } from './image-pulls';
import { PodProcesses, type PodParts } from './pod-processes';
import { sourceNames, type SourceNames } from './pod-sources';
import { Replicas } from './replicas';
import { EndedLogs } from './run-log';

/** What outlives a term. */
export interface RunnerHost {
  readonly runtime: PodRuntime;
  /** The Pods that were Ready when the last term ended. */
  readonly readyUids: Set<string>;
  readonly isHeld: (container: SimulatedContainer) => boolean;
  readonly onChange: () => void;
}

/** What a container runtime reports for a container that was running when its machine stopped. */
const NODE_LOST = { exitCode: 255, reason: 'Unknown' };

const RESTORE_MS_MAX = 30_000;
/** The reasons to wait that pass by themselves. */
const STARTING = ['ContainerCreating', 'PodInitializing'];

/** Runs the processes of all Pods. */
export class ProcessRunner {
  readonly watches: readonly Watch[];
  /** By the Pod's key. */
  readonly pods = new Map<string, PodProcesses>();
  readonly #host: RunnerHost;
  readonly #lister: Lister<Pod>;
  readonly #parts: PodParts;
  readonly #progress = new Condition();
  /** Undefined at the `isolated` level, where every replica runs. */
  readonly #replicas: Replicas | undefined;
  /** Undefined unless the server pulls images. */
  readonly #pulls: ImagePulls | undefined;

  constructor(context: SimulationContext, host: RunnerHost) {
    this.#host = host;
    this.#lister = context.lister(PODS);
    this.#parts = {
      context,
      runtime: host.runtime,
      claims: new ClaimData(context),
      events: context.recorder('kubelet'),
      endedLogs: new EndedLogs(),
      nodes: context.lister(NODES),
      services: context.lister(SERVICES),
      onChange: ({ pod }) => {
        context.queue.add(keyOf(pod));
        this.#wakeOthers();
        host.onChange();
      },
    };
    if (host.runtime.level === 'shared') {
      this.#replicas = new Replicas(context.lister(REPLICA_SETS), () =>
        [...this.pods.values()].filter(({ pod, hasEnded }) => !hasEnded && !this.#hasLostNode(pod)),
      );
    }
    const { images } = host.runtime;
    if (images?.pull !== undefined) this.#pulls = new ImagePulls(context, images, images.pull);
    images?.onLoad(() => {
      for (const key of this.#lister.keys()) context.queue.add(key);
    }, context.signal);
    this.watches = [
      this.#parts.claims.watch,
      watch(SECRETS, (secret) => this.#usersOf('Secret', secret)),
      watch(CONFIG_MAPS, (configMap) => this.#usersOf('ConfigMap', configMap)),
      // A rollback gives an old ReplicaSet the newest revision.
      ...(this.#replicas === undefined ? [] : [watch(REPLICA_SETS, () => this.#liveKeys())]),
      watch(NODES, ({ metadata }) =>
        this.#keysWhere(({ pod, hasEnded }) => !hasEnded && pod.spec.nodeName === metadata.name),
      ),
    ];
  }

  /** Ends the processes that have lost their Pod or their Node, and updates the others' files. */
  async prepare(key: string): Promise<void> {
    const known = this.pods.get(key);
    if (known === undefined) return;
    const pod = this.#lister.get(key);
    if (pod?.metadata.uid !== known.pod.metadata.uid || isPodTerminal(pod)) {
      if (pod?.metadata.uid !== known.pod.metadata.uid) this.pods.delete(key);
      this.#pulls?.forget(known.pod);
      if (known.hasEnded) return;
      await known.close();
      this.#progress.notify();
      this.#wakeOthers();
      return;
    }
    known.pod = pod;
    if (this.#hasLostNode(pod)) {
      for (const run of known.runs) run.kill(NODE_LOST);
      return;
    }
    for (const run of known.runs) {
      if (run.holderUid === undefined) continue;
      run.report(this.#replicas?.originalOf(run) ?? { isStarted: false, isReady: false });
    }
    await known.refreshVolumes();
  }

  readonly viewOf = (
    container: SimulatedContainer,
  ): Pick<SimulatedContainer, 'process' | 'image'> => {
    const view = this.#processOf(container);
    const image = this.#imageOf(container);
    const pulls = this.#pulls?.viewOf(container, image);
    return { process: view && { ...view, pulls }, image };
  };

  #imageOf({ pod, spec, status }: SimulatedContainer): ImageView | undefined {
    const { runtime } = this.#host;
    const { image = '', command, name } = spec;
    if (runtime.images === undefined) return undefined;
    if (runtime.runs(image)) {
      const loaded = runtime.images.inspect(image, command?.[0]);
      return loaded && { kind: 'loaded', ...loaded };
    }
    const { failsUnknown, failsForgotten = false } = runtime.images;
    if (failsUnknown || (failsForgotten && spec.imagePullPolicy === 'Never')) {
      return { kind: 'missing', otherVersion: runtime.images.otherVersionOf?.(image) };
    }
    if (status.state?.running) runtime.images.noteSimulated(image, `${name} in ${keyOf(pod)}`);
    return { kind: 'simulated' };
  }

  /** Undefined for a container that is only simulated. */
  #processOf({ pod, spec, status }: SimulatedContainer): ProcessView | undefined {
    const { runtime } = this.#host;
    const isMapped = this.#pulls !== undefined || runtime.runs(spec.image ?? '');
    const names = showsSpecImage({ spec, status }) ? [spec.image ?? ''] : spellingsOf(status.image);
    const wasMapped = names.some((name) => runtime.runs(name));
    if (!isMapped && !wasMapped) return undefined;
    const { runs = [], exitCount = 0, problem } = this.find(pod)?.containers.get(spec.name) ?? {};
    const [run, previousRun] = runs;
    const isKnown = runs.some(({ containerId }) => containerId === status.containerID);
    // After a change of its image, a container waits with the ID of its simulated run.
    const isShown = status.state?.waiting === undefined || this.find(pod) === undefined;
    return {
      isMapped,
      isLost: wasMapped && status.containerID !== undefined && isShown && !isKnown,
      run,
      previousRun,
      backoffCount: run?.wasKilled === true || run?.spec.image !== spec.image ? 0 : exitCount,
      problem,
    };
  }

  /** Carries out the orders of a step, whose status has been written. */
  async carryOut(before: Pod, { status, containers: steps }: PodStep): Promise<void> {
    const pod = { ...before, status };
    if (isPodTerminal(pod) || steps.every((step) => step.process === undefined)) return;
    const known = this.pods.get(keyOf(pod)) ?? new PodProcesses(pod, this.#parts);
    // The Pod was replaced during this reconcile. The next one ends its predecessor's processes.
    if (known.pod.metadata.uid !== pod.metadata.uid) return;
    if (!this.pods.has(keyOf(pod)))
      known.isAwaited = isPodReady(before) || this.#host.readyUids.has(pod.metadata.uid);
    this.pods.set(keyOf(pod), known);
    known.pod = pod;
    this.#stop(known, steps);
    for (const step of steps) await this.#carryOut(known, step);
    known.isAwaited &&= !isPodReady(pod) && steps.every((step) => this.#mayBecomeReady(step));
    this.#progress.notify();
  }

  /** See `ProcessControl.whenRestored`. */
  async whenRestored(): Promise<boolean> {
    const { realClock: clock, signal, logger } = this.#parts.context;
    const awaited = (): readonly string[] =>
      this.#keysWhere(
        ({ isAwaited, hasEnded, runs }) =>
          isAwaited && !hasEnded && runs.every(({ holderUid }) => holderUid === undefined),
      );
    if (awaited().length === 0) return false;
    await this.#progress.until(() => awaited().length === 0, signal, { clock, ms: RESTORE_MS_MAX });
    if (signal.aborted) return false;
    for (const pod of awaited()) logger.warn('a restarted Pod is not Ready yet', { pod });
    return true;
  }

  /** The processes of this Pod, and not of an earlier one with its name. */
  find(pod: Pod): PodProcesses | undefined {
    const known = this.pods.get(keyOf(pod));
    return known?.pod.metadata.uid === pod.metadata.uid ? known : undefined;
  }

  /** Reconciles each Pod that has not ended. */
  wakeAll(): void {
    for (const key of this.#liveKeys()) this.#parts.context.queue.add(key);
  }

  /** Kills all processes. */
  async close(): Promise<void> {
    const all = [...this.pods.values()];
    this.pods.clear();
    this.#host.readyUids.clear();
    for (const { pod } of all) if (isPodReady(pod)) this.#host.readyUids.add(pod.metadata.uid);
    await Promise.all([...all.map((each) => each.close()), this.#pulls?.close()]);
    await this.#parts.claims.close();
  }

  async #carryOut(known: PodProcesses, step: Step): Promise<void> {
    const { pod } = known;
    const { order, spec } = step;
    const run = known.containers.get(spec.name)?.runs[0];
    if (order?.kind === 'kill') run?.kill(order.exit);
    if (order?.kind === 'pull') this.#pulls?.begin(step, order.restartCount);
    const successor = runsToCompletion(step)
      ? undefined
      : this.#replicas?.successorOf(pod, spec.name);
    if (successor !== undefined) {
      const why = `only one replica runs, and ${successor.metadata.name} is newer`;
      run?.stop(`Stopping container ${spec.name}: ${why}`, pod.spec.terminationGracePeriodSeconds);
      return;
    }
    // k8s: a postStart hook holds back the containers after its own.
    if (this.#host.isHeld(step) || known.runs.some(({ isCreating }) => isCreating)) return;
    if (order?.kind === 'start') {
      // A run is alive here only if a user has overwritten the status that showed it.
      if (run === undefined || run.exit !== undefined) await known.start(step, order.restartCount);
      else run.kill();
    } else if (order === undefined && run?.holderUid !== undefined) {
      if (this.#replicas?.originalOf(run) === undefined) await known.start(step, run.restartCount);
    }
  }

  #mayBecomeReady(step: Step): boolean {
    const { waiting } = step.status.state ?? {};
    if (waiting !== undefined && !STARTING.includes(waiting.reason ?? '')) return false;
    const isHeld = step.process !== undefined && this.#host.isHeld(step);
    return !isHeld && step.rule?.action !== 'never-ready';
  }

  /** k8s: sidecars stop after the other containers, in reverse order. */
  #stop({ pod, containers }: PodProcesses, steps: readonly Step[]): void {
    const graceSeconds =
      pod.metadata.deletionGracePeriodSeconds ?? pod.spec.terminationGracePeriodSeconds;
    const sidecars = steps.filter(({ role }) => role === 'sidecar').reverse();
    const others = steps.filter(({ role }) => role !== 'sidecar');
    const stopping: ContainerRun[] = [];
    for (const { order, spec, role } of [...others, ...sidecars]) {
      const run = containers.get(spec.name)?.runs[0];
      if (order?.kind !== 'stop' || run === undefined) continue;
      run.stop(order.message, graceSeconds, role === 'sidecar' ? [...stopping] : []);
      stopping.push(run);
    }
  }

  #hasLostNode({ spec }: Pod): boolean {
    const node = this.#parts.nodes.get(spec.nodeName ?? '');
    return node === undefined || hasFailed(node);
  }

  /** At the `shared` level, a Pod may be waiting for the process or the ports of any other. */
  #wakeOthers(): void {
    if (this.#replicas !== undefined) this.wakeAll();
  }

  #usersOf(kind: keyof SourceNames, { metadata }: StoredObject): readonly string[] {
    return this.#keysWhere(({ pod, hasEnded }) => {
      if (hasEnded || pod.metadata.namespace !== metadata.namespace) return false;
      const { initContainers = [], containers, ephemeralContainers = [] } = pod.spec;
      const all = [...initContainers, ...containers, ...ephemeralContainers];
      return sourceNames(pod, all)[kind].includes(metadata.name);
    });
  }

  #liveKeys(): readonly string[] {
    return this.#keysWhere(({ hasEnded }) => !hasEnded);
  }

  #keysWhere(isWanted: (pod: PodProcesses) => boolean): readonly string[] {
    return [...this.pods].filter(([, each]) => isWanted(each)).map(([key]) => key);
  }
}
