/**
 * What the state machine knows of a container that runs as a local process, and what it orders in
 * return. The process is the truth, and the container's status follows it.
 */
import type { Container, ContainerStatus } from '../../apiserver/controllers';
import type { InspectedImage } from '../pod-runtime';

/** How a process ended. */
export interface ProcessExit {
  readonly exitCode: number;
  readonly reason: string;
  readonly message?: string | undefined;
}

/** One run of a container. Times are the cluster's. */
export interface RunView {
  /** The container's spec when the run started. The Pod may have changed since. */
  readonly spec: Container;
  readonly containerId: string;
  readonly restartCount: number;
  readonly startedMs: number;
  /** Whether its postStart hook has yet to succeed. The status does not show the run till then. */
  readonly isCreating: boolean;
  /** Whether the startup probe has passed. */
  readonly isStarted: boolean;
  readonly isReady: boolean;
  readonly exit: (ProcessExit & { readonly atMs: number }) | undefined;
}

/** A container whose image is mapped to a command, or was before the image changed. */
export interface ProcessView {
  /** Whether its next run is a process. */
  readonly isMapped: boolean;
  /** Whether its status names a process that this kubelet has not started, as after a reset. */
  readonly isLost: boolean;
  /** The container's latest run. */
  readonly run: RunView | undefined;
  readonly previousRun: RunView | undefined;
  /** The number of restarts that count towards the backoff. */
  readonly backoffCount: number;
  /** Why the last attempt to start it failed. */
  readonly problem: string | undefined;
  /** Undefined unless the server pulls images. */
  readonly pulls?:
    | {
        /** The images, its own and its volumes', for which a new run must ask a registry. */
        readonly wanted: readonly string[];
        /** The latest pull, unless the container's image has changed since. */
        readonly attempt: PullAttempt | undefined;
      }
    | undefined;
}

/** The state of the image pulls for the run that has this `restartCount`. */
export type PullAttempt = { readonly restartCount: number } & (
  | { readonly kind: 'pulling' }
  | { readonly kind: 'pulled'; readonly images: readonly string[] }
  | {
      readonly kind: 'failed';
      readonly image: string;
      readonly cause: string;
      /** In the cluster's time. */
      readonly atMs: number;
      /** The number of consecutive failed pulls, including this one. */
      readonly failures: number;
    }
);

/** What a server that runs images knows of one that is not mapped. */
export type ImageView =
  | ({ readonly kind: 'loaded' } & InspectedImage)
  | { readonly kind: 'simulated' }
  | { readonly kind: 'missing'; readonly otherVersion?: string | undefined };

/** To be carried out once the status is written. It is repeated until it has taken effect. */
export type ProcessOrder =
  | { readonly kind: 'start' | 'pull'; readonly restartCount: number }
  /** SIGTERM, and SIGKILL after the grace period. */
  | { readonly kind: 'stop'; readonly message: string }
  /** SIGKILL, with the exit that a rule dictates. */
  | { readonly kind: 'kill'; readonly exit: ProcessExit };

/** The process behind a status that says `running`. */
export function runOf({
  process: view,
  status,
}: {
  readonly process?: ProcessView | undefined;
  readonly status: ContainerStatus;
}): RunView | undefined {
  const run = view?.run;
  const isShown = status.state?.running !== undefined && run?.containerId === status.containerID;
  return isShown ? run : undefined;
}
