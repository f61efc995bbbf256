/** The interface of reviews: requests that are evaluated and never stored (K70). */
import type { FeatureGates } from '../../features';
import type { KubernetesObject } from '../../machinery/object';
import type { UserInfo } from '../user';

/** A review as it was sent, decoded. */
export interface ReviewRequest {
  readonly object: KubernetesObject;
  /** The caller. */
  readonly user: UserInfo;
  /** From the URL; empty for cluster scope. */
  readonly namespace: string;
  /** From the URL; empty unless the review is a subresource. */
  readonly name: string;
  readonly gates: FeatureGates;
  /** Runs validating admission. A token request calls it once it has filled in its defaults. */
  readonly admit: (object: KubernetesObject) => Promise<void>;
  /** Adds an annotation to the request's audit event. */
  readonly annotate?: (name: string, text: string) => void;
}

/** Returns the posted object with its status filled in, or throws an `ApiError`. */
export type Review = (request: ReviewRequest) => Promise<KubernetesObject>;
