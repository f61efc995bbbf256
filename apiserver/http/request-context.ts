/** What the stages of the pipeline know about a request, and hand on to the handlers. */
import type { UserInfo } from '../auth';
import type { ApiRequest, ApiResponse } from '../machinery/api-handler';
import type { BuiltinTypes } from '../schema';
import type { Freshness, StorageWatchEvent } from '../storage';
import type { RequestInfo, ResourceRequestInfo } from './request-info';
import type { RequestRecord } from './filters/request-record';
import type { Warnings } from './encoding/warnings';

/** One request on its way down. There is one for each request, which the stages fill in. */
export interface RequestContext {
  readonly request: ApiRequest;
  readonly info: RequestInfo;
  /** For responses in protobuf. */
  readonly types: BuiltinTypes;
  readonly auditId: string;
  readonly warnings: Warnings;
  /** What is written down about the request. */
  readonly record: RequestRecord;
  /** Nobody until authentication has passed. */
  readonly user: UserInfo;
  /** Rejects with 403 if the user may not do this to the target as well. */
  readonly authorize: (verb: string) => Promise<void>;
  /** Aborted when the client is gone or the deadline has passed. */
  readonly signal: AbortSignal;
  /** Replaces the freshness that a get or list asked for, to inject a stale read. */
  readonly freshness: Freshness | undefined;
  readonly tapWatch: WatchTap | undefined;
}

/** Observes or alters the events of a watch. `end` closes the watch, and aborts when it closes. */
export type WatchTap = (
  events: AsyncIterable<StorageWatchEvent>,
  end: AbortController,
) => AsyncIterable<StorageWatchEvent>;

/** The same for the stages: what they learn, all after them know. */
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

/** The rest of the way of a request. */
export type Handler = (context: RequestContext) => Promise<ApiResponse>;
