/** Authentication by a webhook that takes TokenReviews (K95). */
import type { AuthenticationResult } from '../auth';
import type { ConfigField } from '../machinery/config-field';
import { ReviewWebhook, type ReviewWebhookOptions } from './review-webhook';

/** Asks the webhook about any token. */
export class TokenWebhook {
  readonly #webhook: ReviewWebhook<AuthenticationResult>;

  constructor(options: ReviewWebhookOptions, ttlMs: number) {
    this.#webhook = new ReviewWebhook(options, {
      group: 'authentication.k8s.io',
      kind: 'TokenReview',
      emptyStatus: { user: {} },
      read: resultOf,
      // As in Kubernetes, an error of the webhook may pass, and so is not cached.
      ttlMs: ({ kind }) => (kind === 'rejected' ? 0 : ttlMs),
    });
  }

  /** A response that names no audience is valid for `own`, those of this API. */
  async authenticate(
    token: string,
    wanted: readonly string[],
    own: readonly string[],
  ): Promise<AuthenticationResult> {
    const outcome = await this.#webhook.review({ token, audiences: wanted });
    if ('failure' in outcome) {
      return { kind: 'rejected', reason: outcome.failure, isUndecided: true };
    }
    const { result } = outcome;
    if (result.kind !== 'user') return result;
    const audiences = wanted.filter((each) => (result.audiences ?? own).includes(each));
    if (audiences.length > 0) return { ...result, audiences, expiresMs: Infinity };
    return { kind: 'rejected', reason: 'the webhook accepted the token for another audience' };
  }
}

function resultOf(status: ConfigField): AuthenticationResult {
  if (status.field('authenticated').flag() !== true) {
    const reason = status.field('error').optionalText();
    return reason === '' ? { kind: 'notMine' } : { kind: 'rejected', reason };
  }
  const field = (name: string): ConfigField => status.field('user').field(name);
  const extra = field('extra');
  const user = {
    name: field('username').text(),
    uid: field('uid').optionalText(),
    groups: field('groups').texts(),
    extra: Object.fromEntries(extra.names().map((key) => [key, extra.field(key).texts()])),
  };
  const audiences = status.field('audiences').texts();
  return { kind: 'user', user, ...(audiences.length > 0 && { audiences }) };
}
