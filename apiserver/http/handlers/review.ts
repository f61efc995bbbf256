/** POST of a review (K70): answered with 201 and its status, and stored nowhere. */
import { MergeTypes, withOwners, type Owner, type VersionForm } from '../../apply';
import type { Review } from '../../auth';
import type { ApiResponse } from '../../machinery/api-handler';
import { objectAt } from '../../machinery/fields';
import { apiVersionOf, type GroupVersionKind, type KubernetesObject } from '../../machinery/object';
import { formatTime } from '../../machinery/time';
import { withMetadata } from '../../registry';
import { KindCodec } from '../../schema';
import { readObject } from '../encoding/body';
import { PLAIN } from '../encoding/negotiate';
import type { ResourceRequestContext } from '../request-context';
import { documentResponse, representationFor } from '../encoding/respond';
import type { HandlerParts } from '../served-resource';
import { parseWriteOptions } from '../encoding/write-options';
import { admitPosted } from './admit-posted';
import { checkNamespace, withNamespace, writeContext } from './write-context';

/** Answers the review of the body. */
export async function handleReview(
  context: ResourceRequestContext,
  { kind, review }: { readonly kind: GroupVersionKind; readonly review: Review },
  parts: HandlerParts,
): Promise<ApiResponse> {
  const representation = representationFor(context, PLAIN);
  const options = parseWriteOptions(context.request.query, 'CreateOptions');
  const { fieldValidation, isDryRun } = options;
  const body = await readObject(context, parts.limits.requestBodyBytesMax, {
    types: parts.types,
    kind,
    fieldValidation,
  });
  const { user, info } = context;
  const { namespace, name } = info;
  const scope = { isNamespaced: namespace !== '' };
  checkNamespace(scope, body, namespace);
  const sent = info.subresource === '' ? withoutSystemFields(body) : body;
  const object = withNamespace(scope, sent, namespace);
  // The tokens that this server fills Secrets with are nobody's request, as in Kubernetes.
  const admit = async (completed: KubernetesObject): Promise<KubernetesObject> =>
    parts.isOwn(context.request)
      ? completed
      : admitPosted(context, { kind, object: completed, isDryRun }, parts);
  const result = await review({ object, user, namespace, name, admit });
  const { fieldManager: manager, subresource } = writeContext(context, options);
  const owner: Owner = {
    manager,
    operation: 'Update',
    apiVersion: apiVersionOf(kind),
    subresource,
  };
  const managedFields = NEW_OBJECTS.has(kind.kind)
    ? undefined
    : withManager(withDefaults(object, result), { kind, owner }, parts).metadata['managedFields'];
  const metadata = { ...objectAt(result, 'metadata'), managedFields };
  const document = new KindCodec(parts.types, kind).marshal({ ...result, metadata });
  return documentResponse(context, representation, { status: 201, document });
}

/** As in any create. A subresource keeps them, because they refer to its parent. */
function withoutSystemFields(object: KubernetesObject): KubernetesObject {
  return withMetadata(object, {
    uid: undefined,
    creationTimestamp: undefined,
    deletionTimestamp: undefined,
    deletionGracePeriodSeconds: undefined,
    selfLink: undefined,
  });
}

/** Kubernetes responds to these with a new object, which has no managers. */
const NEW_OBJECTS: ReadonlySet<string> = new Set(['SelfSubjectReview', 'SelfSubjectRulesReview']);

/** The only default of any review is the lifetime of a token, which its manager owns. */
function withDefaults(object: KubernetesObject, result: KubernetesObject): KubernetesObject {
  const { expirationSeconds } = objectAt(result, 'spec');
  return { ...object, spec: { expirationSeconds, ...objectAt(object, 'spec') } };
}

/** Kubernetes records the field manager of every created object, even if it is not stored. */
function withManager(
  object: KubernetesObject,
  { kind, owner }: { readonly kind: GroupVersionKind; readonly owner: Owner },
  { types, clock }: HandlerParts,
): KubernetesObject {
  const codec = new KindCodec(types, kind);
  const mergeTypes = new MergeTypes((name) => types.definition(name));
  const form: VersionForm = {
    type: mergeTypes.ofObject({ $ref: types.schemaName(kind) ?? '' }),
    fromStored: (same) => same,
    toStored: (same) => same,
    marshal: (each) => codec.marshal(each),
  };
  const owned = { version: () => form, writes: () => true };
  return withOwners({ kind: owned, owner, now: formatTime(clock.wallMs()) }, undefined, object);
}
