/** A simulation whose mapped containers are fake processes, which the test ends by hand. */
import { PassThrough } from 'node:stream';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import type { Container } from '../../apiserver/controllers';
import { YieldingClock } from '../../apiserver/test-support/controlled-api';
import type { PodNetwork, ProcessControl } from '../../apiserver/workloads';
import { simulatedWorkloads } from '..';
import {
  ReplicaRunningError,
  type ContainerEntry,
  type ContainerLaunch,
  type PodIdentity,
  type PodRuntime,
  type PodSandbox,
  type VolumeFile,
} from '../pod-runtime';
import { startPodSimulation, type PodSimulation } from './pods';
import type { SimulationOptions } from '.';

/** A container that runs as a process. */
export const OPERATOR: Container = { name: 'manager', image: 'local/operator:1' };

/** A process that exits only on SIGKILL, or when told to. */
export interface FakeProcess {
  readonly pod: PodIdentity;
  readonly launch: ContainerLaunch;
  readonly signals: string[];
  isAlive: boolean;
  print(text: string): void;
  exit(code: number): void;
}

/** Runs the images below `local/`. */
export class FakeRuntime implements PodRuntime {
  readonly level: PodRuntime['level'];
  /** In the order of their starts. */
  readonly started: FakeProcess[] = [];
  /** By `pod/volume`. */
  readonly volumes = new Map<string, readonly VolumeFile[] | undefined>();
  /** The ports that were dialled. */
  readonly dialled: number[] = [];
  /** The `entry` that each started container gets. */
  entry: ContainerEntry | undefined;
  /** Makes each start fail. */
  refusal: string | undefined;
  /** Runs while a process starts. */
  duringStart: () => Promise<unknown> = () => Promise.resolve();
  /** The Pods that were dialled. */
  readonly dialledPods: string[] = [];
  /** The ports that accept connections, in every Pod. */
  readonly open = new Set<number>();

  constructor(level: PodRuntime['level']) {
    this.level = level;
  }

  get last(): FakeProcess {
    return this.started.at(-1) as FakeProcess;
  }

  /** The files of a volume as `mode content`, by path. */
  files(id: string): Record<string, string> {
    const files = this.volumes.get(id) ?? [];
    return Object.fromEntries(
      files.map(({ path, mode, content }) => [path, `${mode.toString(8)} ${fromUtf8(content)}`]),
    );
  }

  runs(image: string): boolean {
    return image.startsWith('local/');
  }

  openPod(pod: PodIdentity): Promise<PodSandbox> {
    return Promise.resolve({
      writeVolume: (name, files) => {
        this.volumes.set(`${pod.name}/${name}`, files);
        return Promise.resolve();
      },
      shareVolume: () => () => Promise.resolve(),
      nodeVolume: () => false,
      start: (launch) => this.duringStart().then(() => this.#start(pod, launch)),
      apiAddress: () => Promise.resolve('[::1]:6443'),
      connect: (port) => {
        this.dialled.push(port);
        this.dialledPods.push(pod.name);
        if (!this.open.has(port)) return Promise.reject(new Error('connection refused'));
        return Promise.resolve(new PassThrough());
      },
      close: () => {
        for (const id of this.volumes.keys())
          if (id.startsWith(`${pod.name}/`)) this.volumes.delete(id);
        return Promise.resolve();
      },
    });
  }

  #start(pod: PodIdentity, launch: ContainerLaunch): Awaited<ReturnType<PodSandbox['start']>> {
    if (this.refusal !== undefined) throw new Error(this.refusal);
    const other = this.started.find((each) => each.isAlive && each.launch.name === launch.name);
    if (this.level === 'shared' && other !== undefined)
      throw new ReplicaRunningError(`Pod ${other.pod.name} runs it`, other.pod);
    let onExit: (code: number) => void;
    const exited = new Promise<number>((resolve) => (onExit = resolve));
    const fake: FakeProcess = {
      pod,
      launch,
      signals: [],
      isAlive: true,
      print: (text) => launch.onOutput(utf8(text)),
      exit: (code) => {
        fake.isAlive = false;
        onExit(code);
      },
    };
    const signal = (name: string): void => {
      fake.signals.push(name);
      if (name === 'SIGKILL') fake.exit(137);
    };
    return { pid: this.started.push(fake), warnings: [], exited, signal, entry: this.entry };
  }
}

/** `clock` and `advance` move real time only, and `clusterClock` is the cluster's. */
export interface ProcessSimulation extends PodSimulation {
  readonly runtime: FakeRuntime;
  readonly control: ProcessControl;
  readonly network: PodNetwork;
  readonly clusterClock: YieldingClock;
  /** Ends the controllers' term and begins another, as a reset does. */
  readonly restartControllers: () => Promise<void>;
}

/** Starts Nodes, scheduler, Deployments and a kubelet with a {@link FakeRuntime}. */
export async function startProcessSimulation(
  t: Parameters<typeof startPodSimulation>[0],
  level: PodRuntime['level'] = 'isolated',
  more: SimulationOptions['server'] = {},
): Promise<ProcessSimulation> {
  const runtime = new FakeRuntime(level);
  const controllers = [
    'nodes',
    'node-lifecycle',
    'scheduler',
    'kubelet',
    'deployment',
    'replicaset',
  ];
  const workloads = simulatedWorkloads({ controllers, runtime });
  const clusterClock = new YieldingClock();
  const authorities = { serving: 'the CA' };
  const server = { workloads, clusterClock, authorities, ...more };
  const sim = await startPodSimulation(t, { server });
  return {
    ...sim,
    runtime,
    clusterClock,
    control: workloads.processes as ProcessControl,
    network: workloads.network as PodNetwork,
    restartControllers: async () => {
      const count = runtime.started.length;
      sim.api.server.replaceAuthorities({ serving: `the CA after ${count} starts` });
      await sim.idle();
    },
  };
}
