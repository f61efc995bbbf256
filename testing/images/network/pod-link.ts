/** What a Pod has of a network, whether that is the cluster's or only its own. */
import type { Socket } from 'node:net';

/** A network namespace that is ready for containers. */
export interface PodLink {
  /** A process in the namespace. The caller is root of its user namespace. */
  readonly pid: number;
  /** The `host:port` at which the Pod reaches the API server. */
  readonly apiAddress: string;
  /** Lines for `/etc/hosts` that take the place of DNS. */
  readonly hosts: string;
  /** What does not work, for Events. */
  readonly warnings: readonly string[];
  /** Resolves when the namespace has been closed or lost. */
  readonly ended: Promise<void>;
  /** Frees the ports that a container is about to use. */
  vacate?(ports: readonly number[]): void;
  /** See `PodSandbox.connect`. */
  connect(port: number, host?: string): Promise<Socket>;
  close(): Promise<void>;
}
