/** The interface between a supervised cluster and the program that hosts it. */
import type { Clock } from '../base/ports/clock';
import type { ClusterMember } from '../setup/data-dir/data-directory';
import type { PROFILES } from '../runtime/replica/start-replica';
import type { SupervisedChild, SupervisorOptions } from './children/supervised-child';
import type { SupervisedProcess } from '../setup/connect/up-file';

/** What the hosting program provides. */
export interface ClusterHost extends Pick<SupervisorOptions, 'start' | 'backoff' | 'onCrash'> {
  /** Receives one line per event: a process exited, a member joined. Default: discard. */
  readonly log?: (line: string) => void;
  /** Arguments that make `node` run the keelson CLI. Default: this package's entry point. */
  readonly nodeArgs?: readonly string[];
  /** Raft's timing. Default: `up`. */
  readonly profile?: keyof typeof PROFILES;
  /** Times restarts and certificate renewal. Default: the system's. */
  readonly clock?: Clock;
}

/** A cluster at the moment it became ready. */
export interface ClusterInfo {
  readonly clusterId: string;
  readonly dataDir: string;
  readonly processes: readonly SupervisedProcess[];
  /** A line about the scheduled backups. Absent if the cluster can have none. */
  readonly backups?: string;
  /** Undefined without API servers. With several, `url` is that of the front port. */
  readonly api: { readonly url: string; readonly kubeconfig: string } | undefined;
}

/** A cluster whose data directory is prepared and locked. The owner must close it. */
export interface Cluster {
  /** The replicas that belong to it now. */
  readonly members: readonly ClusterMember[];
  /** Rejects if the data directory's path comes to lead elsewhere. The cluster then closes. */
  readonly lost: Promise<never>;
  /** The process of a replica or an API server, from its first start until its removal. */
  child(name: string): SupervisedChild | undefined;
  /** Starts the processes. Resolves when ready, or with undefined if it was closed first. */
  start(): Promise<ClusterInfo | undefined>;
  /** Stops all processes gracefully and unlocks the data directory. Idempotent. */
  close(): Promise<void>;
  /** Sends SIGKILL to all processes, which cuts a pending `close` short. */
  kill(): void;
}

/** A started cluster. */
export type RunningCluster = ClusterInfo & Pick<Cluster, 'close'>;
