/** The interfaces of a cluster that `startCluster` started. */
import type { Finding, ObjectHistory, ObjectQuery } from '../../apiserver/control';
import type { StoreClient } from '../../store/client';
import type { StoreFinding } from '../../store/faults/contract';
import type { ApiAccess } from '../client/api-access';
import type { ControlApi, FindingsOptions } from '../control/control-api';
import type { FaultName, InjectableFault, InjectedFault, InjectOptions } from '../faults/injection';
import type { UserOptions } from '../options';
import type { StoreFaultCalls } from './handle/store-fault-calls';
import type { KeyHistory, KeyQuery } from './key-history';
import type { ApiLink, Link, LinkOptions } from './links/link';

/** A replicated store of processes. A member is a replica, or in a `Cluster` an API server too. */
export interface StoreCluster extends StoreFaultCalls {
  /** For the `keelson` commands. Logs are in its `logs` folder. */
  readonly dataDir: string;
  /** The current replicas: `replica-1`, `replica-2`, … A new one gets a new name. */
  readonly replicas: readonly string[];
  /** A client with full access, which no fault of links or requests affects. `stop()` closes it. */
  connect(): StoreClient;
  /** Opens a way into the cluster for one client, which the test can cut, slow and reset. */
  link(options?: LinkOptions): Promise<Link>;
  /** Every retained version of a key of the store, oldest first. It needs a quorum. */
  history(query: KeyQuery): Promise<KeyHistory>;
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
  /**
   * Injects a fault by name, and resolves when it is in force. It lasts until its `undo` or `heal`.
   * Faults add up. A change of leader or members is complete when this resolves.
   */
  inject(name: FaultName, options?: InjectOptions): Promise<InjectedFault>;
  /** Lists the faults of `inject`, with what prevents each on this cluster and machine now. */
  injectable(): Promise<readonly InjectableFault[]>;
  /** Undoes the faults of all members and links, and waits for a leader and a ready API. */
  heal(): Promise<void>;
  /** Ends all processes, and removes a temporary data directory. Idempotent. */
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

/**
 * A replicated cluster with the Kubernetes API, accessed as its administrator. The handle's own
 * calls use the first API server that is live.
 */
export interface Cluster
  extends StoreCluster, ApiAccess, Omit<ControlApi, 'clock' | 'history' | 'findings'> {
  /** `apiserver-1`, … */
  readonly apiservers: readonly string[];
  /** Likely bugs of the API's clients, and then those of the store's. */
  findings(options?: FindingsOptions): Promise<(Finding | StoreFinding)[]>;
  /** Issues a client certificate. The user has no permissions until RBAC grants some. */
  addUser(user: UserOptions): Promise<ApiAccess>;
  /** Opens one client's way to the store and the API, which the test can cut, slow and reset. */
  link(options?: LinkOptions): Promise<ApiLink>;
  /** Every retained version of a key of the store, oldest first. It needs a quorum. */
  history(query: KeyQuery): Promise<KeyHistory>;
  /** Every retained revision of an object, oldest first, with field manager and diff. */
  history(object: ObjectQuery): Promise<ObjectHistory>;
}
