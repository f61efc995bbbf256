/**
 * Validates embedded resources (`x-kubernetes-embedded-resource`), whose kind, apiVersion and
 * metadata follow the rules of any object. k8s:
 * apiextensions-apiserver/pkg/apiserver/schema/objectmeta.
 */
import { invalidField, requiredField, type FieldError } from '../../../machinery/field-error';
import { isJsonArray, isJsonObject } from '../../../machinery/json';
import { annotationErrors, labelErrors } from '../../../machinery/label-validation';
import {
  dns1035LabelProblems,
  dnsLabelProblems,
  labelKeyProblems,
  pathSegmentProblems,
} from '../../../machinery/name-validation';
import { numberAt, textAt, textsAt } from '../../../machinery/fields';
import type { Json, JsonObject } from '../../../machinery/object';
import { ownerErrors } from '../../../machinery/owner-validation';
import type { StructuralSchema } from '../../../schema';

/** Whether every resource has this field, whatever its schema says. */
export function isResourceField(name: string): boolean {
  return name === 'apiVersion' || name === 'kind' || name === 'metadata';
}

/** The errors of all resources embedded in a value. */
export function embeddedResourceErrors(
  schema: StructuralSchema,
  value: Json,
  at = '',
  errorsOf = resourceErrors,
): readonly FieldError[] {
  if (isJsonArray(value)) {
    const { items } = schema;
    if (items === undefined) return [];
    return value.flatMap((item, i) =>
      embeddedResourceErrors(items, item, `${at}[${String(i)}]`, errorsOf),
    );
  }
  if (!isJsonObject(value)) return [];
  const { properties = {}, additionalProperties } = schema;
  const isResource = schema['x-kubernetes-embedded-resource'] === true;
  const below = Object.entries(value).flatMap(([name, field]) => {
    const property = Object.hasOwn(properties, name) ? properties[name] : undefined;
    const own = property ?? additionalProperties;
    if (typeof own !== 'object' || field === undefined) return [];
    return embeddedResourceErrors(
      own,
      field,
      property === undefined ? `${at}[${name}]` : child(at, name),
      errorsOf,
    );
  });
  return [...(isResource ? errorsOf(value, at) : []), ...below];
}

/** The errors of one resource, whose metadata must have the right types. */
export function resourceErrors(resource: JsonObject, at: string): readonly FieldError[] {
  const kind = kindErrors(resource, child(at, 'kind'));
  const apiVersion = apiVersionErrors(resource, child(at, 'apiVersion'));
  return [...apiVersion, ...kind, ...metadataErrors(resource['metadata'], child(at, 'metadata'))];
}

function apiVersionErrors({ apiVersion }: JsonObject, at: string): readonly FieldError[] {
  if (apiVersion === undefined) return [requiredField(at, '')];
  if (typeof apiVersion !== 'string') return [invalidField(at, apiVersion, 'must be a string')];
  if (apiVersion === '') return [invalidField(at, '', 'must not be empty')];
  if (apiVersion.split('/').length <= 2) return [];
  return [invalidField(at, apiVersion, `unexpected GroupVersion string: ${apiVersion}`)];
}

function kindErrors({ kind }: JsonObject, at: string): readonly FieldError[] {
  if (kind === undefined) return [requiredField(at, '')];
  if (typeof kind !== 'string') return [invalidField(at, kind, 'must be a string')];
  if (kind === '') return [invalidField(at, '', 'must not be empty')];
  const problems = dns1035LabelProblems(kind.toLowerCase());
  if (problems.length === 0) return [];
  const text = `may have mixed case, but should otherwise match: ${problems.join(',')}`;
  return [invalidField(at, kind, text)];
}

function metadataErrors(metadata: Json | undefined, at: string): readonly FieldError[] {
  if (!isJsonObject(metadata)) return [];
  const named = ['name', 'generateName'].flatMap((field) => {
    const name = textAt(metadata, field);
    const problems = pathSegmentProblems(name, field === 'generateName');
    return problems.map((problem) => invalidField(`${at}.${field}`, name, problem));
  });
  const finalizers = textsAt(metadata, 'finalizers').flatMap((finalizer) =>
    labelKeyProblems(finalizer).map((each) => invalidField(`${at}.finalizers`, finalizer, each)),
  );
  const namespace = textAt(metadata, 'namespace');
  for (const problem of namespace === '' ? [] : dnsLabelProblems(namespace)) {
    named.push(invalidField(`${at}.namespace`, namespace, problem));
  }
  const generation = numberAt(metadata, 'generation') ?? 0;
  const negative = 'must be greater than or equal to 0';
  return [
    ...named,
    ...(generation < 0 ? [invalidField(`${at}.generation`, generation, negative)] : []),
    ...labelErrors(metadata['labels'], `${at}.labels`),
    ...annotationErrors(metadata['annotations'], `${at}.annotations`),
    ...ownerErrors(metadata['ownerReferences'], `${at}.ownerReferences`),
    ...finalizers,
  ];
}

function child(at: string, name: string): string {
  return at === '' ? name : `${at}.${name}`;
}
