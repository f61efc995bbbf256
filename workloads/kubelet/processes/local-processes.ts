/**
 * The local processes of one server, as the API server and tests see them. They belong to a term of
 * the kubelet: a reset ends the term and with it the processes, and the next term starts new ones.
 */
import { Readable, type Duplex } from 'node:stream';
import { utf8 } from '../../../base/encoding/bytes';
import { spellingsOf } from '../../../base/encoding/image-names';
import type { Container, Pod } from '../../../apiserver/controllers';
import type {
  PodAccess,
  PodNetwork,
  ProcessControl,
  ProcessFilter,
  ProcessInfo,
} from '../../../apiserver/workbench-surface';
import type { SimulationContext } from '../../context';
import type { PodRuntime } from '../../pod-runtime';
import type { ProcessLog } from '../log-text';
import { containerStatusOf } from '../simulated-container';
import { portsOf } from './container-launch';
import type { ContainerRun } from './container-run';
import type { PodProcesses } from './pod-processes';
import { processAccess } from './process-access';
import { ProcessRunner } from './process-runner';

/** Leads to the processes of the current term. */
export class LocalProcesses implements PodNetwork, ProcessControl {
  readonly access: PodAccess;
  readonly #runtime: PodRuntime;
  readonly #holds = new Set<{ readonly filter: ProcessFilter }>();
  readonly #listeners = new Set<() => void>();
  readonly #readyUids = new Set<string>();
  #runner: ProcessRunner | undefined;

  constructor(runtime: PodRuntime) {
    this.#runtime = runtime;
    this.access = processAccess(runtime, (pod) => this.#runner?.find(pod));
    runtime.onControl?.(this);
  }

  beginTerm(context: SimulationContext): ProcessRunner {
    this.#runner = new ProcessRunner(context, {
      runtime: this.#runtime,
      readyUids: this.#readyUids,
      isHeld: ({ pod, spec }) => [...this.#holds].some(({ filter }) => filter(namesOf(pod, spec))),
      onChange: () => {
        for (const listener of this.#listeners) listener();
      },
    });
    return this.#runner;
  }

  readonly serveLog: ProcessLog = (pod, container, { containerId }, options) => {
    const runs = this.#runner?.find(pod)?.containers.get(container)?.runs;
    const run = runs?.find((each) => each.containerId === containerId);
    if (run !== undefined) return run.log.read(options);
    const names = spellingsOf(containerStatusOf(pod, container)?.image ?? '');
    if (!names.some((name) => this.#runtime.runs(name))) return undefined;
    return Readable.from([
      utf8('keelson has no output of this run: logs end with a reset or fork\n'),
    ]);
  };

  hasProcess(podIp: string): boolean {
    return this.#at(podIp).length > 0;
  }

  async connect(podIp: string, port: number): Promise<Duplex> {
    // Pods with `hostNetwork` share the address of their Node.
    const all = this.#at(podIp);
    const found =
      all.find(({ runs }) => runs.some(({ spec }) => portsOf(spec).includes(port))) ?? all[0];
    if (found === undefined) throw new Error(`dial tcp ${podIp}:${port}: the Pod has no process`);
    return found.connect(port);
  }

  list(): readonly ProcessInfo[] {
    return this.#runs().map(({ pod, run }) => ({
      ...namesOf(pod, run.spec),
      restartCount: run.restartCount,
      pid: run.pid,
      isReady: run.isReady,
      exitCode: run.exit?.exitCode,
      wasKilled: run.wasKilled,
      output: (lines) => run.log.tail(lines),
    }));
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  async kill(filter: ProcessFilter = () => true): Promise<void> {
    await Promise.all(
      this.#pods().map((each) => each.kill((spec) => filter(namesOf(each.pod, spec)))),
    );
  }

  hold(filter: ProcessFilter = () => true): () => void {
    const hold = { filter };
    this.#holds.add(hold);
    return () => {
      this.#holds.delete(hold);
      this.#runner?.wakeAll();
    };
  }

  async whenRestored(): Promise<boolean> {
    return (await this.#runner?.whenRestored()) ?? false;
  }

  #pods(): readonly PodProcesses[] {
    return [...(this.#runner?.pods.values() ?? [])];
  }

  #runs(): readonly { readonly pod: Pod; readonly run: ContainerRun }[] {
    return this.#pods().flatMap(({ pod, runs }) => runs.map((run) => ({ pod, run })));
  }

  #at(podIp: string): readonly PodProcesses[] {
    return this.#pods().filter(
      ({ pod, runs }) => pod.status.podIP === podIp && runs.some(({ hasProcess }) => hasProcess),
    );
  }
}

function namesOf({ metadata }: Pod, { name, image = '' }: Container): Parameters<ProcessFilter>[0] {
  return { namespace: metadata.namespace ?? '', pod: metadata.name, container: name, image };
}
