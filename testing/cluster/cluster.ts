/** The interface of a cluster that `startCluster` started. */
import type { ApiAccess } from '../client/api-access';
import type { ControlApi } from '../control/control-api';
import type { UserOptions } from '../options';

/**
 * A replicated cluster of processes, accessed as its administrator. A member is a replica or an
 * API server. The handle's own calls use the first API server that is live.
 */
export interface Cluster extends ApiAccess, ControlApi {
  /** For `connectStore` and the `keelson` commands. Logs are in its `logs` folder. */
  readonly dataDir: string;
  /** `replica-1`, `replica-2`, … */
  readonly replicas: readonly string[];
  /** `apiserver-1`, … */
  readonly apiservers: readonly string[];
  /** Issues a client certificate. The user has no permissions until RBAC grants some. */
  addUser(user: UserOptions): Promise<ApiAccess>;
  /** Waits for a leader that has a quorum, for 30 s by default, and returns its name. */
  leader(options?: { readonly timeoutMs?: number }): Promise<string>;
  /** Sends SIGKILL and waits for the exit. The member stays down until `restart` or `heal`. */
  kill(member: string): Promise<void>;
  /**
   * Kills the member if it runs, starts it, and waits until it is ready, for 30 s by default. An
   * API server needs a quorum for that, and keeps trying after the timeout. The port is kept.
   */
  restart(member: string, options?: { readonly timeoutMs?: number }): Promise<void>;
  /** Sends SIGSTOP. Its connections stay open. */
  pause(member: string): Promise<void>;
  /** Continues a member that `pause` stopped. */
  resume(member: string): Promise<void>;
  /** Silently cuts these members off from all others. Partitions add up. */
  partition(members: string | readonly string[]): Promise<void>;
  /** Undoes every kill, pause and partition, and waits for a leader and a ready API. */
  heal(): Promise<void>;
  /** Ends all processes, and removes a temporary data directory. Idempotent. */
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
