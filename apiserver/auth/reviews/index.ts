/** The built-in reviews (K70), keyed by the resource that they are posted to. */
import type { Authenticator } from '../authenticator';
import type { Authorizer } from '../authorizer';
import {
  localSubjectAccessReview,
  selfSubjectAccessReview,
  subjectAccessReview,
} from './access-review';
import { selfSubjectReview, tokenReview } from './identity-reviews';
import type { Review } from './review';
import { selfSubjectRulesReview } from './rules-review';
import { tokenRequest, type TokenRequestParts } from './token-request';

export type { Review } from './review';

export interface ReviewParts extends TokenRequestParts {
  readonly authenticators: readonly Authenticator[];
  readonly authorizer: Authorizer;
}

/** All reviews, by `group/resource` and `group/resource/subresource`. */
export function builtinReviews(parts: ReviewParts): ReadonlyMap<string, Review> {
  const { authenticators, authorizer, tokens } = parts;
  return new Map<string, Review>([
    ['/serviceaccounts/token', tokenRequest(parts)],
    ['authentication.k8s.io/selfsubjectreviews', selfSubjectReview(parts.clock)],
    ['authentication.k8s.io/tokenreviews', tokenReview(authenticators, tokens.audiences)],
    ['authorization.k8s.io/localsubjectaccessreviews', localSubjectAccessReview(authorizer)],
    ['authorization.k8s.io/selfsubjectaccessreviews', selfSubjectAccessReview(authorizer)],
    ['authorization.k8s.io/selfsubjectrulesreviews', selfSubjectRulesReview(authorizer)],
    ['authorization.k8s.io/subjectaccessreviews', subjectAccessReview(authorizer)],
  ]);
}
