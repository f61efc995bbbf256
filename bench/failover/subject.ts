/** A Kubernetes API on a store of three members, whose leader can be made to fail. */
import type { ConnectionOptions } from 'node:tls';

/** `partition` silently cuts the leader off from its peers and from the API server. */
export type FaultName = 'kill' | 'pause' | 'partition';

/** A running control plane. */
export interface Subject {
  readonly name: string;
  readonly url: string;
  /** The administrator's credentials. */
  readonly tls: ConnectionOptions;
  readonly headers: Readonly<Record<string, string>>;
  /** The name of the member that leads. */
  leader(): Promise<string>;
  inject(fault: FaultName, member: string): Promise<void>;
  /** Undoes the fault, and waits until all members serve again. */
  heal(): Promise<void>;
  close(): Promise<void>;
}
