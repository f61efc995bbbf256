/**
 * The injected network: links that carry frames in order. Real ones are WebSockets over TLS
 * (`node/ws-network.ts`), simulated ones lose and delay. A link never blocks its sender: the owner
 * watches {@link Link.bufferedBytes} and keeps a bounded queue of its own.
 */

/** What travels on a link; chosen by the dialler, offered by the listener. */
export type Protocol = 'raft' | 'kv' | 'snapshot';

/** Receives what happens on a link, in order; nothing after `onClose`. */
export interface LinkHandler {
  /** A dialled link is usable. Not called for accepted links, which are open from the start. */
  onOpen?(): void;
  /** One frame. The bytes belong to the receiver only during the call (R94). */
  onFrame(frame: Uint8Array): void;
  /** The link was closed by either end, or dialling failed. Called exactly once. */
  onClose(reason: CloseReason): void;
  /** The buffered amount has fallen to half of what it was after a large send. */
  onDrain?(): void;
  /**
   * A dialled link was opened with certificates that have since been replaced, so either end may
   * close it soon. It still works: the owner can move to a new link without losing a frame.
   */
  onStale?(): void;
}

/** Why a link ended. */
export interface CloseReason {
  readonly code: number;
  readonly message: string;
  /** The dial has failed because the listener has an unknown CA, or is of another cluster. */
  readonly isUntrusted?: boolean;
}

/** A readable close reason. Omits the WebSocket code, which is 1006 for every failed dial. */
export function describeClose({ message }: CloseReason): string {
  return message === '' ? 'connection closed' : message;
}

/** One end of an open or opening link. */
export interface Link {
  /** Whether this end closed it, and so chose the reason. Every link between members tells. */
  readonly isClosedHere?: boolean;
  /** The DNS names in the peer's verified certificate; empty without TLS. */
  readonly peerNames: readonly string[];
  /** The common name in that certificate. */
  readonly commonName?: string | undefined;
  /** The serial number of that certificate. */
  readonly serialNumber?: string | undefined;
  /** For logs: what the dialler of an accepted link calls itself. It proves nothing. */
  readonly program?: string | undefined;
  /** For logs: the other end's address. */
  readonly remoteAddress: string;
  /** Bytes accepted by `send` and not yet given to the system. */
  readonly bufferedBytes: number;
  /**
   * Rises while a frame is on its way in either direction: the bytes received so far, including
   * partial frames and the peer's receipts. Absent if frames arrive whole.
   */
  readonly receivedBytes?: number | undefined;
  /** Queues one frame; false if the link is not open, and then nothing was queued. */
  send(frame: Uint8Array): boolean;
  /**
   * Calls `run` once the input that is ready on all sockets has been handled. A link has this if
   * each frame costs a system call, so that its owner can collect one frame until then.
   */
  afterInput?(run: () => void): void;
  /** Stops or continues the delivery of frames: backpressure towards the other end. */
  pause(): void;
  resume(): void;
  close(code: number, message: string): void;
}

/** Accepts links until closed. */
export interface Listener {
  /** The address that was really bound, `host:port`. */
  readonly address: string;
  close(): Promise<void>;
}

/** Decides on an incoming link: a handler accepts it, undefined rejects it. */
export type Acceptor = (link: Link, protocol: Protocol) => LinkHandler | undefined;

/** Dials and accepts links. Addresses are `host:port`; port 0 picks a free one. */
export interface Network {
  /** Starts accepting. Fails with `NETWORK_ADDRESS_IN_USE` if the address is taken. */
  listen(address: string, accept: Acceptor): Promise<Listener>;
  /** Starts a link; the outcome reaches the handler. */
  dial(address: string, protocol: Protocol, handler: LinkHandler): Link;
}
