/**
 * What is learnt about a request only to be written down.
 */
import type { UserInfo } from '../../auth';
import type { Json } from '../../machinery/object';
import type { ApiError } from '../../machinery/status';
import type { ReadTrace } from '../../storage';

/** Filled while the request goes its way; never decides anything. */
export interface RequestRecord extends ReadTrace {
  /** Who asked; undefined until authentication has passed. */
  user: UserInfo | undefined;
  /** Whom that user acts as. */
  impersonatedUser: UserInfo | undefined;
  /** The name that a created object got. */
  objectName: string | undefined;
  /** What the body says, whatever its media type was; undefined if it cannot be read. */
  requestObject: Json | undefined;
  /** The Status that the request failed with. */
  error: ApiError | undefined;
  /** The ids of the faults that fired on the request. */
  faults: readonly string[] | undefined;
  isFailureInjected: boolean;
  /** Of the audit event: `authorization.k8s.io/decision`, … */
  readonly annotations: Record<string, string>;
}

/** An empty record. */
export function newRequestRecord(): RequestRecord {
  return {
    user: undefined,
    impersonatedUser: undefined,
    objectName: undefined,
    requestObject: undefined,
    servedFrom: undefined,
    error: undefined,
    faults: undefined,
    isFailureInjected: false,
    annotations: {},
  };
}
