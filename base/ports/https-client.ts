/** Outbound HTTPS, with which an API server calls webhooks and aggregated API servers. */

/** Which certificates a connection trusts and presents. All are PEM. */
export interface HttpsTrust {
  /** CAs, or the server's own certificate. If absent or empty, the system's CAs are trusted. */
  readonly caBundle?: string | undefined;
  readonly insecureSkipVerify?: boolean | undefined;
  readonly clientCertificate?: { readonly certificate: string; readonly key: string } | undefined;
}

export interface HttpsRequest {
  readonly method: string;
  /** The name or IP address to connect to, without brackets. */
  readonly host: string;
  readonly port: number;
  /** Opens a duplex stream in place of dialing `host`. The pool keeps it until the peer ends it. */
  readonly connect?: (() => Promise<NodeJS.ReadWriteStream>) | undefined;
  /** Uses no TLS and no pool. */
  readonly isPlain?: boolean | undefined;
  /** The name that the certificate must be valid for; `host` by default. */
  readonly serverName?: string | undefined;
  readonly trust: HttpsTrust;
  /** Percent-encoded, with the query. */
  readonly path: string;
  readonly headers: Readonly<Record<string, string | readonly string[]>>;
  readonly body?: Uint8Array | undefined;
  /** Allows a second attempt if the server closes an idle connection just as it is reused. */
  readonly isIdempotent?: boolean | undefined;
  /** Aborts the request and the reading of its response. There is no other timeout. */
  readonly signal: AbortSignal;
}

/** A response whose headers have arrived. Use either `body` or `readBody`, or abort. */
export interface HttpsResponse {
  readonly status: number;
  /** Names in lower case, with one value for each time the header was sent. */
  readonly headers: Readonly<Record<string, readonly string[] | undefined>>;
  /** Streams with backpressure. Leaving the loop early closes the connection. */
  readonly body: AsyncIterable<Uint8Array>;
  /** Reads the whole body, or fails as soon as it exceeds `bytesMax`. */
  readBody(bytesMax: number): Promise<Uint8Array>;
}

/** A client that keeps connections alive and follows no redirects. */
export interface HttpsClient {
  /** Rejects with an {@link HttpsError}, as does reading the response. */
  request(request: HttpsRequest): Promise<HttpsResponse>;
  /** Closes all connections. */
  close(): void;
}

/** A failed request. The message is that of Go's `net/http`, because API clients see it. */
export class HttpsError extends Error {
  override readonly name = 'HttpsError';
  /** `trust`: the {@link HttpsTrust} is unusable, and nothing was sent. */
  readonly kind: 'trust' | 'transport' | 'tooLarge';

  constructor(kind: HttpsError['kind'], message: string, options?: ErrorOptions) {
    super(message, options);
    this.kind = kind;
  }
}
