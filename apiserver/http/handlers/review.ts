/** POST of a review (K70): responds with 201 and the review's status, and stores nothing. */
import type { Review } from '../../auth';
import type { ApiResponse } from '../../machinery/api-handler';
import { objectAt } from '../../machinery/fields';
import { encodeJson } from '../../machinery/json';
import type { GroupVersionKind, KubernetesObject } from '../../machinery/object';
import { checkNamespace, NO_ADMISSION, withoutSystemFields } from '../../registry';
import { KindCodec } from '../../schema';
import { readWrite } from '../encoding/body';
import { WITHOUT_TABLE } from '../encoding/negotiate';
import type { ResourceRequestContext } from '../request-context';
import { representationFor } from '../encoding/respond';
import type { HandlerParts } from '../served-resource';
import { admitPosted } from './admit-posted';
import { showDocument } from './show';
import { withNamespace, writeContext } from './write-context';

/** Admits and evaluates the review in the request body. */
export async function handleReview(
  context: ResourceRequestContext,
  { kind, review }: { readonly kind: GroupVersionKind; readonly review: Review },
  parts: HandlerParts,
): Promise<ApiResponse> {
  const representation = representationFor(context, WITHOUT_TABLE);
  const { body, options } = await readWrite(context, parts.limits.requestBodyBytesMax, {
    types: parts.types,
    kind,
    defaulted: withDefaults,
  });
  const { user, info } = context;
  const { namespace, name } = info;
  const scope = { isNamespaced: namespace !== '' };
  checkNamespace(scope, body, namespace);
  // A subresource keeps the system fields, because they refer to its parent.
  const sent = info.subresource === '' ? withoutSystemFields(body) : body;
  const posted = { kind, object: withDefaults(withNamespace(scope, sent, namespace)), options };
  // As in Kubernetes, the tokens that the server itself requests for Secrets skip admission.
  const admitting = parts.isOwn(context.request) ? { ...parts, admission: NO_ADMISSION } : parts;
  const { object, validate } = await admitPosted(context, posted, admitting);
  const { gates } = parts.types;
  const { annotate } = writeContext(context, options);
  const result = await review({ object, user, namespace, name, gates, admit: validate, annotate });
  // A TokenRequest was validated before signing. Other reviews have no side effects.
  if (kind.kind !== 'TokenRequest') await validate(object);
  const managedFields = NEW_OBJECTS.has(kind.kind) ? undefined : object.metadata['managedFields'];
  const metadata = { ...objectAt(result, 'metadata'), managedFields };
  const document = new KindCodec(parts.types, kind).marshal({ ...result, metadata });
  const served = { object: document, json: encodeJson(document) };
  return showDocument(context, representation, { status: 201, served });
}

/** Kubernetes responds to these with a new object, which has no managers. */
const NEW_OBJECTS: ReadonlySet<string> = new Set(['SelfSubjectReview', 'SelfSubjectRulesReview']);

/** Defaults a TokenRequest's lifetime, so that its manager owns it. Other reviews have none. */
function withDefaults(object: KubernetesObject): KubernetesObject {
  if (object.kind !== 'TokenRequest') return object;
  return { ...object, spec: { expirationSeconds: 3_600, ...objectAt(object, 'spec') } };
}
