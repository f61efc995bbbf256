/** The interface of an authorizer (K72). */
import type { JsonObject } from '../machinery/object';
import type { UserInfo } from './user';

/** The user, verb and target of a request. */
export interface AuthorizationAttributes {
  readonly user: UserInfo;
  /** `get`, `list`, `watch`, `create`, …; for non-resource paths the method in lower case. */
  readonly verb: string;
  readonly target:
    | {
        readonly kind: 'resource';
        readonly group: string;
        readonly version: string;
        readonly resource: string;
        /** Empty for the resource itself. */
        readonly subresource: string;
        /** Empty for cluster scope and for all namespaces. */
        readonly namespace: string;
        /** Empty for a collection. */
        readonly name: string;
      }
    | { readonly kind: 'nonResource'; readonly path: string };
  /** `fieldSelector` and `labelSelector` of a collection, as in a SubjectAccessReview. */
  readonly selectors?: JsonObject;
}

/** An authorizer's decision. The reason goes into the message of a denial. */
export interface AuthorizationDecision {
  readonly isAllowed: boolean;
  readonly reason: string;
  /** The authorizer that allowed the request, as named in Kubernetes' metrics: `RBAC`. */
  readonly authorizer?: string;
  /** Whether later authorizers may not allow the request either. */
  readonly isDenied?: boolean;
  /** Why the authorizer could not decide. The request fails, since it might have been denied. */
  readonly failure?: string;
}

/** One rule of a role: verbs on resources of some groups, or on non-resource paths. */
export interface PolicyRule {
  readonly verbs: readonly string[];
  readonly apiGroups: readonly string[];
  readonly resources: readonly string[];
  readonly resourceNames: readonly string[];
  readonly nonResourceURLs: readonly string[];
}

/** A user's permissions in one namespace or cluster-wide. */
export interface HeldRules {
  readonly rules: readonly PolicyRule[];
  /** Why the list may be incomplete: missing roles, or authorizers that cannot list rules. */
  readonly problems: readonly string[];
}

/** Decides whether requests are allowed. */
export interface Authorizer {
  /** Pass the request's `signal` only for the check that decides whether the request is served. */
  authorize(
    attributes: AuthorizationAttributes,
    signal?: AbortSignal,
  ): Promise<AuthorizationDecision>;
  /**
   * All of a user's permissions in a namespace, including cluster-wide ones; only those if the
   * namespace is empty. Absent on authorizers that cannot list rules.
   */
  rulesFor?(user: UserInfo, namespace: string): Promise<HeldRules>;
}
