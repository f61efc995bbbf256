/**
 * Validates a write: metadata, then the rules of the resource or subresource.
 *
 * Updates of built-in kinds are ratcheted. An object may have been stored under laxer rules, and
 * must not become impossible to label, finalize or repair, so an update is rejected only for errors
 * that writing the stored object back unchanged would not have. Custom resources follow the
 * ratcheting rules of their schema instead.
 */
import { ValidationAborted } from '../machinery/error-budget';
import { withErrorBudget, type FieldError } from '../machinery/field-error';
import { withoutFields } from '../machinery/fields';
import { sameJson } from '../machinery/json';
import { withOlderLabelWording } from '../machinery/name-validation';
import type { KubernetesObject } from '../machinery/object';
import { checkObjectSize } from '../machinery/size-budget';
import { invalid } from '../machinery/status';
import type { BeforeUpdateInput } from './before-update';
import { specFinalizers } from './finalizers';
import type { ResourceDefinition } from './resource';
import type { StoreParts } from './store-parts';
import { specFinalizerErrors, validateMetadata, validateMetadataUpdate } from './validate-metadata';

type FieldErrors = readonly FieldError[];

export function createErrors(
  definition: ResourceDefinition,
  object: KubernetesObject,
): FieldErrors {
  checkObjectSize(object);
  return withErrorBudget(() => [
    ...validateMetadata(definition, object),
    ...definition.strategy.validate(object),
  ]);
}

/** The errors that an update introduces. */
export function updateErrors({ definition }: StoreParts, update: BeforeUpdateInput): FieldErrors {
  const { object, old } = update;
  checkObjectSize(object, old);
  try {
    return newErrors(definition, update, allErrors);
  } catch (error) {
    // The errors of content that stays as it is stored would all be excused, however many.
    const isSame = sameJson(withoutFields(object, 'metadata'), withoutFields(old, 'metadata'));
    if (!(error instanceof ValidationAborted) || !isSame) throw error;
    return newErrors(definition, update, metadataErrors);
  }
}

function newErrors(
  definition: ResourceDefinition,
  update: BeforeUpdateInput,
  errorsOf: typeof allErrors,
): FieldErrors {
  const errors = withErrorBudget(() => errorsOf(definition, update));
  if (errors.length === 0) return errors;
  const { old } = update;
  // A subresource's own preconditions, such as that a pod can be resized, are never excused.
  const target = typeof update.target === 'object' ? 'object' : update.target;
  const existing = withErrorBudget(() =>
    definition.custom === undefined
      ? errorsOf(definition, { object: writtenBack(definition, old), old, target })
      : validateMetadata(definition, old).filter(isExcusable),
  );
  return withoutExisting(errors, existing);
}

/** The errors that are not among those of the stored object. */
export function withoutExisting(errors: FieldErrors, existing: FieldErrors): FieldErrors {
  const excused = new Set(existing.map(identityOf));
  return errors.filter((error) => !excused.has(identityOf(error)));
}

/**
 * Whether a custom resource may keep an error that its stored metadata has. Kubernetes excuses
 * none. keelson must excuse what its earlier releases stored, but they all validated labels.
 */
export function isExcusable({ field }: FieldError): boolean {
  return !field.endsWith('metadata.labels');
}

/** The object after a client has read it and sent it back, which conversion may not preserve. */
function writtenBack({ conversion }: ResourceDefinition, old: KubernetesObject): KubernetesObject {
  return conversion?.toStored(conversion.fromStored(old)) ?? old;
}

/** Throws the 422 for these errors, if there are any. */
export function rejectInvalid(parts: StoreParts, name: string, errors: FieldErrors): void {
  if (errors.length > 0) throw invalidObject(parts, name, errors);
}

/** The 422 for these errors. */
export function invalidObject(
  { definition, types }: StoreParts,
  name: string,
  errors: FieldErrors,
): Error {
  const { group, storageGroup = group, kind } = definition;
  const isOlder = !types.gates.isEnabled('RevisedLabelSelectors');
  const causes = errors.map((error) => ({
    ...error,
    message: isOlder ? withOlderLabelWording(error.message) : error.message,
  }));
  return invalid({ group: storageGroup, kind }, name, causes);
}

/** The message holds the value. A finalizer's index shifts when an earlier one is removed. */
function identityOf({ field, message }: FieldError): string {
  return `${field.replace(/(?<=\.finalizers)\[\d+\]$/, '')}: ${message}`;
}

function allErrors(definition: ResourceDefinition, update: BeforeUpdateInput): FieldErrors {
  return [...metadataErrors(definition, update), ...targetErrors(definition, update)];
}

function metadataErrors(
  definition: ResourceDefinition,
  { object, old }: BeforeUpdateInput,
): FieldErrors {
  return [...validateMetadataUpdate(object, old), ...validateMetadata(definition, object)];
}

function targetErrors(
  definition: ResourceDefinition,
  { object, old, target }: BeforeUpdateInput,
): FieldErrors {
  const { strategy } = definition;
  switch (target) {
    case 'object':
      return [...strategy.validate(object, old), ...strategy.validateUpdate(object, old)];
    case 'status':
      return strategy.validateStatusUpdate(object, old);
    case 'finalize':
      return specFinalizers(definition, object).flatMap((finalizer, i) =>
        specFinalizerErrors(finalizer, `spec.finalizers[${i}]`),
      );
    case 'binding':
      return [];
    default: {
      const errors = target.errors(object, old);
      // An error of the whole object, such as that a pod cannot be resized, replaces the others.
      const isOfWhole = errors.some(({ field }) => field === '[]');
      return isOfWhole ? errors : [...strategy.validate(object, old), ...errors];
    }
  }
}
