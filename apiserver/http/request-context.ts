/** The per-request state that the pipeline's stages build and pass to the handlers. */
import type { Flow } from '../../base/async/scheduler';
import type { UserInfo } from '../auth';
import type { ApiRequest, ApiResponse } from '../machinery/api-handler';
import type { BuiltinTypes } from '../schema';
import type { Freshness, StorageWatchEvent, WriteGate, WriteObserver } from '../storage';
import type { RequestInfo, ResourceRequestInfo } from './request-info';
import type { RequestRecord } from './filters/request-record';
import type { Warnings } from './encoding/warnings';

/** The state of one request. All stages share and fill in the same object. */
export interface RequestContext {
  readonly request: ApiRequest;
  readonly info: RequestInfo;
  /** For responses in protobuf. */
  readonly types: BuiltinTypes;
  readonly auditId: string;
  readonly warnings: Warnings;
  /** Data for logs, metrics and audit. */
  readonly record: RequestRecord;
  /** An empty user until authentication has passed. */
  readonly user: UserInfo;
  /** Rejects with 403 unless the user is also allowed this verb on the target. */
  readonly authorize: (verb: string) => Promise<void>;
  /** The verb that `authorize` was last asked about. A long request must keep that right too. */
  readonly furtherVerb: string | undefined;
  /** Aborted when the client is gone or the deadline has passed. */
  readonly signal: AbortSignal;
  /** The scheduler flow that the request's work is charged to. */
  readonly flow: Flow;
  /** For a watch: keeps its seat after the response has started. */
  readonly keepSeat: (() => KeptSeat) | undefined;
  /** Response headers that tell the client how its request was classified, on failures too. */
  readonly flowHeaders: Readonly<Record<string, string>> | undefined;
  /** Replaces the freshness that a get or list asked for, to inject a stale read. */
  readonly freshness: Freshness | undefined;
  readonly tapWatch: WatchTap | undefined;
  /** Told about each object that the request writes. */
  readonly observeWrite: WriteObserver | undefined;
  /** Asked before each object is stored. */
  readonly gateWrite: WriteGate | undefined;
}

/** The seat of a watch. */
export interface KeptSeat {
  /** Tracks a call of a webhook until the result is called, so that a slow one frees the seat. */
  readonly beginCall: (webhook: string) => () => void;
  /** To be called after the initial events, and at the end. */
  readonly leave: () => void;
}

/** Observes or alters the events of a watch. `end` closes the watch, and aborts when it closes. */
export type WatchTap = (
  events: AsyncIterable<StorageWatchEvent>,
  end: AbortController,
) => AsyncIterable<StorageWatchEvent>;

/** The mutable view of the context, through which a stage sets fields for later stages. */
export type OpenContext = { -readonly [Field in keyof RequestContext]: RequestContext[Field] };

/** A request whose target is a resource: what the verbs' handlers get. */
export interface ResourceRequestContext extends RequestContext {
  readonly info: ResourceRequestInfo;
}

/** The pipeline's hooks for fault injection and the request log. */
export interface Interceptor {
  /** A stage between impersonation and flow control. */
  intercept(context: OpenContext, next: Handler): Promise<ApiResponse>;
  /** Called for every request, when its response starts. */
  onResponse(context: RequestContext, status: number, latencyMs: number): void;
}

/** The remaining stages of the pipeline. They may throw as well as reject. */
export type Handler = (context: RequestContext) => Promise<ApiResponse>;
