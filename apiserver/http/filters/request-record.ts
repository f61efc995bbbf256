/** Facts about a request that are collected only for logs, metrics and audit. */
import type { UserInfo } from '../../auth';
import type { Json, JsonObject } from '../../machinery/object';
import type { ApiError, Status } from '../../machinery/status';
import type { ReadTrace } from '../../storage';

/** A decoded body. */
interface DecodedRequest {
  readonly metadata: JsonObject;
  /** The whole object, which only an audit event needs. */
  whole(): JsonObject;
}

/** Filled in as the request passes through the pipeline. It never affects the response. */
export interface RequestRecord extends ReadTrace {
  /** The authenticated user; undefined until authentication has passed. */
  user: UserInfo | undefined;
  /** The user that the authenticated user impersonates. */
  impersonatedUser: UserInfo | undefined;
  /** The name of the created object. */
  objectName: string | undefined;
  /** The parsed body, whatever its media type; undefined if it cannot be parsed. */
  requestObject: Json | undefined;
  /** The typed object of a body that is no patch, once it is decoded. */
  decodedRequest: DecodedRequest | undefined;
  /** The Status that the request succeeded with, if it responds with one. */
  success: Status | undefined;
  /** The revision of the last change that the request stored. */
  revision: number | undefined;
  /** The Status that the request failed with. */
  error: ApiError | undefined;
  /** The ids of the faults that fired on the request. */
  faults: readonly string[] | undefined;
  isFailureInjected: boolean;
  /** Annotations of the audit event, such as `authorization.k8s.io/decision`. */
  readonly annotations: Record<string, string>;
}

/** An empty record. */
export function newRequestRecord(): RequestRecord {
  return {
    user: undefined,
    impersonatedUser: undefined,
    objectName: undefined,
    requestObject: undefined,
    decodedRequest: undefined,
    success: undefined,
    servedFrom: undefined,
    revision: undefined,
    error: undefined,
    faults: undefined,
    isFailureInjected: false,
    annotations: {},
  };
}
