/** What the API server needs of simulated workloads. `workloads/` implements it. */
import type { Duplex } from 'node:stream';
import type { Clock } from '../base/ports/clock';
import type { ControlRoute, WorkloadJudge } from './control';
import type { ControllerFactory } from './controllers';
import type { FeatureGates } from './features';
import type { PodAccess, PodLogSource } from './http';
import type { Loopback } from './loopback';

/** What simulated controllers are told about their server. */
export interface WorkloadHost {
  /** Whether fault injection is enabled. Pod rules are ignored otherwise. */
  readonly hasFaults: boolean;
  /** The served Kubernetes version, such as `1.36`. */
  readonly kubernetesVersion: string;
  readonly gates: FeatureGates;
}

/** The controllers, scheduler and kubelet that make Pods run without containers. */
export interface Workloads {
  /** By name. Throws a `RangeError` if an unknown controller is selected. */
  controllers(host: WorkloadHost): ReadonlyMap<string, ControllerFactory>;
  /** The routes for Pod rules and Node failures. */
  routes(loopback: Loopback): readonly ControlRoute[];
  /** What is not Ready, and what would fail on a cluster. */
  readonly findings: WorkloadJudge['judge'];
  podLogs(loopback: Loopback, clock: Clock): PodLogSource;
  /** Undefined unless some containers run as local processes. */
  readonly network?: PodNetwork | undefined;
  /** Undefined unless some containers run as local processes. */
  readonly processes?: ProcessControl | undefined;
  /** Undefined unless some containers run as local processes. */
  readonly access?: PodAccess | undefined;
  /** The ranges that Pods have besides the reserved one. They are never dialed either. */
  readonly podCidrs?: readonly string[] | undefined;
  /** Whether containers with this image run as local processes. */
  readonly runsImage?: ((image: string) => boolean) | undefined;
}

/** Reaches the Pods that have a local process. */
export interface PodNetwork {
  /** Whether a process of the Pod with this address is running. A Ready Pod may have none. */
  hasProcess(podIp: string): boolean;
  /** Connects to a TCP port of the Pod. Rejects unless it has a process that listens there. */
  connect(podIp: string, port: number): Promise<Duplex>;
}

/** The latest run of a container that is a local process. */
export interface ProcessInfo {
  readonly namespace: string;
  readonly pod: string;
  readonly container: string;
  readonly image: string;
  readonly restartCount: number;
  /** Undefined once it has exited, and while another replica has the only process. */
  readonly pid: number | undefined;
  /** Whether it runs and has passed its probes. The Pod's status follows an instant later. */
  readonly isReady: boolean;
  readonly exitCode: number | undefined;
  /** Whether {@link ProcessControl} ended it. */
  readonly wasKilled: boolean;
  /** The last lines that it wrote. */
  output(lines: number): string;
}

/** Selects containers. */
export type ProcessFilter = (
  container: Pick<ProcessInfo, 'namespace' | 'pod' | 'container' | 'image'>,
) => boolean;

/** Lets a test observe and disturb the local processes. Without a filter, a call means all. */
export interface ProcessControl {
  list(): readonly ProcessInfo[];
  /** Calls the listener on each start, exit and readiness change, until the result is called. */
  onChange(listener: () => void): () => void;
  /** Sends SIGKILL, and resolves after the exits. A restart that follows has no backoff. */
  kill(filter?: ProcessFilter): Promise<void>;
  /** Lets no matching container start, in any Pod, until the result is called. It kills none. */
  hold(filter?: ProcessFilter): () => void;
  /**
   * After a reset or in a fork, waits up to 30 s for the Pods that were Ready in the restored state
   * or in the one before. It skips those that are held or failing. Resolves with whether it waited.
   */
  whenRestored(): Promise<boolean>;
}
