/** POST of a review (K70): answered with 201 and its status, and stored nowhere. */
import type { Review } from '../../auth';
import type { ApiResponse } from '../../machinery/api-handler';
import type { GroupVersionKind, KubernetesObject } from '../../machinery/object';
import { readObject } from '../encoding/body';
import { PLAIN } from '../encoding/negotiate';
import type { ResourceRequestContext } from '../request-context';
import { documentResponse, representationFor } from '../encoding/respond';
import type { HandlerParts } from '../served-resource';
import { parseWriteOptions } from '../encoding/write-options';
import { admitPosted } from './admit-posted';

/** Answers the review of the body. */
export async function handleReview(
  context: ResourceRequestContext,
  { kind, review }: { readonly kind: GroupVersionKind; readonly review: Review },
  parts: HandlerParts,
): Promise<ApiResponse> {
  const representation = representationFor(context, PLAIN);
  const { fieldValidation, isDryRun } = parseWriteOptions(context.request.query, 'CreateOptions');
  const object = await readObject(context, parts.limits.requestBodyBytesMax, {
    types: parts.types,
    kind,
    fieldValidation,
  });
  const { user, info } = context;
  const { namespace, name } = info;
  // The tokens that this server fills Secrets with are nobody's request, as in Kubernetes.
  const admit = async (completed: KubernetesObject): Promise<KubernetesObject> =>
    parts.isOwn(context.request)
      ? completed
      : admitPosted(context, { kind, object: completed, isDryRun }, parts);
  const document = await review({ object, user, namespace, name, admit });
  return documentResponse(context, representation, { status: 201, document });
}
