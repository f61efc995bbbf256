/**
 * The limits of the API server's outer layers, with their units. Every wait and buffer above the
 * store is bounded by one of these; a test may pass smaller ones.
 */

export interface ApiServerLimits {
  /** The largest request body (K30). */
  readonly requestBodyBytesMax: number;
  /**
   * The priority levels share the sum of this and `writeRequestsInFlightMax` (K71). It also limits
   * concurrent reads if either or a queue limit below is set, or priority and fairness is off.
   */
  readonly readRequestsInFlightMax: number;
  /** Like `readRequestsInFlightMax`, for writes. */
  readonly writeRequestsInFlightMax: number;
  /** Queued reads, or writes, of one user. If set, also of one flow in a default priority level. */
  readonly requestsQueuedPerUserMax: number;
  /** Queued reads, or writes, of all the users or flows that `requestsQueuedPerUserMax` limits. */
  readonly requestsQueuedMax: number;
  /** How long a request may wait for a seat. */
  readonly requestQueueWaitMsMax: number;
  /** How long a request that is not long-running may take; `timeout=` may ask for less (K41). */
  readonly requestTimeoutMs: number;
  /** How long a request waits while the store responds to no request at all. */
  readonly storeSilenceMsMax: number;
  /** How long a client may take for a handshake, and for the headers of a request. */
  readonly requestHeadersMsMax: number;
  /** A connection without a request is closed after this time. */
  readonly idleConnectionMsMax: number;
  /** The shortest life of a watch without `timeoutSeconds`; the longest is twice as long (K34). */
  readonly watchTimeoutMsMin: number;
  /** Operations of one JSON patch (K52). */
  readonly jsonPatchOperationsMax: number;
  /** How many random suffixes `generateName` tries (K42). */
  readonly generateNameAttemptsMax: number;
  /** Objects read at a time by deletecollection (K49). */
  readonly deleteCollectionPageSize: number;
  /** Total bytes of a response's `Warning` headers (K38). */
  readonly warningBytesMax: number;
  /** Watches end within this time after shutdown began, spread evenly (K41). */
  readonly shutdownWatchSpreadMs: number;
  /**
   * How long shutdown waits for requests in flight, and then again for clients to read their
   * responses. With the watches that is 11 s; `keelson up` kills a process after 12.
   */
  readonly shutdownGraceMs: number;
  /** Open streams of one HTTP/2 connection (K40: at least 250). */
  readonly http2StreamsMax: number;
}

/** The defaults, which match Kubernetes' limits where it has them. */
export const DEFAULT_API_SERVER_LIMITS: ApiServerLimits = {
  requestBodyBytesMax: 3 * 1024 * 1024,
  readRequestsInFlightMax: 400,
  writeRequestsInFlightMax: 200,
  // k8s: a flow gets 6 queues of 50 requests, and waits a quarter of the request timeout.
  requestsQueuedPerUserMax: 300,
  requestsQueuedMax: 3_000,
  requestQueueWaitMsMax: 15_000,
  requestTimeoutMs: 60_000,
  storeSilenceMsMax: 7_000,
  requestHeadersMsMax: 32_000,
  idleConnectionMsMax: 90_000,
  watchTimeoutMsMin: 1_800_000,
  jsonPatchOperationsMax: 10_000,
  generateNameAttemptsMax: 8,
  deleteCollectionPageSize: 10_000,
  warningBytesMax: 4096,
  shutdownWatchSpreadMs: 1_000,
  shutdownGraceMs: 5_000,
  http2StreamsMax: 1_000,
};
