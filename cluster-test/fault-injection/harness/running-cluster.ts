/**
 * The cluster under test as workloads see it: a store, API servers, and how to connect to them.
 * This interface stays valid while members join, leave, die or are partitioned.
 */
import type { ClientHttp2Session } from 'node:http2';
import type { ConnectionOptions } from 'node:tls';
import type { AbortableKvClient } from '../../../store/wire';

/** An API server. Its address is stable across restarts. */
export interface ApiServerPlace {
  /** `apiserver-1`, … */
  readonly name: string;
  /** `https://127.0.0.1:PORT` */
  readonly url: string;
}

/** The administrator's TLS credentials for the API servers, in PEM. */
export interface AdminIdentity {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

/** Where a replica or an API server listens, and the credentials of a client that it trusts. */
export interface TlsEndpoint {
  readonly url: string;
  readonly tls: Pick<ConnectionOptions, 'ca' | 'cert' | 'key' | 'servername'>;
}

/** What a workload may use of a running cluster. */
export interface RunningCluster {
  /** The `--data-dir` for `keelson kv`, `status` and `member`. */
  readonly dataDir: string;
  /** All API servers, including any that are currently down. */
  readonly apiServerPlaces: readonly ApiServerPlace[];
  readonly admin: AdminIdentity;
  /** Whether a fault is pausing all processes at random, which slows them down severalfold. */
  readonly isPreempted: boolean;
  /**
   * Creates a store client that connects to any replica and fails over, or only to `replica` if
   * that is given. The caller must close it.
   */
  storeClient(options?: { readonly replica?: string }): AbortableKvClient;
  /** Connects to etcd's API at a random replica. The caller handles errors and destroys it. */
  etcdSession(): ClientHttp2Session;
  /** Names of the replicas that belong to the cluster now. */
  readonly replicas: readonly string[];
}
