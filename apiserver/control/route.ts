/** The contract of a route under `/keelson/v1/`. A route fails by throwing an `ApiError`. */
import type { Flow } from '../../base/async/scheduler';
import type { UserInfo } from '../auth';
import type { JsonObject } from '../machinery/object';

/** A request from a cluster administrator. */
export interface ControlRequest {
  /** The values of the route's `:name` segments. */
  readonly params: Readonly<Record<string, string>>;
  readonly query: URLSearchParams;
  /** The JSON body; `{}` if there is none. */
  readonly body: JsonObject;
  readonly user: UserInfo;
  /** Aborted when the client disconnects or the server stops. */
  readonly signal: AbortSignal;
  /** The request's share of the thread. */
  readonly flow: Flow;
}

interface RouteBase {
  readonly method: 'GET' | 'POST' | 'PUT' | 'DELETE';
  /** Relative to `/keelson/v1/`, for example `faults/:id`. */
  readonly path: string;
  /** The query parameters it accepts. Any other is a 400. */
  readonly query?: readonly string[];
}

/** Responds with one JSON document. */
export interface DocumentRoute extends RouteBase {
  /** 200 by default. */
  readonly status?: number;
  readonly handle: (request: ControlRequest) => object | Promise<object>;
}

/**
 * Responds with one JSON document per line, at the client's pace. The iteration must end when the
 * request's signal aborts. An `ApiError` thrown during it becomes a final Status line.
 */
export interface StreamRoute extends RouteBase {
  readonly method: 'GET';
  readonly stream: (
    request: ControlRequest,
  ) => AsyncIterable<object> | Promise<AsyncIterable<object>>;
}

/** One entry of the route table. */
export type ControlRoute = DocumentRoute | StreamRoute;
