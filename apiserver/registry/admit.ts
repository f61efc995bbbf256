/**
 * The registry's calls to admission. Objects are passed and returned in the hub version, and
 * plugins see them as the request does: in its version, or as a Scale.
 */
import type { AdmissionAttributes } from '../admission';
import { readManagedFields } from '../apply';
import type { JsonObject, KubernetesObject } from '../machinery/object';
import { admissionVersions } from './admission-versions';
import { checkNamespace, withMetadata } from './object-meta';
import { SCALE_KIND, scaleOf } from './scale';
import type { StoreParts, WriteContext } from './store-parts';
import { fromHub, toHub } from './versions';

/** A create, which has no `old`, or an update. */
export interface AdmittedWrite {
  readonly name: string;
  readonly object: KubernetesObject;
  readonly old?: KubernetesObject | undefined;
}

/** Admits everything unchanged. */
export const NO_ADMISSION: StoreParts['admission'] = {
  mutate: ({ object }) => Promise.resolve(object),
  validate: () => Promise.resolve(),
};

const OPTIONS_KINDS = { create: 'CreateOptions', update: 'UpdateOptions', delete: 'DeleteOptions' };

type Operation = keyof typeof OPTIONS_KINDS;

/** The options of an operation. A patch has those of the create or update that it turns into. */
export function operationOptions(operation: Operation, { options }: WriteContext): JsonObject {
  return { kind: OPTIONS_KINDS[operation], apiVersion: 'meta.k8s.io/v1', ...options };
}

/** A hub object as the request sees it. */
export function requestView(
  { definition }: StoreParts,
  { subresource }: WriteContext,
  object: KubernetesObject,
): KubernetesObject {
  if (subresource === 'scale') return scaleOf(object, definition.custom?.scale);
  return fromHub(definition, object);
}

/** Returns the object after mutating admission. */
export async function admitMutating(
  parts: StoreParts,
  context: WriteContext,
  write: AdmittedWrite,
): Promise<KubernetesObject> {
  const attributes = writeAttributes(parts, context, write);
  const mutated = await parts.admission.mutate(attributes);
  if (mutated === undefined || mutated === attributes.object) return write.object;
  checkNamespace(parts.definition, mutated, context.namespace);
  return withValidManagedFields(toHub(parts.definition, mutated), write.object, context);
}

/** Returns a Scale after mutating admission. Here both objects are Scales, with their managers. */
export async function admitMutatingScale(
  parts: StoreParts,
  context: WriteContext,
  { name, object, old: oldObject }: AdmittedWrite,
): Promise<KubernetesObject> {
  const attributes = attributesOf(parts, context, 'update', { name, object, oldObject });
  return withValidManagedFields(
    (await parts.admission.mutate(attributes)) ?? object,
    object,
    context,
  );
}

/** Rejects if validating admission denies the write. */
export function admitValidating(
  parts: StoreParts,
  context: WriteContext,
  write: AdmittedWrite,
): Promise<void> {
  return parts.admission.validate(writeAttributes(parts, context, write));
}

/** Runs both phases for a deletion. Items of a collection are admitted without a name. */
export async function admitDeletion(
  parts: StoreParts,
  context: WriteContext,
  old: KubernetesObject,
): Promise<void> {
  const name = context.verb === 'deletecollection' ? '' : (old.metadata.name ?? '');
  const oldObject = requestView(parts, context, old);
  const attributes = attributesOf(parts, context, 'delete', { name, object: undefined, oldObject });
  await parts.admission.mutate(attributes);
  await parts.admission.validate(attributes);
}

function writeAttributes(
  parts: StoreParts,
  context: WriteContext,
  { name, object, old }: AdmittedWrite,
): AdmissionAttributes {
  return attributesOf(parts, context, old === undefined ? 'create' : 'update', {
    name,
    object: requestView(parts, context, object),
    oldObject: old && requestView(parts, context, old),
  });
}

function attributesOf(
  parts: StoreParts,
  context: WriteContext,
  operation: Operation,
  { name, object, oldObject }: Pick<AdmissionAttributes, 'name' | 'object' | 'oldObject'>,
): AdmissionAttributes {
  const { group, version, resource, kind } = parts.definition;
  return {
    operation,
    name,
    object,
    oldObject,
    resource: { group, version, resource },
    subresource: context.subresource,
    kind: context.subresource === 'scale' ? SCALE_KIND : { group, version, kind },
    namespace: context.namespace,
    user: context.user,
    verb: context.verb,
    isDryRun: context.isDryRun,
    options: operationOptions(operation, context),
    signal: context.signal,
    versions: admissionVersions(parts, context),
    request: context,
    warn: context.warn,
    annotate: context.annotate,
  };
}

/** Admission may edit managedFields, but an edit that corrupts them is undone with a warning. */
function withValidManagedFields(
  mutated: KubernetesObject,
  original: KubernetesObject,
  { warn }: WriteContext,
): KubernetesObject {
  const { managedFields } = original.metadata;
  if (mutated.metadata['managedFields'] === managedFields) return mutated;
  const entries = readManagedFields(mutated.metadata['managedFields']);
  if (!('invalid' in entries)) return mutated;
  warn(
    '.metadata.managedFields was in an invalid state after admission; this could be caused by ' +
      `an outdated mutating admission controller; please fix your requests: ${entries.invalid}`,
  );
  return withMetadata(mutated, { managedFields });
}
