/**
 * Access reviews (K70). SubjectAccessReview checks any user, LocalSubjectAccessReview any user in
 * one namespace, and SelfSubjectAccessReview the caller. All use the real authorizer, so `kubectl
 * auth can-i` and the request itself cannot disagree.
 */
import { invalidField, withErrorBudget, type FieldError } from '../../machinery/field-error';
import { isJsonObject } from '../../machinery/json';
import type { JsonObject, KubernetesObject } from '../../machinery/object';
import { invalid } from '../../machinery/status';
import type { AuthorizationAttributes, Authorizer } from '../authorizer';
import { objectAt, textAt, textsAt, withoutFields } from '../../machinery/fields';
import type { UserInfo } from '../user';
import type { Review } from './review';
import { ignoredSelectors, selectorErrors } from './review-selectors';

const GROUP = 'authorization.k8s.io';

/** SubjectAccessReview: whether the user in the spec may perform an action. */
export function subjectAccessReview(authorizer: Authorizer): Review {
  return async ({ object }) => {
    const spec = objectAt(object, 'spec');
    reject([...commonProblems(object), ...subjectProblems(spec)]);
    return answer(authorizer, object, subjectOf(spec));
  };
}

/** LocalSubjectAccessReview: a SubjectAccessReview limited to the URL's namespace. */
export function localSubjectAccessReview(authorizer: Authorizer): Review {
  return async ({ object, namespace }) => {
    const spec = objectAt(object, 'spec');
    reject([
      ...commonProblems(object, 'namespace'),
      ...subjectProblems(spec),
      ...placeProblems(spec, namespace),
    ]);
    return answer(authorizer, object, subjectOf(spec));
  };
}

/** SelfSubjectAccessReview: whether the caller may perform an action. */
export function selfSubjectAccessReview(authorizer: Authorizer): Review {
  return async ({ object, user }) => {
    reject(commonProblems(object));
    return answer(authorizer, object, user);
  };
}

async function answer(
  authorizer: Authorizer,
  object: KubernetesObject,
  user: UserInfo,
): Promise<KubernetesObject> {
  const attributes = attributesOf(objectAt(object, 'spec'), user);
  const { isAllowed, isDenied, reason, failure = '' } = await authorizer.authorize(attributes);
  const ignored = ignoredSelectors(objectAt(object, 'spec', 'resourceAttributes'));
  const evaluationError = [failure, ignored].filter((text) => text !== '').join('; ');
  const status = {
    allowed: isAllowed,
    ...(isDenied === true ? { denied: true } : {}),
    ...(reason === '' ? {} : { reason }),
    ...(evaluationError === '' ? {} : { evaluationError }),
  };
  // The options ask for conditional decisions, whose gate is off.
  const spec = withoutFields(objectAt(object, 'spec'), 'authorizationOptions');
  return { ...object, spec, status };
}

function attributesOf(spec: JsonObject, user: UserInfo): AuthorizationAttributes {
  const path = spec['nonResourceAttributes'];
  if (isJsonObject(path)) {
    const target = { kind: 'nonResource', path: textAt(path, 'path') } as const;
    return { user, verb: textAt(path, 'verb'), target };
  }
  const asked = objectAt(spec, 'resourceAttributes');
  const target = {
    kind: 'resource',
    group: textAt(asked, 'group'),
    version: textAt(asked, 'version') || '*',
    resource: textAt(asked, 'resource'),
    subresource: textAt(asked, 'subresource'),
    namespace: textAt(asked, 'namespace'),
    name: textAt(asked, 'name'),
  } as const;
  const { fieldSelector, labelSelector } = asked;
  return { user, verb: textAt(asked, 'verb'), target, selectors: { fieldSelector, labelSelector } };
}

function subjectOf(spec: JsonObject): UserInfo {
  const extra = Object.entries(objectAt(spec, 'extra'));
  return {
    name: textAt(spec, 'user'),
    uid: textAt(spec, 'uid'),
    groups: textsAt(spec, 'groups'),
    extra: Object.fromEntries(extra.map(([key, values]) => [key, textsAt(values)])),
  };
}

/** Throws a 422 if there are errors. As in Kubernetes, it names no kind. */
function reject(errors: readonly FieldError[]): void {
  if (errors.length > 0) {
    throw invalid(
      { group: GROUP, kind: '' },
      '',
      errors.map((error) => ({ ...error })),
    );
  }
}

/** `allowedField` is the one field of metadata that may be set. */
function commonProblems(review: KubernetesObject, allowedField = ''): readonly FieldError[] {
  const spec = objectAt(review, 'spec');
  const errors = [
    ...targetProblems(spec),
    ...withErrorBudget(() => selectorErrors(objectAt(spec, 'resourceAttributes'))),
  ];
  const metadata = withoutFields(review.metadata, 'managedFields', allowedField);
  if (Object.values(metadata).every((value) => value === undefined)) return errors;
  const detail = allowedField === '' ? 'must be empty' : `must be empty except for ${allowedField}`;
  return [...errors, invalidField('metadata', metadata, detail)];
}

/** A review is about a resource or about a path. */
function targetProblems(spec: JsonObject): readonly FieldError[] {
  const hasResource = isJsonObject(spec['resourceAttributes']);
  if (hasResource !== isJsonObject(spec['nonResourceAttributes'])) return [];
  const text = hasResource
    ? 'cannot be specified in combination with resourceAttributes'
    : 'exactly one of nonResourceAttributes or resourceAttributes must be specified';
  const field = hasResource ? 'nonResourceAttributes' : 'resourceAttributes';
  return [invalidField(`spec.${field}`, spec['nonResourceAttributes'], text)];
}

function subjectProblems(spec: JsonObject): readonly FieldError[] {
  if (textAt(spec, 'user') !== '' || textsAt(spec, 'groups').length > 0) return [];
  return [invalidField('spec.user', '', 'at least one of user or group must be specified')];
}

/** A local review is about its own namespace. */
function placeProblems(spec: JsonObject, namespace: string): readonly FieldError[] {
  const path = spec['nonResourceAttributes'];
  if (isJsonObject(path)) {
    return [invalidField('spec.nonResourceAttributes', path, 'disallowed on this kind of request')];
  }
  const asked = textAt(spec, 'resourceAttributes', 'namespace');
  if (asked === namespace || spec['resourceAttributes'] === undefined) return [];
  return [
    invalidField('spec.resourceAttributes.namespace', asked, 'must match metadata.namespace'),
  ];
}
