/** What `exec`, `attach` and `portforward` need of a kubelet. */
import type { Duplex, Readable, Writable } from 'node:stream';
import type { KubernetesObject } from '../../machinery/object';

/** Leads to a Pod's processes. A call throws a 501 for what is only simulated. */
export interface PodAccess {
  /** Undefined unless the container runs. */
  enter(pod: KubernetesObject, container: string): EnteredContainer | undefined;
  /** Undefined unless the Pod runs. */
  portsOf(pod: KubernetesObject): PortDialer | undefined;
}

/** Connects to a TCP port of a Pod, from inside it. */
export type PortDialer = (port: number) => Promise<Duplex>;

/** A container that runs. Both calls resolve once all output was written. */
export interface EnteredContainer {
  /** Resolves with the exit code. Rejects if the command cannot be started. */
  exec(command: readonly string[], client: ClientStreams): Promise<number>;
  attach(client: ClientStreams): Promise<void>;
}

/** The streams that a client asked for. `exec` and `attach` must not end them. */
export interface ClientStreams {
  readonly stdin?: Readable | undefined;
  readonly stdout?: Writable | undefined;
  readonly stderr?: Writable | undefined;
  /** For a terminal: calls the listener with the latest size, if any, and with each new one. */
  readonly onResize?: ((listener: (size: TerminalSize) => void) => void) | undefined;
  /** Aborts when the client is gone. */
  readonly signal: AbortSignal;
}

/** In characters. */
export interface TerminalSize {
  readonly width: number;
  readonly height: number;
}
