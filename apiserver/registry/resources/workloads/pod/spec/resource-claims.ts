/** A pod's `resourceClaims`, and references to them (k8s: core/validation). */
import {
  duplicateField,
  forbiddenField,
  invalidField,
  notFoundField,
  requiredField,
} from '../../../../../machinery/field-error';
import { listAt, textAt } from '../../../../../machinery/fields';
import type { JsonObject, ObjectMeta } from '../../../../../machinery/object';
import {
  all,
  collect,
  distinct,
  each,
  fields,
  isRepeat,
  isUnset,
  object,
  required,
  type FieldErrors,
} from '../../../validation/check';
import { dnsLabel, dnsSubdomain } from '../../../validation/formats';
import { isMirrorPod } from '../annotations';

const oneClaimSource = object((claim, at) => {
  const hasName = claim['resourceClaimName'] !== undefined;
  if (hasName !== (claim['resourceClaimTemplateName'] !== undefined)) return [];
  const detail = hasName
    ? 'at most one of `resourceClaimName` or `resourceClaimTemplateName` may be specified'
    : 'must specify one of: `resourceClaimName`, `resourceClaimTemplateName`';
  return [invalidField(at, claim, detail)];
});

const resourceClaims = all(
  each(
    fields({ name: required(dnsLabel) }),
    oneClaimSource,
    fields({ resourceClaimName: dnsSubdomain, resourceClaimTemplateName: dnsSubdomain }),
  ),
  distinct('name'),
);

/** Errors of `resourceClaims` in a spec; `pod` is undefined in a template. */
export function podClaimErrors(
  spec: JsonObject,
  at: string,
  pod: ObjectMeta | undefined,
): FieldErrors {
  if (isUnset(spec['resourceClaims'])) return [];
  if (isMirrorPod(pod)) return [forbiddenField('[]', 'static pods do not support resource claims')];
  return resourceClaims(spec['resourceClaims'], `${at}.resourceClaims`);
}

/** The names of the `resourceClaims` of a spec, and how an error lists them. */
export interface PodClaims {
  readonly known: ReadonlySet<string>;
  readonly hint: string;
}

/** Collects a spec's claim names, once for all its containers. */
export function podClaimsOf(spec: JsonObject): PodClaims {
  const names = listAt(spec, 'resourceClaims').map((claim) => textAt(claim, 'name'));
  const known = new Set(names.filter((name) => name !== '').sort());
  return { known, hint: known.size === 0 ? ' which is empty' : `: ${[...known].join(', ')}` };
}

/** Errors of `resources.claims`: each names a claim of the pod, whole or by distinct requests. */
export function claimReferenceErrors(
  owner: JsonObject,
  at: string,
  { known, hint }: PodClaims,
): FieldErrors {
  const references = listAt(owner, 'resources', 'claims');
  if (references.length === 0) return [];
  const names = new Set<string>();
  const keys = new Set<string>();
  return collect(references, (reference, i) => {
    const path = `${at}.resources.claims[${i}]`;
    const name = textAt(reference, 'name');
    if (name === '') return [requiredField(path, '')];
    const request = keys.has(name) ? '' : textAt(reference, 'request');
    const key = request === '' ? name : `${name}/${request}`;
    const errors = request === '' ? [] : [...dnsLabel(request, `${path}.request`)];
    const overlaps = isRepeat(names, name) && request === '';
    if (isRepeat(keys, key) || overlaps) errors.push(duplicateField(path, key));
    if (known.has(name)) return errors;
    const error = notFoundField(path, name);
    const message = `${error.message}: must be one of the names in pod.spec.resourceClaims${hint}`;
    return [...errors, { ...error, message }];
  });
}
