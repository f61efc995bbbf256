/** What the kubelet needs to run containers as local processes. */
import type { Duplex } from 'node:stream';
import type { ProcessControl } from '../apiserver/workloads';

/** Runs the containers whose image the user mapped to a command. */
export interface PodRuntime {
  /** With `isolated`, mounts are at their true paths and each Pod has its own ports. */
  readonly level: 'isolated' | 'shared';
  /** Lets startup and readiness probes pass before their `initialDelaySeconds`. */
  readonly skipsReadinessDelay?: boolean;
  /** Receives the control of its processes before any of them starts. */
  readonly onControl?: (processes: ProcessControl) => void;
  /** Whether a container with this image runs as a process. */
  runs(image: string): boolean;
  /** Prepares the folder and the network of a Pod. */
  openPod(pod: PodIdentity): Promise<PodSandbox>;
}

/** Names a Pod. */
export interface PodIdentity {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** `spec.hostname`, if it is set. */
  readonly hostname?: string | undefined;
  /** `status.podIP`. */
  readonly ip?: string | undefined;
  /**
   * The same for all replicas, also across a rolling update, such as `Deployment/web`. Undefined
   * for a Pod that must run itself, as a Job's does.
   */
  readonly replicaOf: string | undefined;
}

/** What the containers of one Pod share. */
export interface PodSandbox {
  /** Creates a volume, or replaces its files atomically. Without `files` it is an `emptyDir`. */
  writeVolume(name: string, files?: readonly VolumeFile[]): Promise<void>;
  /**
   * Rejects with a message for an Event if the container cannot work at this level, and with a
   * {@link ReplicaRunningError} if only another replica is in its way.
   */
  start(launch: ContainerLaunch): Promise<ContainerProcess>;
  /** The `host:port` at which the Pod reaches the API server. */
  apiAddress(): Promise<string>;
  /** Connects to a TCP port of the Pod. */
  connect(port: number): Promise<Duplex>;
  /** Kills the Pod's processes and removes its files. */
  close(): Promise<void>;
}

/** A file of a ConfigMap, Secret, downward API or projected volume. */
export interface VolumeFile {
  readonly path: string;
  readonly content: Uint8Array;
  readonly mode: number;
}

/** A container, with all references of its spec resolved. */
export interface ContainerLaunch {
  readonly name: string;
  readonly image: string;
  /** The entry point that the Pod names. The image's command takes the place of its program. */
  readonly command: readonly string[];
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly workingDir: string | undefined;
  readonly mounts: readonly ContainerMount[];
  /** The file in which it may leave a message for its status. */
  readonly terminationMessagePath?: string | undefined;
  /** The TCP ports that the container declares or is probed on. */
  readonly ports: readonly number[];
  /** Receives standard output and standard error. */
  readonly onOutput: (chunk: Uint8Array) => void;
}

/** A mount of a volume that {@link PodSandbox.writeVolume} created. */
export interface ContainerMount {
  readonly volume: string;
  readonly mountPath: string;
  readonly subPath: string | undefined;
  readonly isReadOnly: boolean;
}

/** A container that was started. */
export interface ContainerProcess {
  readonly pid?: number | undefined;
  /** What may not work at this level, and what to do about it. Each becomes an Event. */
  readonly warnings: readonly string[];
  /** The exit code, or 128 plus the signal's number, once all output was delivered. */
  readonly exited: Promise<number>;
  /** After the exit: the end of the file at `terminationMessagePath`. */
  readonly terminationMessage?: () => string;
  signal(name: 'SIGTERM' | 'SIGKILL'): void;
}

/** At the `shared` level, another Pod already runs this container. */
export class ReplicaRunningError extends Error {
  /** The Pod that has the process. */
  readonly holder: PodIdentity;

  constructor(message: string, holder: PodIdentity) {
    super(message);
    this.holder = holder;
  }
}
