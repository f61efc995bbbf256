/** Create (K42): admission, server-owned fields, validation, then a put if the key is absent. */
import { andThen, type Eventual } from '../../base/async/eventual';
import { generateName } from '../machinery/generate-name';
import { checkObjectSize } from '../machinery/size-budget';
import {
  alreadyExists,
  ApiError,
  forbidden,
  generatedNameTaken,
  isApiError,
  verbNotSupported,
} from '../machinery/status';
import type { GroupResource, KubernetesObject } from '../machinery/object';
import { TooLargeToStore, type StoredObject } from '../storage';
import { admitMutating, admitValidating } from './admit';
import { beforeCreate } from './before-create';
import { claiming } from './claims';
import { newUid } from '../machinery/uid';
import { isMarkedDeleted, withoutSystemFields, withUniqueOwners } from './object-meta';
import { trackOwners, withoutManagers } from './ownership';
import {
  nowText,
  objectPath,
  writeOptions,
  type StoreParts,
  type WriteContext,
} from './store-parts';
import { createErrors, invalidObject, rejectInvalid } from './validate-object';

/** Creates an object. If a generated name is taken, it retries a few times with another. */
export function createObject(
  parts: StoreParts,
  object: KubernetesObject,
  context: WriteContext,
): Promise<StoredObject> {
  if (parts.beginClaims === undefined) return createNamed(parts, object, context);
  return claiming(parts.beginClaims, context, (each) => createNamed(parts, object, each));
}

async function createNamed(
  parts: StoreParts,
  object: KubernetesObject,
  context: WriteContext,
): Promise<StoredObject> {
  checkObjectSize(object);
  const sent = withoutSystemFields(withUniqueOwners(object, context.warn, 'request'));
  const owned = trackOwners(parts, context, { object: sent });
  const admitted = await andThen(owned, (each) => admitNew(parts, each, context));
  try {
    return await storeNew(parts, { sent, admitted }, context);
  } catch (error) {
    if (!(error instanceof TooLargeToStore)) throw error;
    return storeNew(parts, { sent, admitted: withoutManagers(admitted) }, context);
  }
}

async function storeNew(
  parts: StoreParts,
  { sent, admitted }: { readonly sent: KubernetesObject; readonly admitted: KubernetesObject },
  context: WriteContext,
): Promise<StoredObject> {
  const { definition, storage } = parts;
  const base = admitted.metadata.generateName ?? '';
  const isGenerated = (admitted.metadata.name ?? '') === '' && base !== '';
  let name = admitted.metadata.name ?? '';
  if (name === '' && definition.strategy.defaultsName) name = newUid(parts.random);
  for (let attempt = 1; attempt <= parts.limits.generateNameAttemptsMax; attempt++) {
    if (isGenerated) name = generateName(base, parts.random);
    let prepared = prepareNew(parts, { object: admitted, name }, context);
    if (prepared instanceof Promise) prepared = await prepared;
    // The request keeps the name that it was sent with, even if admission renamed the object.
    await admitValidating(parts, context, { name: sent.metadata.name ?? name, object: prepared });
    // In Kubernetes the check is in the storage layer, which a dry run does not reach.
    if (!context.isDryRun) checkNoResourceVersion(admitted);
    try {
      const options = { ...writeOptions(context), ...ttlOf(parts) };
      const path = objectPath(definition, context.namespace, name);
      const stored = await storage.create(path, prepared, options);
      if (definition.strategy.isStoredWithoutDefault(admitted))
        rewriteLater(parts, stored, context);
      return stored;
    } catch (error) {
      if (!isApiError(error, 'AlreadyExists')) throw error;
      if (!isGenerated) break;
    }
  }
  throw await nameTaken(parts, name, base === '' ? alreadyExists : generatedNameTaken, context);
}

/** The 409 for a name in use. Programs retry if it says that the object is being deleted. */
async function nameTaken(
  { definition, storage }: StoreParts,
  name: string,
  errorOf: (resource: GroupResource, name: string) => ApiError,
  { namespace, signal }: WriteContext,
): Promise<ApiError> {
  const error = errorOf(definition, name);
  const path = objectPath(definition, namespace, name);
  // The create has failed for certain, whether or not the object can be read.
  const isTerminating = await storage
    .get(path, { kind: 'consistent' }, signal)
    .then((existing) => existing !== undefined && isMarkedDeleted(existing.object))
    .catch(() => false);
  if (!isTerminating) return error;
  const { code, reason, message, status } = error;
  const details = status.details ?? {};
  return new ApiError({ code, reason, details, message: `object is being deleted: ${message}` });
}

/** Responds with 500 and no reason, as Kubernetes does (K42). */
function checkNoResourceVersion({ metadata }: KubernetesObject): void {
  if (!/^0*[1-9]\d*$/.test(metadata.resourceVersion ?? '')) return;
  const message = 'resourceVersion should not be set on objects to be created';
  throw new ApiError({ code: 500, reason: '', message });
}

/** The object after mutating admission. */
export function admitNew(
  parts: StoreParts,
  object: KubernetesObject,
  context: WriteContext,
): Promise<KubernetesObject> {
  const { name = '' } = object.metadata;
  if (parts.definition.custom?.isTerminating === true) {
    const why = 'create not allowed while custom resource definition is terminating';
    if (parts.types.gates.isEnabled('TerminatingCrdForbidsCreate'))
      throw forbidden(parts.definition, name, why);
    throw verbNotSupported(parts.definition, 'create', why);
  }
  return admitMutating(parts, context, { name, object });
}

/** Returns the object to store, or throws if it is invalid. */
export function prepareNew(
  parts: StoreParts,
  { object, name }: { readonly object: KubernetesObject; readonly name: string },
  context: WriteContext,
): Eventual<KubernetesObject> {
  const { definition } = parts;
  const valid = beforeCreate(definition, withUniqueOwners(object, context.warn, 'admission'), {
    namespace: context.namespace,
    name,
    isNameGenerated: name !== object.metadata.name,
    uid: newUid(parts.random),
    now: nowText(parts),
    user: context.user,
    gates: parts.types.gates,
    warn: context.warn,
  });
  const errors = createErrors(definition, valid);
  if (errors.length > 0) {
    // k8s allocates before it validates, which decides the causes.
    return andThen(context.claims?.complete(valid, undefined), (allocated) => {
      if (allocated) rejectInvalid(parts, name, createErrors(definition, allocated));
      throw invalidObject(parts, name, errors);
    });
  }
  return andThen(context.claims?.complete(valid, undefined) ?? valid, (completed) => {
    definition.strategy.warnings(valid).forEach(context.warn);
    return completed;
  });
}

/** Has the object's next update stored, even an idle one. */
export function rewriteLater(parts: StoreParts, stored: StoredObject, context: WriteContext): void {
  if (!context.isDryRun) parts.pendingRewrites.add(stored);
}

/** The time to live of new objects of this resource, if they have one (K80). */
export function ttlOf({ definition }: StoreParts): { readonly ttlSeconds?: number } {
  const { ttlSeconds } = definition.strategy;
  return ttlSeconds === undefined ? {} : { ttlSeconds };
}
