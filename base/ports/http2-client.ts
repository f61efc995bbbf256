/**
 * The injected HTTP/2 client, limited to what a gRPC client needs. The real one is
 * `node/http2-client.ts`.
 */

/** Headers or trailers; names are in lower case. */
export type Http2Headers = Readonly<Record<string, string>>;

/** How a request ended. */
export type Http2End =
  /** Complete, with its trailers, or the headers of a response without a body. */
  | { readonly kind: 'answered'; readonly trailers: Http2Headers }
  /** Interrupted. If `isRefused`, the server has certainly not processed it. */
  | { readonly kind: 'broken'; readonly isRefused: boolean; readonly reason: string };

/** Receives a response. */
export interface Http2Answer {
  /** A chunk of the body, which the receiver owns. */
  onData(piece: Uint8Array): void;
  /** Called exactly once, after all data. */
  onEnd(end: Http2End): void;
}

/** A request in flight. */
export interface Http2Request {
  /** Sends a chunk of the body; the caller must not reuse the bytes. */
  write(piece: Uint8Array): void;
  /** Ends the request body. */
  finish(): void;
  /** Cancels the request. */
  cancel(): void;
}

/** A connection to one server, shared by concurrent requests. */
export interface Http2Connection {
  request(headers: Http2Headers, answer: Http2Answer): Http2Request;
  /** Accepts no more requests, and closes when those in flight have ended. Idempotent. */
  close(): void;
}

/** Makes connections. */
export interface Http2Client {
  /**
   * Connects to `http://host:port` or `https://host:port`. `onGone` is called, perhaps twice, when
   * the server closes the connection or stops responding, or its certificates are outdated: it
   * takes no more requests.
   */
  connect(url: string, timeoutMs: number, onGone: () => void): Promise<Http2Connection>;
}
