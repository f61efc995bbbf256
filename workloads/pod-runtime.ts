/** What the kubelet needs to run containers as local processes. */
import type { Duplex } from 'node:stream';
import type {
  ClientStreams,
  EnteredContainer,
  ProcessControl,
} from '../apiserver/workbench-surface';
import type { ClusterNetwork, PodNetworking } from './cluster-network';
import type { NodePath } from './node-options';

/** Runs the containers whose image the user loaded, or mapped to a command. */
export interface PodRuntime {
  /** With `isolated`, mounts are at their true paths and each Pod has its own ports. */
  readonly level: 'isolated' | 'shared';
  /** Undefined at the `shared` level. */
  readonly network?: ClusterNetwork | undefined;
  /** Lets startup and readiness probes pass before their `initialDelaySeconds`. */
  readonly skipsReadinessDelay?: boolean;
  /** Receives the control of its processes before any of them starts. */
  readonly onControl?: (processes: ProcessControl) => void;
  readonly images?: ImageStore;
  /** Whether a container with this image runs as a process. */
  runs(image: string): boolean;
  /** Prepares the folder and the network of a Pod. */
  openPod(pod: PodIdentity): Promise<PodSandbox>;
}

/** The loaded images, and what becomes of those that do not run. */
export interface ImageStore {
  /** Whether an image that is neither loaded nor mapped fails to pull, or else is simulated. */
  readonly failsUnknown: boolean;
  /** Whether an unknown image at least fails if its `imagePullPolicy` is `Never`. */
  readonly failsForgotten?: boolean;
  /**
   * Undefined unless images are pulled. Resolves with the image's size in bytes once it is loaded,
   * and rejects with a message for an Event.
   */
  readonly pull?: ((image: string, signal: AbortSignal) => Promise<number>) | undefined;
  /** Undefined unless a container whose `command` starts with `program` runs a loaded image. */
  inspect(image: string, program: string | undefined): InspectedImage | undefined;
  /** The loaded image of this name, even if a mapped command takes its place in containers. */
  loaded(image: string): object | undefined;
  /** The name of a loaded image of the same repository. */
  otherVersionOf?(image: string): string | undefined;
  onLoad(listener: () => void, signal: AbortSignal): void;
  /** For the report at the server's end. */
  noteSimulated(image: string, container: string): void;
}

/** What a kubelet asks of an image. */
export interface InspectedImage {
  readonly id: string;
  readonly user: string;
  /** `REPOSITORY@DIGEST`, if it was pulled. */
  readonly pulledAs?: string | undefined;
}

/** Names a Pod, and what its containers share. */
export interface PodIdentity {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** The Pod's name by default. */
  readonly hostname?: string | undefined;
  /** The text of /etc/hosts. */
  readonly hosts?: string;
  /** The highest user or group that its spec names. */
  readonly highestId?: number;
  /** Whether one of its containers is a mapped command. */
  readonly hasMappedImage?: boolean;
  /** Whether it has a claim or a `hostPath`, which other Pods may mount too. */
  readonly sharesVolumes?: boolean;
  readonly sharesProcesses?: boolean | undefined;
  readonly sysctls?: readonly { readonly name: string; readonly value: string }[] | undefined;
  /** `status.podIP`. */
  readonly ip?: string | undefined;
  /** Without it, the Pod reaches only the API server. */
  readonly networking?: PodNetworking | undefined;
  /**
   * The Pod's workload, such as `Deployment/web`, which a rolling update does not change. Undefined
   * for a Pod that must run itself, as a Job's does.
   */
  readonly replicaOf: string | undefined;
}

/** What the containers of one Pod share. */
export interface PodSandbox {
  /** Creates a volume, or replaces its files atomically. Without `files` it is an `emptyDir`. */
  writeVolume(name: string, files?: readonly VolumeFile[]): Promise<void>;
  /** Creates a volume with the files that any Pod has left under `id`. Returns their removal. */
  shareVolume(name: string, id: string): () => Promise<void>;
  /** Makes a path of a Node a volume, and returns whether it could. Throws for the wrong type. */
  nodeVolume(name: string, path: NodePath): boolean;
  /**
   * Rejects with a message for an Event if the container cannot work at this level, and with a
   * {@link ReplicaRunningError} if only another replica is in its way.
   */
  start(launch: ContainerLaunch): Promise<ContainerProcess>;
  /** The `host:port` at which the Pod reaches the API server. */
  apiAddress(): Promise<string>;
  /** Connects to a TCP port of the Pod, or of `host`. `localhost` is the Pod's own loopback. */
  connect(port: number, host?: string): Promise<Duplex>;
  /** Kills the Pod's processes and removes its files. */
  close(): Promise<void>;
}

/** A file of a ConfigMap, Secret, downward API or projected volume. */
export interface VolumeFile {
  readonly path: string;
  readonly content: Uint8Array;
  readonly mode: number;
  /** The file's owner and group in a cluster; root by default. */
  readonly uid?: number | undefined;
  readonly gid?: number;
}

/** A container, with all references of its spec resolved. */
export interface ContainerLaunch {
  readonly name: string;
  readonly image: string;
  /** The entry point that the Pod names. A mapped command takes the place of its program. */
  readonly command: readonly string[];
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly workingDir: string | undefined;
  readonly mounts: readonly ContainerMount[];
  readonly security?: ContainerSecurity;
  /** The file in which it may leave a message for its status. */
  readonly terminationMessagePath?: string | undefined;
  /** The TCP ports that the container declares or is probed on. */
  readonly ports: readonly number[];
  /** As in the container's spec. */
  readonly console?: Partial<Record<'stdin' | 'stdinOnce' | 'tty', boolean | undefined>>;
  /** Receives standard output and standard error. */
  readonly onOutput: (chunk: Uint8Array) => void;
  /** Receives the warnings that depend on what the container does. They may repeat. */
  readonly onWarning?: (message: string, isSkippedCheck: boolean) => void;
}

/** From the security contexts of a container and its Pod. */
export interface ContainerSecurity {
  readonly runAsUser?: number | undefined;
  readonly runAsGroup?: number | undefined;
  readonly runAsNonRoot?: boolean | undefined;
  readonly fsGroup?: number | undefined;
  /** `fsGroup` and `supplementalGroups`. */
  readonly groups?: readonly number[];
  /** The capabilities that the container has as root, without `CAP_`. */
  readonly capabilities?: readonly string[];
  /** The capabilities that its programs could gain in a cluster. */
  readonly boundingSet?: readonly string[];
  readonly isPrivileged?: boolean | undefined;
  readonly allowPrivilegeEscalation?: boolean | undefined;
  /** Whether the memberships in the image's /etc/group are ignored. */
  readonly hasStrictGroups?: boolean;
  readonly isRootReadOnly?: boolean | undefined;
}

/** A mount of a volume that {@link PodSandbox.writeVolume} created. */
export interface ContainerMount {
  readonly volume: string;
  readonly mountPath: string;
  readonly subPath: string | undefined;
  readonly isReadOnly: boolean;
  /** For an `image` volume, which stays empty unless that image is loaded. */
  readonly image?: string | undefined;
  /** For an `emptyDir` whose medium is `Memory`. */
  readonly memory?: { readonly bytesMax: number | undefined };
}

/** A container that was started. */
export interface ContainerProcess {
  readonly pid?: number | undefined;
  /** What may not work at this level, and what to do about it. Each becomes an Event. */
  readonly warnings: readonly string[];
  /** The `warnings` about a check that a cluster would have made, and that was skipped. */
  readonly skippedChecks?: readonly string[] | undefined;
  /** The exit code, or 128 plus the signal's number, once all output was delivered. */
  readonly exited: Promise<number>;
  /** After the exit: the end of the file at `terminationMessagePath`. */
  readonly terminationMessage?: () => string;
  /** Undefined at the `shared` level, where a hook such as `rm` would act on this machine. */
  readonly entry?: ContainerEntry | undefined;
  signal(name: 'SIGTERM' | 'SIGKILL'): void;
}

/** A container was created, but its command could not be executed. That counts as a failed run. */
export class ContainerStartError extends Error {}

/** The ways into a container. */
export interface ContainerEntry extends EnteredContainer {
  /** Whether it has this machine's files in place of its image's. */
  readonly isMapped: boolean;
  /** Whether users are real. If not, there is one user and one group, which own all files. */
  readonly hasRealUsers?: boolean;
  /** The command outlives its client. */
  exec(
    command: readonly string[],
    client: ClientStreams,
    supervisor?: ExecSupervisor,
  ): Promise<number>;
}

/** The kubelet's hold on the command of a probe or hook. */
export interface ExecSupervisor {
  /** Kills the command. */
  readonly signal: AbortSignal;
  readonly onStart?: () => void;
}

/** A container lacks the program of a command. */
export class MissingProgramError extends Error {}

/** At the `shared` level, another Pod already runs this container. */
export class ReplicaRunningError extends Error {
  /** The Pod that has the process. */
  readonly holder: PodIdentity;

  constructor(message: string, holder: PodIdentity) {
    super(message);
    this.holder = holder;
  }
}
