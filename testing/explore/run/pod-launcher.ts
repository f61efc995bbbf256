/** Runs an operator that is the Pods of the scenario's `images`. A kill restarts them all. */
import { dirname } from 'node:path';
import { isPodTerminal, type Pod } from '../../../apiserver/controllers';
import { objectsAt, textAt } from '../../../apiserver/machinery/fields';
import type { ProcessInfo } from '../../../apiserver/workbench-surface';
import type { Clock } from '../../../base/ports/clock';
import { isOperatorImage } from '../model/operator-objects';
import type { Scenario } from '../model/scenario';
import { servedPorts } from '../model/served-ports';
import type { Launcher } from './operator';
import type { OperatorPods } from './operator-pods';
import { isBusy, OUTPUT_LINES_MAX } from './process';
import { servesTls, whyNotReady } from './readiness';
import type { Testbed } from './testbed';

/** Where the Pods are. */
export interface PodLaunch {
  readonly scenario: Scenario;
  readonly testbed: Testbed;
  readonly pods: OperatorPods;
  /** The environment of the `ready` command. */
  readonly env: NodeJS.ProcessEnv;
  readonly clock: Clock;
}

/** A container may exit during its start and rely on the kubelet. More exits are a crash loop. */
const START_CRASHES_MAX = 2;

/** Starts and stops the containers of the operator's Pods during one run. */
export class PodLauncher implements Launcher {
  readonly #launch: PodLaunch;
  /** The runs that have failed by themselves since the last start. */
  readonly #crashes = new Map<string, ProcessInfo>();
  #crashesBeforeReady = 0;
  #stopListening: (() => void) | undefined;
  /** Since when each workload has had a ready Pod. */
  #servingSinceMs = Infinity;
  readonly #isOwn = ({ image }: { readonly image: string }): boolean =>
    isOperatorImage(this.#launch.scenario, image);

  constructor(launch: PodLaunch) {
    this.#launch = launch;
  }

  get isBusy(): boolean {
    return this.#launch.pods.processes.list().some(({ pid }) => pid !== undefined && isBusy(pid));
  }

  /** The last lines of output of the last crash, or else of each container. */
  get lastLines(): readonly string[] {
    const crashed = [...this.#crashes.values()].slice(-1);
    const runs = crashed.length > 0 ? crashed : this.#list();
    return runs.flatMap((run) =>
      run
        .output(OUTPUT_LINES_MAX)
        .split('\n')
        .filter((line) => line.trim() !== '')
        .map((line) => (runs.length > 1 ? `${run.pod}: ${line}` : line)),
    );
  }

  start(): Promise<void> {
    const { pods } = this.#launch;
    this.#crashes.clear();
    this.#crashesBeforeReady = 0;
    this.#servingSinceMs = Infinity;
    // The kubelet may restart a container between two samples.
    this.#stopListening ??= pods.processes.onChange(() => {
      for (const run of this.#list()) {
        if (run.wasKilled || (run.exitCode ?? 0) === 0) continue;
        this.#crashes.set(`${run.namespace} ${run.pod} ${run.container} ${run.restartCount}`, run);
      }
    });
    pods.release();
    return Promise.resolve();
  }

  kill(): Promise<void> {
    return this.#launch.pods.kill(this.#isOwn);
  }

  stop(): Promise<void> {
    this.#stopListening?.();
    return this.#launch.pods.kill();
  }

  findExit(isReady: boolean): Promise<string | undefined> {
    const { size } = this.#crashes;
    if (!isReady) this.#crashesBeforeReady = Math.min(size, START_CRASHES_MAX);
    const last = size > this.#crashesBeforeReady ? [...this.#crashes.values()].at(-1) : undefined;
    return Promise.resolve(last && `exited with code ${last.exitCode ?? ''}`);
  }

  /**
   * The probes begin without their initial delay, which often is all that covers the time until the
   * webhook port listens. So that port is checked too.
   */
  async whyUnready(signal: AbortSignal): Promise<string | undefined> {
    const { scenario, testbed, env, clock } = this.#launch;
    const pods = await this.#pods(signal);
    const unready = pods.filter((pod) => !this.#isReady(pod));
    const ready = pods.filter((pod) => !unready.includes(pod));
    const lacking = unready.find((pod) => !ready.some((each) => ownerOf(each) === ownerOf(pod)));
    if (lacking !== undefined) return describeUnready(lacking);
    if (ready.length === 0) return 'no Pod has one of its images';
    // With some operators, only the leader ever becomes ready.
    this.#servingSinceMs = Math.min(this.#servingSinceMs, clock.monotonicMs());
    const hasWaited = clock.monotonicMs() - this.#servingSinceMs >= scenario.timing.patienceMs;
    if (unready[0] !== undefined && !hasWaited) return describeUnready(unready[0]);
    for (const pod of ready) {
      const why = await this.#whyNotServing(pod, signal);
      if (why !== undefined) return why;
    }
    const options = { env, cwd: dirname(scenario.file), testbed };
    return scenario.ready && whyNotReady(scenario.ready, options, signal);
  }

  #list(): readonly ProcessInfo[] {
    return this.#launch.pods.processes.list().filter(this.#isOwn);
  }

  #runsOf({ metadata }: Pod): readonly ProcessInfo[] {
    return this.#list().filter(
      ({ namespace, pod }) => namespace === metadata.namespace && pod === metadata.name,
    );
  }

  #ownContainers({ spec }: Pod): Pod['spec']['containers'] {
    return spec.containers.filter(({ image = '' }) => this.#isOwn({ image }));
  }

  async #pods(signal: AbortSignal): Promise<readonly Pod[]> {
    const { loopback } = this.#launch.testbed.parts;
    const list = await loopback.send({ method: 'GET', path: '/api/v1/pods', signal });
    return (objectsAt(list, 'items') as unknown as readonly Pod[])
      .filter((pod) => !isPodTerminal(pod) && pod.metadata.deletionTimestamp === undefined)
      .filter((pod) => this.#ownContainers(pod).length > 0);
  }

  /** Whether the Pod and its current processes are ready. The status may describe earlier ones. */
  #isReady(pod: Pod): boolean {
    const runs = this.#runsOf(pod);
    return (
      pod.status.conditions?.some(({ type, status }) => type === 'Ready' && status === 'True') ===
        true &&
      this.#ownContainers(pod).every(({ name }) =>
        runs.some(({ container, isReady }) => container === name && isReady),
      )
    );
  }

  async #whyNotServing(pod: Pod, signal: AbortSignal): Promise<string | undefined> {
    const { scenario, pods } = this.#launch;
    // Without bubblewrap, only one replica has a process.
    if (this.#runsOf(pod).every(({ pid }) => pid === undefined)) return undefined;
    const objects = scenario.manifests.map(({ object }) => object);
    for (const port of servedPorts(pod, objects)) {
      const socket = await pods.connect(pod.metadata.uid, port).catch(() => undefined);
      if (socket !== undefined && (await servesTls({ socket }, signal))) continue;
      return `Pod ${pod.metadata.name} serves no TLS on port ${port}, which the API server calls`;
    }
    return undefined;
  }
}

function ownerOf({ metadata }: Pod): string {
  return metadata.ownerReferences?.[0]?.uid ?? metadata.uid;
}

function describeUnready({ metadata, status }: Pod): string {
  const causes = [
    ...objectsAt(status, 'containerStatuses').map((each) =>
      textAt(each, 'state', 'waiting', 'message'),
    ),
    ...objectsAt(status, 'conditions').map((each) => textAt(each, 'message')),
  ];
  const cause = causes.find((each) => each !== '');
  return `Pod ${metadata.name} is not ready${cause === undefined ? '' : ` (${cause})`}`;
}
