/**
 * The Kubernetes API as a function, independent of transport. `http/server/server.ts` serves it on
 * a socket; tests and controllers call it directly.
 */
import type { Flow } from '../../base/async/scheduler';

/** A client certificate that the TLS layer verified against the cluster's CA. */
export interface VerifiedCertificate {
  readonly commonName: string;
  readonly organizations: readonly string[];
}

/** A request as it arrived. */
export interface ApiRequest {
  readonly method: string;
  /** Path as sent, percent-encoding kept, without the query. */
  readonly path: string;
  readonly query: URLSearchParams;
  /** The query as sent, for the audit log. Absent if there is no socket. */
  readonly rawQuery?: string;
  /** Names in lower case. */
  readonly headers: Readonly<Record<string, string | undefined>>;
  readonly certificate: VerifiedCertificate | undefined;
  readonly remoteAddress: string;
  /** Reads the whole body, at most `bytesMax`; beyond that rejects with the 413 error (K30). */
  readBody(bytesMax: number): Promise<Uint8Array>;
  /** Sends a TCP reset, for fault injection. Absent if there is no socket. */
  readonly resetConnection?: () => void;
  /** Aborted when the client goes away or the server shuts down. */
  readonly signal: AbortSignal;
  /** Whether the sender also aborts `signal` on a 504, so that a deadline needs no other signal. */
  readonly abortsOnTimeout?: true;
  /** The scheduler flow to charge; set only on the server's own requests. */
  readonly flow?: Flow | undefined;
}

/** A response. Its body is a buffer, or a stream that is written as the socket accepts it. */
export interface ApiResponse {
  readonly status: number;
  /** Names in lower case; several values become several headers. */
  readonly headers: Readonly<Record<string, string | readonly string[]>>;
  readonly body: Uint8Array | AsyncIterable<Uint8Array>;
  /** An estimate of the memory that a streamed body holds until it has been read. */
  readonly heldBytes?: number;
  /** Whether each chunk of the stream is a message of its own, as the events of a watch are. */
  readonly hasMessages?: true;
  /** From an aggregated API server: passed on as it arrives, without buffering or compression. */
  readonly isProxied?: true;
}

/** The whole API as a function. It never rejects: failures become Status responses. */
export type ApiHandler = (request: ApiRequest) => Promise<ApiResponse>;
