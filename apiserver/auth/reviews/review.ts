/** Requests that are answered and never stored (K70): what one is, and how it is answered. */
import type { KubernetesObject } from '../../machinery/object';
import type { UserInfo } from '../user';

/** A review as it was sent, decoded. */
export interface ReviewRequest {
  readonly object: KubernetesObject;
  /** Who asks. */
  readonly user: UserInfo;
  /** Of the URL; empty for cluster scope. */
  readonly namespace: string;
  /** Of the URL; empty unless the review is a subresource. */
  readonly name: string;
  /** Runs validating admission, for a token request: it completes the object first. */
  readonly admit: (object: KubernetesObject) => Promise<void>;
}

/** Answers the object that was sent, filled in. Refuses by throwing an `ApiError`. */
export type Review = (request: ReviewRequest) => Promise<KubernetesObject>;
