/** Authorization by a webhook that takes SubjectAccessReviews (K95). */
import type { Cancel } from '../../base/ports/clock';
import type { AuthorizationAttributes, AuthorizationDecision, Authorizer } from '../auth';
import { ConfigError, type ConfigField } from '../machinery/config-field';
import { parseFieldTerms } from '../machinery/field-selector';
import { objectsAt, textAt } from '../machinery/fields';
import { parseLabelSelector } from '../machinery/label-selector';
import type { Json, JsonObject } from '../machinery/object';
import { isApiError } from '../machinery/status';
import type { SlowCalls } from '../webhook';
import { ReviewWebhook, type ReviewWebhookOptions } from './review-webhook';

/** Asks the webhook, and caches its decisions for these times. */
export function webhookAuthorizer(
  options: ReviewWebhookOptions,
  ttl: { readonly allowedMs: number; readonly otherMs: number },
  slowCalls: SlowCalls,
): Authorizer {
  const webhook = new ReviewWebhook(options, {
    group: 'authorization.k8s.io',
    kind: 'SubjectAccessReview',
    emptyStatus: { allowed: false },
    read: decisionOf,
    ttlMs: ({ isAllowed }) => (isAllowed ? ttl.allowedMs : ttl.otherMs),
  });
  const problems = ['webhook authorizer does not support user rule resolution'];
  return {
    async authorize(attributes, signal) {
      // A webhook that hangs must leave the flow-control seats to requests that do not need it.
      const beginWait = (): Cancel => slowCalls.begin(options.target().authority, signal);
      const outcome = await webhook.review(specOf(attributes, options.version), beginWait);
      if ('result' in outcome) return outcome.result;
      return { isAllowed: false, reason: '', failure: outcome.failure };
    },
    rulesFor: () => Promise.resolve({ rules: [], problems }),
  };
}

function decisionOf(status: ConfigField): AuthorizationDecision {
  const isAllowed = status.field('allowed').flag() ?? false;
  const isDenied = status.field('denied').flag() ?? false;
  if (isAllowed && isDenied) throw new ConfigError('the webhook both allowed and denied a request');
  const reason = status.field('reason').optionalText();
  return { isAllowed, isDenied, reason, ...(isAllowed && { authorizer: 'Webhook' }) };
}

function specOf(attributes: AuthorizationAttributes, version: string): JsonObject {
  const { user, verb, selectors } = attributes;
  const { kind, ...target } = attributes.target;
  const fieldSelector = selectorOf(selectors?.['fieldSelector'], fieldRequirements);
  const labelSelector = selectorOf(selectors?.['labelSelector'], labelRequirements);
  return withoutEmpty({
    [`${kind}Attributes`]: withoutEmpty({ ...target, verb, fieldSelector, labelSelector }),
    user: user.name,
    uid: user.uid,
    [version === 'v1' ? 'groups' : 'group']: user.groups,
    extra: user.extra,
  });
}

/** Leaving out a requirement that cannot be parsed or expressed only widens what is asked for. */
function selectorOf(given: Json | undefined, parse: (raw: string) => JsonObject[]): JsonObject {
  try {
    const raw = textAt(given, 'rawSelector');
    const requirements = raw === '' ? objectsAt(given, 'requirements') : parse(raw);
    return withoutEmpty({ requirements });
  } catch (error) {
    if (isApiError(error)) return {};
    throw error;
  }
}

function fieldRequirements(raw: string): JsonObject[] {
  return parseFieldTerms(raw).map(({ field, operator, value }) => ({
    key: field,
    operator: operator === 'equal' ? 'In' : 'NotIn',
    values: [value],
  }));
}

function labelRequirements(raw: string): JsonObject[] {
  return parseLabelSelector(raw)
    .filter(({ operator }) => operator !== 'greaterThan' && operator !== 'lessThan')
    .map(({ key, operator, values }) =>
      withoutEmpty({
        key,
        operator: operator.replace(/./, (first) => first.toUpperCase()),
        values,
      }),
    );
}

/** Go's `omitempty`. */
function withoutEmpty(fields: Readonly<Record<string, string | object>>): JsonObject {
  const entries = Object.entries(fields).filter(([, value]) => Object.keys(value).length > 0);
  return Object.fromEntries(entries) as JsonObject;
}
