/**
 * The strategy of a custom resource in one version (K43 to K46, K89). It takes from the CRD what
 * built-in kinds have as code. k8s: apiextensions-apiserver/pkg/registry/customresource.
 */
import {
  duplicateItems,
  embeddedResourceErrors,
  hasRules,
  laterFormats,
  metadataTypeErrors,
  resourceErrors,
  RuleCompiler,
  validateRules,
  validateValue,
  type DefinitionVersion,
  type ValidationOptions,
} from '../schema';
import type { FeatureGates } from '../../features';
import { invalidField, type FieldError } from '../../machinery/field-error';
import { withoutFields } from '../../machinery/fields';
import { sameJson } from '../../machinery/json';
import type { Json, JsonObject, KubernetesObject } from '../../machinery/object';
import type { StructuralSchema } from '../../schema';
import { isExcusable, strategyOf, withOwnersOf, type Strategy } from '../../registry';
import { replicasErrors, statusScaleErrors } from './scale-errors';

type Errors = readonly FieldError[];

/** The failed rules that validation excused in an object, kept so that they run only once. */
const ratchetedRules = new WeakMap<KubernetesObject, Errors>();

/** Builds a version's strategy from its schema and subresources. */
export function customStrategy(version: DefinitionVersion, gates: FeatureGates): Strategy {
  const { schema, hasStatus, scale } = version;
  const compiler = new RuleCompiler(gates);
  const ignoredFormats = laterFormats(gates);
  const hasMinimumReasons = gates.isEnabled('CrdMinimumReasons');
  const ratchetsStatus = gates.isEnabled('CrdStatusRatcheting');
  return strategyOf({
    allowUnconditionalUpdate: false,
    hasGeneration: true,
    hasStatus,
    unownedFields: gates.isEnabled('CustomStatusOwnsNoMetadata') ? { status: ['metadata'] } : {},
    changesGeneration: (object, old) =>
      !sameJson(withoutFields(object, 'metadata'), withoutFields(old, 'metadata')),
    prepareForCreate: (object) => (hasStatus ? withStatus(object, undefined) : object),
    prepareForUpdate: (object, old) => (hasStatus ? withStatus(object, old['status']) : object),
    prepareForStatusUpdate(object, old) {
      // To ratcheting, an applied null is no change from a missing status.
      const isStillNone = ratchetsStatus && object['status'] === null && !('status' in old);
      return withStatus(withOwnersOf(old, object), isStillNone ? undefined : object['status']);
    },
    validate: (object, old) =>
      withRules(compiler, schema, { object, old }, [
        ...validateValue(schema, object, { old, ignoredFormats, hasMinimumReasons }),
        ...replicasErrors(object, scale?.specReplicasPath),
        ...statusScaleErrors(object, scale),
        ...newEmbeddedErrors(schema, object, old),
        ...newDuplicates(version, object, old),
      ]),
    warnings: (object, old) => [...ratchetWarnings(object), ...finalizerWarnings(object, old)],
    statusWarnings: ratchetWarnings,
    validateStatusUpdate: (object, old) =>
      withRules(compiler, schema, { object, old, isRatcheted: ratchetsStatus }, [
        ...statusErrors(version, object['status'], {
          old: ratchetsStatus ? old['status'] : undefined,
          ignoredFormats,
          hasMinimumReasons,
        }),
        ...statusScaleErrors(object, scale),
        ...embeddedResourceErrors(schema, { status: object['status'] }, '', metadataTypeErrors),
        ...newDuplicates(version, object, old),
      ]),
  });
}

/** After these errors CEL rules are skipped, since they would fail on the same value. */
const blocking: readonly string[] = [
  'FieldValueNotSupported',
  'FieldValueRequired',
  'FieldValueTooLong',
  'FieldValueTooMany',
  'FieldValueTypeInvalid',
];

/** Appends the errors of the schema's CEL rules, which run last. */
function withRules(
  compiler: RuleCompiler,
  schema: StructuralSchema,
  {
    object,
    old,
    isRatcheted = true,
  }: {
    readonly object: KubernetesObject;
    readonly old?: KubernetesObject | undefined;
    readonly isRatcheted?: boolean;
  },
  errors: Errors,
): Errors {
  const hasName = object.metadata.name !== undefined;
  if (hasName && !errors.some(({ reason }) => blocking.includes(reason))) {
    const ratcheted: FieldError[] = [];
    const failures = validateRules(compiler, schema, { value: object, old }, ratcheted);
    if (!isRatcheted) return [...errors, ...failures, ...ratcheted];
    if (ratcheted.length > 0) ratchetedRules.set(object, ratcheted);
    return [...errors, ...failures];
  }
  if (!hasRules(schema)) return errors;
  const text =
    'some validation rules were not checked because the object was invalid; ' +
    'correct the existing errors to complete validation';
  return [...errors, invalidField('<nil>', null, text)];
}

function ratchetWarnings(object: KubernetesObject): readonly string[] {
  return (ratchetedRules.get(object) ?? []).map(({ field, message }) => `${field}: ${message}`);
}

function withStatus(object: KubernetesObject, status: Json | undefined): KubernetesObject {
  const { metadata } = object;
  if (status !== undefined) return { ...object, status };
  return 'status' in object ? { ...withoutFields(object, 'status'), metadata } : object;
}

function statusErrors(
  { schema }: DefinitionVersion,
  status: Json | undefined,
  options: ValidationOptions,
): Errors {
  const own = schema.properties?.['status'];
  if (own === undefined || status === undefined) return [];
  return validateValue(own, status, { ...options, prefix: 'status' });
}

/** Only an apply leaves malformed metadata undecoded, for validation to reject. */
function errorsOfEmbedded(resource: JsonObject, at: string): Errors {
  const mistyped = metadataTypeErrors(resource, at);
  if (mistyped.length === 0) return resourceErrors(resource, at);
  return [...resourceErrors(withoutFields(resource, 'metadata'), at), ...mistyped];
}

/** An error that the stored object already has must not block its updates. */
function newEmbeddedErrors(
  schema: StructuralSchema,
  object: KubernetesObject,
  old: KubernetesObject | undefined,
): Errors {
  const errors = embeddedResourceErrors(schema, object, '', errorsOfEmbedded);
  if (errors.length === 0 || old === undefined) return errors;
  const identity = ({ field, message }: FieldError): string => `${field}: ${message}`;
  const existing = new Set(embeddedResourceErrors(schema, old).filter(isExcusable).map(identity));
  return errors.filter((error) => !existing.has(identity(error)));
}

/** Duplicate list items are tolerated if the stored object already had some. */
function newDuplicates(
  { schema }: DefinitionVersion,
  object: KubernetesObject,
  old: KubernetesObject | undefined,
): Errors {
  const errors = duplicateItems(schema, object);
  const isForgiven =
    errors.length > 0 && old !== undefined && duplicateItems(schema, old).length > 0;
  return isForgiven ? [] : errors;
}

const plainFinalizers = ['foregroundDeletion', 'kubernetes', 'orphan'];

/** k8s: a finalizer name without a domain may collide with another controller's. */
function finalizerWarnings(
  { metadata }: KubernetesObject,
  old: KubernetesObject | undefined,
): readonly string[] {
  const known = new Set([...plainFinalizers, ...(old?.metadata.finalizers ?? [])]);
  return (metadata.finalizers ?? [])
    .filter((finalizer) => !finalizer.includes('/') && !known.has(finalizer))
    .map((finalizer) => {
      const path = finalizer.includes('.') ? ' including a path (/)' : '';
      const reason = 'to avoid accidental conflicts with other finalizer writers';
      const advice = `prefer a domain-qualified finalizer name${path} ${reason}`;
      return `metadata.finalizers: ${JSON.stringify(finalizer)}: ${advice}`;
    });
}
