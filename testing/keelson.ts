/** The interface of a server that `startKeelson` started. */
import type { ApiAccess } from './client/api-access';
import type { ControlApi } from './control/control-api';
import type { UserOptions } from './options';

/** A saved state, for {@link Keelson.reset}. */
export interface Snapshot {
  readonly id: string;
  /** The store's revision when it was taken. */
  readonly resourceVersion: string;
}

/** Where the test's webhook server must listen, and the certificate that it must present. */
export interface WebhookServing {
  readonly host: string;
  readonly port: number;
  readonly url: string;
  /** PEM. */
  readonly cert: string;
  readonly key: string;
  /** A folder that holds the certificate and its key, as `tls.crt` and `tls.key`. */
  readonly certDir: string;
  /** For the `clientConfig` of webhooks that the test creates itself. */
  readonly caBundle: string;
}

/** A running Kubernetes API, accessed as the cluster administrator. */
export interface Keelson extends ApiAccess, ControlApi {
  /** Set if the `webhooks` option was. */
  readonly webhooks: WebhookServing | undefined;
  /** The level at which images run; undefined without an option for them. */
  readonly imageLevel: 'isolated' | 'shared' | undefined;
  /**
   * Loads `[NAME=]FILE`, an OCI or `docker save` archive, and resolves with its images' names. They
   * outlast a reset, and forks share them. Needs `imageArchives`, which may be empty, or `images`.
   */
  loadImage(source: string): Promise<readonly string[]>;
  /** Issues a client certificate. The user has no permissions until RBAC grants some. */
  addUser(user: UserOptions): Promise<ApiAccess>;
  /** Saves all objects. The snapshot is also valid in forks made later. */
  snapshot(): Promise<Snapshot>;
  /**
   * Restores a snapshot, or the state after start, and clears faults. Finalizers and webhooks are
   * bypassed. Open watches receive the difference as events.
   */
  reset(snapshot?: Snapshot): Promise<void>;
  /** Starts an independent copy on another port. It must be stopped separately. */
  fork(): Promise<Keelson>;
  /** Closes the port and removes the files. Idempotent. Rejects if the server had crashed. */
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}
