/**
 * The calling end of HTTP/2 as an injected thing: what a gRPC client needs of it, and no more. The
 * real one is `node/http2-client.ts`.
 */

/** Headers or trailers; names are in lower case. */
export type Http2Headers = Readonly<Record<string, string>>;

/** How a request ended. */
export type Http2End =
  /** With the last headers that came: trailers, or those of an answer without a body. */
  | { readonly kind: 'answered'; readonly trailers: Http2Headers }
  /** Without them. `isRefused`: the server has certainly done nothing. */
  | { readonly kind: 'broken'; readonly isRefused: boolean; readonly reason: string };

/** Receives an answer. */
export interface Http2Answer {
  /** A piece of the body, which is the receiver's. */
  onData(piece: Uint8Array): void;
  /** Called exactly once, the last. */
  onEnd(end: Http2End): void;
}

/** A request under way. */
export interface Http2Request {
  /** Sends a piece of the body; the bytes are not the caller's any more. */
  write(piece: Uint8Array): void;
  /** There is no more body. */
  finish(): void;
  /** Nobody waits for the answer any more. */
  cancel(): void;
}

/** One connection. */
export interface Http2Connection {
  request(headers: Http2Headers, answer: Http2Answer): Http2Request;
  /** Takes no more requests, and ends when those under way have. May be called twice. */
  close(): void;
}

/** Makes connections. */
export interface Http2Client {
  /**
   * Connects to `http://host:port` or `https://host:port`. `onGone` is called, perhaps twice, when
   * the server ends the connection or falls silent: it takes no more requests.
   */
  connect(url: string, timeoutMs: number, onGone: () => void): Promise<Http2Connection>;
}
