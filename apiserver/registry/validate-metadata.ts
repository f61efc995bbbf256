/**
 * Metadata validation for every kind, with the messages of k8s apimachinery api/validation: names,
 * labels, annotations, finalizers, owners and immutable fields.
 */
import {
  appendErrors,
  forbiddenField,
  invalidField,
  requiredField,
  type FieldError,
} from '../machinery/field-error';
import { annotationErrors, labelErrors } from '../machinery/label-validation';
import { labelKeyProblems, nameProblems } from '../machinery/name-validation';
import type { KubernetesObject } from '../machinery/object';
import { ownerErrors } from '../machinery/owner-validation';
import { newFinalizersText } from './finalizers';
import { isMarkedDeleted } from './object-meta';
import type { ResourceDefinition } from './resource';

const STANDARD_FINALIZERS = ['foregroundDeletion', 'kubernetes', 'orphan'];
const IMMUTABLE_FIELDS = [
  'name',
  'namespace',
  'uid',
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
] as const;

/** Validates the metadata of an object that is about to be stored. */
export function validateMetadata(
  definition: ResourceDefinition,
  object: KubernetesObject,
): readonly FieldError[] {
  const { metadata } = object;
  const errors: FieldError[] = [];
  const rule = definition.strategy.nameRule;
  const { generateName } = metadata;
  if (generateName) {
    for (const problem of nameProblems(rule, generateName, true)) {
      errors.push(invalidField('metadata.generateName', generateName, problem));
    }
  }
  if ((metadata.name ?? '') === '') {
    errors.push(requiredField('metadata.name', 'name or generateName is required'));
  } else {
    for (const problem of nameProblems(rule, metadata.name ?? '')) {
      errors.push(invalidField('metadata.name', metadata.name, problem));
    }
  }
  if ((metadata.generation ?? 0) < 0) {
    const detail = 'must be greater than or equal to 0';
    errors.push(invalidField('metadata.generation', metadata.generation, detail));
  }
  appendErrors(errors, labelErrors(metadata.labels, 'metadata.labels'));
  appendErrors(errors, annotationErrors(metadata.annotations, 'metadata.annotations'));
  appendErrors(errors, ownerErrors(metadata['ownerReferences'], 'metadata.ownerReferences'));
  return [...errors, ...finalizerErrors(definition, metadata.finalizers ?? [])];
}

function finalizerErrors(
  { strategy }: ResourceDefinition,
  finalizers: readonly string[],
): readonly FieldError[] {
  const at = 'metadata.finalizers';
  const errors = finalizers.flatMap((finalizer) => finalizerNameErrors(finalizer, at));
  if (finalizers.includes('orphan') && finalizers.includes('foregroundDeletion')) {
    const detail = 'finalizer orphan and foregroundDeletion cannot be both set';
    errors.push(invalidField(at, finalizers, detail));
  }
  if (!strategy.requiresQualifiedFinalizers) return errors;
  return [...errors, ...finalizers.flatMap((name, i) => unqualifiedErrors(name, `${at}[${i}]`))];
}

/** The errors of one of a Namespace's `spec.finalizers`. */
export function specFinalizerErrors(finalizer: string, at: string): readonly FieldError[] {
  return [...finalizerNameErrors(finalizer, at), ...unqualifiedErrors(finalizer, at)];
}

function finalizerNameErrors(finalizer: string, at: string): readonly FieldError[] {
  return labelKeyProblems(finalizer).map((problem) => invalidField(at, finalizer, problem));
}

function unqualifiedErrors(finalizer: string, at: string): readonly FieldError[] {
  if (finalizer.includes('/') || STANDARD_FINALIZERS.includes(finalizer)) return [];
  const detail = 'name is neither a standard finalizer name nor is it fully qualified';
  return [invalidField(at, finalizer, detail)];
}

/** Validates a change of metadata (K43, K48). */
export function validateMetadataUpdate(
  object: KubernetesObject,
  old: KubernetesObject,
): readonly FieldError[] {
  const errors: FieldError[] = [];
  if (isMarkedDeleted(old)) {
    const text = newFinalizersText(object.metadata.finalizers, old.metadata.finalizers);
    if (text !== undefined) errors.push(forbiddenField('metadata.finalizers', text));
  }
  for (const field of IMMUTABLE_FIELDS) {
    const value = object.metadata[field];
    if ((value ?? '') !== (old.metadata[field] ?? '')) {
      errors.push(invalidField(`metadata.${field}`, value, 'field is immutable'));
    }
  }
  return errors;
}
