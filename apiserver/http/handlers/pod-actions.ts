/**
 * Evictions and bindings (K46), which delete or update a pod. Both respond with a success Status.
 */
import type { ApiResponse } from '../../machinery/api-handler';
import { invalidField } from '../../machinery/field-error';
import { isTrueAt } from '../../machinery/fields';
import { isJsonObject } from '../../machinery/json';
import type { GroupVersionKind } from '../../machinery/object';
import { badRequest, invalid } from '../../machinery/status';
import { formatTime } from '../../machinery/time';
import {
  bound,
  checkBinding,
  checkBindingPreconditions,
  checkNamespace,
  evictPod,
  type RegistryStore,
} from '../../registry';
import type { StoredObject } from '../../storage';
import { readWrite } from '../encoding/body';
import { deleteOptionsOf } from '../encoding/delete-options';
import { WITHOUT_TABLE } from '../encoding/negotiate';
import type { ResourceRequestContext } from '../request-context';
import { representationFor, successResponse } from '../encoding/respond';
import type { HandlerParts } from '../served-resource';
import type { WriteOptions } from '../encoding/write-options';
import { admitPosted, type Mutated } from './admit-posted';
import { revisionShown } from './revision-shown';
import { withNamespace, writeContext } from './write-context';

/** The stores of pods and PodDisruptionBudgets. */
export interface PodStores {
  /** Bypasses admission, which runs on the posted object and not on the resulting pod write. */
  readonly pods: RegistryStore;
  readonly budgets: RegistryStore;
}

/** Handles an eviction or a binding. */
export type PodAction = (
  context: ResourceRequestContext,
  stores: PodStores,
  parts: HandlerParts,
) => Promise<ApiResponse>;

/** Keyed by the path after the version. In the legacy `bindings`, the body names the pod. */
export const POD_ACTIONS: ReadonlyMap<string, PodAction> = new Map([
  ['pods/eviction', handleEviction],
  ['pods/binding', handleBinding],
  ['bindings', handleBinding],
]);

const EVICTION = { group: 'policy', version: 'v1', kind: 'Eviction' };
const BINDING = { group: '', version: 'v1', kind: 'Binding' };
const UNSAFE_DELETION = 'ignoreStoreReadErrorWithClusterBreakingPotential';

async function handleEviction(
  context: ResourceRequestContext,
  stores: PodStores,
  parts: HandlerParts,
): Promise<ApiResponse> {
  const {
    object: body,
    validate,
    options,
  } = await readAction(context, { kind: EVICTION, ...stores }, parts);
  if (isTrueAt(body, 'deleteOptions', UNSAFE_DELETION)) {
    const detail = 'can not be set for pod eviction, try after removing the option';
    const cause = invalidField(`deleteOptions.${UNSAFE_DELETION}`, true, detail);
    throw invalid(EVICTION, context.info.name, [{ ...cause }]);
  }
  const wanted = deleteOptionsOf(isJsonObject(body['deleteOptions']) ? body['deleteOptions'] : {});
  await validate(body);
  const isDryRun = options.isDryRun || wanted.isDryRun;
  const now = formatTime(parts.clock.wallMs());
  const { name } = context.info;
  const write = writeContext(context, { ...options, isDryRun });
  return succeeded(context, parts, await evictPod({ ...stores, now }, name, wanted, write));
}

async function handleBinding(
  context: ResourceRequestContext,
  { pods }: PodStores,
  parts: HandlerParts,
): Promise<ApiResponse> {
  const {
    object: body,
    validate,
    options,
  } = await readAction(context, { kind: BINDING, pods }, parts);
  checkBinding(body, parts.types.gates);
  await validate(body);
  const { name = '' } = body.metadata;
  const { stored } = await pods.update(
    name,
    {
      target: 'binding',
      mayCreate: false,
      // Kubernetes records no field manager for a binding.
      hasOwners: true,
      apply: (pod = { metadata: {} }) => {
        checkBindingPreconditions(pods.definition, pod, body);
        const object = bound(pod, body, formatTime(parts.clock.wallMs()), parts.types.gates);
        return Promise.resolve({ object });
      },
    },
    writeContext(context, options),
  );
  return succeeded(context, parts, stored);
}

/** Reads the posted object and runs mutating admission on it. */
async function readAction(
  context: ResourceRequestContext,
  { kind, pods }: { readonly kind: GroupVersionKind; readonly pods: RegistryStore },
  parts: HandlerParts,
): Promise<Mutated & { readonly options: WriteOptions }> {
  // A 406 must come before the Pod is changed.
  representationFor(context, WITHOUT_TABLE);
  const decoding = { types: parts.types, kind };
  const { body, options } = await readWrite(context, parts.limits.requestBodyBytesMax, decoding);
  const { name, namespace, isNamed } = context.info;
  checkNamespace(pods.definition, body, namespace);
  const object = withNamespace(pods.definition, body, namespace);
  const mutated = await admitPosted(context, { kind, object, options }, parts);
  if (isNamed && mutated.object.metadata.name !== name) {
    throw badRequest(`name in URL does not match name in ${kind.kind} object`);
  }
  return { ...mutated, options };
}

function succeeded(
  context: ResourceRequestContext,
  parts: HandlerParts,
  pod: StoredObject,
): ApiResponse {
  const representation = representationFor(context, WITHOUT_TABLE);
  const document = {
    kind: 'Status',
    apiVersion: 'v1',
    metadata: revisionShown(parts, pod),
    status: 'Success',
    code: 201,
  } as const;
  return successResponse(context, representation, { status: 201, document });
}
