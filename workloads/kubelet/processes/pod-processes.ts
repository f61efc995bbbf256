/** The sandbox and the runs of one Pod. Only the reconcile of that Pod starts a run. */
import type { Duplex } from 'node:stream';
import { utf8 } from '../../../base/encoding/bytes';
import type { Cancel } from '../../../base/ports/clock';
import type {
  Container,
  EventRecorder,
  Lister,
  Node,
  Pod,
  Service,
} from '../../../apiserver/controllers';
import type { SimulationContext } from '../../context';
import { normal, skippedCheck, warning, type Notice } from '../../notices';
import {
  ContainerStartError,
  ReplicaRunningError,
  type ContainerProcess,
  type PodRuntime,
  type PodSandbox,
} from '../../pod-runtime';
import { runsToCompletion, type SimulatedContainer } from '../simulated-container';
import type { ClaimData } from './claim-data';
import { identityOf, launchOf, mountedVolumes } from './container-launch';
import { ContainerRun } from './container-run';
import { omissionsOf } from './pod-fields';
import { networkingOf } from './pod-networking';
import { readSources } from './pod-sources';
import { PodVolumes } from './pod-volumes';
import { RunLog, type EndedLogs } from './run-log';
import { highestIdOf } from './security';

/** What the Pods of one term share. */
export interface PodParts {
  readonly context: SimulationContext;
  readonly runtime: PodRuntime;
  readonly claims: ClaimData;
  readonly events: EventRecorder;
  readonly endedLogs: EndedLogs;
  readonly nodes: Lister<Node>;
  readonly services: Lister<Service>;
  /** Called when the Pod needs a reconcile. */
  readonly onChange: (pod: PodProcesses) => void;
}

/** The runs of one container. */
export interface ContainerHistory {
  /** The latest first. */
  runs: readonly ContainerRun[];
  /** How many runs before the latest ended without a test's doing. */
  exitCount: number;
  /** Why the last attempt to start failed. */
  problem: string | undefined;
}

/** The runs kept per container: a status names two, and may lag behind by one. */
const RUNS_MAX = 3;
/** The delay before a failed start is retried. No watch reports a cause such as a port in use. */
const RETRY_MS = 2_000;

/** One Pod with at least one container that is a process. */
export class PodProcesses {
  /** The Pod as last seen. */
  pod: Pod;
  hasEnded = false;
  /** Whether a reset or fork waits for it to be Ready again. */
  isAwaited = false;
  readonly containers = new Map<string, ContainerHistory>();
  readonly #parts: PodParts;
  #opened: { readonly sandbox: PodSandbox; readonly volumes: PodVolumes } | undefined;
  readonly #announced = new Set<string>();
  #cancelRetry: Cancel | undefined;
  /** What last made a container a standby. */
  #rival: ReplicaRunningError | undefined;
  /** The start in progress, which resolves with its run. */
  #starting: Promise<ContainerRun | undefined> | undefined;

  constructor(pod: Pod, parts: PodParts) {
    this.pod = pod;
    this.#parts = parts;
  }

  /** The latest run of each container. */
  get runs(): readonly ContainerRun[] {
    return [...this.containers.values()].flatMap(({ runs }) => runs.slice(0, 1));
  }

  readonly connect = async (port: number, host?: string): Promise<Duplex> => {
    if (this.#opened === undefined) throw new Error('the Pod has ended');
    return this.#opened.sandbox.connect(port, host);
  };

  /** Begins a run, or gives a standby its process. A failure becomes the container's problem. */
  async start(container: SimulatedContainer, restartCount: number): Promise<void> {
    this.#starting = this.#start(container, restartCount).then(
      () => this.containers.get(container.spec.name)?.runs[0],
    );
    await this.#starting.finally(() => (this.#starting = undefined));
  }

  /** See `ProcessControl.kill`. It includes a process that is still starting. */
  async kill(isWanted: (spec: Container) => boolean): Promise<void> {
    const end = async (run: ContainerRun | undefined): Promise<void> => {
      if (run?.hasProcess !== true || !isWanted(run.spec)) return;
      run.wasKilled = true;
      run.kill();
      await run.ended;
    };
    await Promise.all([...this.runs.map(end), this.#starting?.then(end)]);
  }

  async #start(container: SimulatedContainer, restartCount: number): Promise<void> {
    const { context, onChange } = this.#parts;
    const { spec } = container;
    const history = this.containers.getOrInsert(spec.name, {
      runs: [],
      exitCount: 0,
      problem: undefined,
    });
    const [latest] = history.runs;
    const standby = latest?.holderUid === undefined ? undefined : latest;
    const log = standby?.log ?? new RunLog(context.clock, this.#parts.endedLogs);
    const run = (): ContainerRun => standby ?? this.#begin(container, history, restartCount, log);
    // The first standby decides for the others, or two replicas would each have half of a Pod.
    const first = this.runs.find(({ holderUid }) => holderUid !== undefined);
    const follows = first !== undefined && first !== standby && !runsToCompletion(container);
    try {
      if (follows && this.#rival !== undefined) throw this.#rival;
      const warn = (text: string, isSkip: boolean): void =>
        this.#recordOnce(
          isSkip ? skippedCheck(text) : warning('ProcessLimitation', text),
          container,
        );
      const started = await this.#launch(spec, log, warn);
      const userAgent = `kube-probe/${context.kubernetesVersion}`;
      run().attach(started, {
        podIp: this.pod.status.podIP ?? '',
        userAgent,
        connect: this.connect,
        skipsReadinessDelay: this.#parts.runtime.skipsReadinessDelay,
      });
      for (const message of [...this.#omissionsOf(container, started), ...started.warnings]) {
        warn(message, started.skippedChecks?.includes(message) === true);
      }
    } catch (error) {
      const { message } = error as Error;
      if (error instanceof ReplicaRunningError) {
        // An init container has work to do in each Pod, and waits for its turn.
        const mustWait = runsToCompletion(container) || standby?.holderUid === error.holder.uid;
        if (mustWait) {
          this.#retryLater();
          return;
        }
        run().holderUid = error.holder.uid;
        this.#rival = error;
        const text = `${message.replace(/\.$/, '')}. ${STANDBY}`;
        log.write(utf8(`keelson: ${text}\n`));
        this.#recordOnce(normal('ProcessStandby', text), container);
      } else if (error instanceof ContainerStartError) {
        run().kill({ exitCode: 128, reason: 'StartError', message });
      } else {
        standby?.kill({ exitCode: 128, reason: 'StartError', message });
        this.#retryLater();
        if (history.problem === message) return;
        history.problem = message;
      }
    }
    onChange(this);
  }

  /** Brings the volumes of the running containers up to date. */
  async refreshVolumes(): Promise<void> {
    const specs = this.runs.filter(({ hasProcess }) => hasProcess).map(({ spec }) => spec);
    if (specs.length > 0) await this.#writeVolumes(specs);
  }

  /** Kills the processes and removes the files. The logs stay. */
  async close(): Promise<void> {
    const opened = this.#opened;
    this.#opened = undefined;
    this.hasEnded = true;
    this.#cancelRetry?.();
    opened?.volumes.close();
    for (const run of this.runs) run.kill();
    // A file that cannot be removed must not fail a reset.
    await opened?.sandbox.close().catch((error: unknown) => {
      const fields = { pod: this.pod.metadata.name, cause: (error as Error).message };
      this.#parts.context.logger.warn("failed to remove a Pod's files", fields);
    });
    await Promise.all(this.runs.map(({ ended }) => ended));
  }

  #begin(
    container: SimulatedContainer,
    history: ContainerHistory,
    restartCount: number,
    log: RunLog,
  ): ContainerRun {
    const { spec } = container;
    const [latest] = history.runs;
    const run = new ContainerRun({
      ...this.#parts.context,
      pod: this.pod,
      spec,
      restartCount,
      log,
      record: (notice) => this.#record(notice, container),
      recordOnce: (notice) => this.#recordOnce(notice, container),
      onChange: () => this.#parts.onChange(this),
    });
    if (latest === undefined || latest.spec.image !== spec.image) history.exitCount = 0;
    else if (!latest.wasKilled) history.exitCount++;
    history.runs = [run, ...history.runs].slice(0, RUNS_MAX);
    history.problem = undefined;
    return run;
  }

  async #launch(
    spec: Container,
    log: RunLog,
    onWarning: (text: string, isSkip: boolean) => void,
  ): Promise<ContainerProcess> {
    const { sandbox, ...parts } = await this.#writeVolumes([spec]);
    const services = this.#parts.services.inNamespace(this.pod.metadata.namespace);
    const launch = launchOf(spec, { ...parts, services, apiAddress: await sandbox.apiAddress() });
    const mounts = launch.mounts.filter(({ volume }) => this.#hasHostPath(volume) !== false);
    return sandbox.start({ ...launch, mounts, onWarning, onOutput: (chunk) => log.write(chunk) });
  }

  /** k8s: a volume that cannot be updated keeps its files, also for a restart. */
  async #writeVolumes(specs: readonly Container[]) {
    const { context, nodes } = this.#parts;
    const { pod } = this;
    const { sandbox, volumes } = (this.#opened ??= await this.#open());
    const sources = await readSources(context.client, pod, specs);
    const parts = { pod, node: nodes.get(pod.spec.nodeName ?? ''), sources };
    for (const volume of new Set(specs.flatMap((spec) => mountedVolumes(pod, spec)))) {
      const problem = await volumes.write(volume, parts);
      if (problem === undefined) continue;
      if (!volumes.has(volume.name)) throw new Error(problem);
      this.#recordOnce(warning('FailedMount', problem));
    }
    return { ...parts, sandbox };
  }

  async #open(): Promise<{ readonly sandbox: PodSandbox; readonly volumes: PodVolumes }> {
    const { runtime, onChange } = this.#parts;
    const { initContainers = [], containers, volumes = [] } = this.pod.spec;
    const sandbox = await runtime.openPod({
      ...identityOf(this.pod),
      highestId: highestIdOf(this.pod),
      hasMappedImage: [...initContainers, ...containers].some(
        ({ image = '', command }) =>
          runtime.runs(image) && !runtime.images?.inspect(image, command?.[0]),
      ),
      sharesVolumes: volumes.some(
        (each) => (each.persistentVolumeClaim ?? each.hostPath) !== undefined,
      ),
      networking: networkingOf(this.pod),
    });
    return { sandbox, volumes: new PodVolumes(this.#parts, sandbox, () => onChange(this)) };
  }

  #omissionsOf(
    { spec, image }: SimulatedContainer,
    { entry }: ContainerProcess,
  ): readonly string[] {
    const { level, images } = this.#parts.runtime;
    const volumes = this.pod.spec.volumes?.filter(({ name }) => this.#hasHostPath(name) !== true);
    return omissionsOf({
      pod: { ...this.pod, spec: { ...this.pod.spec, volumes } },
      container: spec,
      level,
      hasRealUsers: entry?.hasRealUsers === true,
      isLoaded: image?.kind === 'loaded',
      hasImage: (name) => images?.loaded(name) !== undefined,
      pulls: images?.pull !== undefined,
    });
  }

  /** Undefined for a volume of another type. */
  #hasHostPath(volume: string): boolean | undefined {
    return this.#opened?.volumes.hostPaths.get(volume);
  }

  #retryLater(): void {
    this.#cancelRetry?.();
    this.#cancelRetry = this.#parts.context.realClock.after(RETRY_MS, () =>
      this.#parts.onChange(this),
    );
  }

  #recordOnce(notice: Notice, container?: SimulatedContainer): void {
    const id = `${container?.fieldPath ?? ''} ${notice.message}`;
    if (!this.#announced.has(id)) this.#record(notice, container);
    this.#announced.add(id);
  }

  #record({ type, reason, message, action }: Notice, container?: SimulatedContainer): void {
    const details = { fieldPath: container?.fieldPath, host: this.pod.spec.nodeName, action };
    this.#parts.events[type](this.pod, reason, message, details);
  }
}

const STANDBY =
  'This container has no process: it shows the readiness of that replica, gets no requests, ' +
  'and starts when that Pod ends';
