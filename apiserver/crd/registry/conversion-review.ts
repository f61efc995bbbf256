/** ConversionReview: the request, and the checks of a response with Kubernetes' messages. Pure. */
import type { Work } from '../../../base/async/scheduler';
import { ConversionError } from '../../conversion';
import { ValidationAborted } from '../../machinery/error-budget';
import { fieldErrorsText, withErrorBudget } from '../../machinery/field-error';
import { textAt, valueAt } from '../../machinery/fields';
import { isJsonArray, isJsonObject, sameJson, stringifyJson } from '../../machinery/json';
import { annotationErrors, labelErrors } from '../../machinery/label-validation';
import type { Json, JsonObject, KubernetesObject, ObjectMeta } from '../../machinery/object';
import { quoted } from '../../machinery/status';
import { withMetadata } from '../../registry';

/** The parameters of one ConversionReview. */
export interface Review {
  /** `v1` or `v1beta1`. */
  readonly version: string;
  readonly uid: string;
  readonly objects: readonly KubernetesObject[];
  readonly desiredApiVersion: string;
}

/** What went wrong, as the metrics name it. */
export type FailureType =
  'call' | 'malformed_response' | 'partial_response' | 'invalid_converted_object';

/** A review that did not yield the converted objects. */
export class ReviewError extends ConversionError {
  readonly failureType: FailureType;

  constructor(failureType: FailureType, message: string, cause?: unknown) {
    super(message, cause);
    this.failureType = failureType;
  }
}

const GROUP = 'apiextensions.k8s.io';
const IDENTITY_FIELDS = { name: 'name', namespace: 'namespace', uid: 'UID' };
/** How much of a malformed object an error quotes. */
const QUOTED_LENGTH_MAX = 2048;

/** The body that the webhook receives. Some fill in its empty `response` and send it back. */
export function reviewBody({ version, uid, objects, desiredApiVersion }: Review): JsonObject {
  return {
    kind: 'ConversionReview',
    apiVersion: `${GROUP}/${version}`,
    request: { uid, desiredAPIVersion: desiredApiVersion, objects },
    response: { uid: '', convertedObjects: null, result: { metadata: {} } },
  };
}

/** The prefix of errors about the conversion of an object. */
export function errorSubject(object: JsonObject | undefined): string {
  return `conversion webhook for ${kindText(object)}`;
}

/** The objects of a response. Throws a {@link ReviewError}. */
export function* convertedObjects(
  review: Review,
  body: JsonObject,
): Work<readonly KubernetesObject[]> {
  const { objects, desiredApiVersion } = review;
  const subject = errorSubject(objects[0]);
  const problem = responseProblem(review, body);
  if (problem !== undefined) {
    throw new ReviewError('malformed_response', `${subject} failed: ${problem}`);
  }
  const found = valueAt(body, 'response', 'convertedObjects');
  const converted = isJsonArray(found) ? found : [];
  if (converted.length !== objects.length) {
    const message = `${subject} returned ${converted.length} objects, expected ${objects.length}`;
    throw new ReviewError('partial_response', message);
  }
  const checked: KubernetesObject[] = [];
  for (const [index, original] of objects.entries()) {
    checked.push(convertedObject(original, converted[index] ?? null, desiredApiVersion));
    yield;
  }
  return checked;
}

function responseProblem({ version, uid }: Review, body: JsonObject): string | undefined {
  const { response } = body;
  // Kubernetes checks neither the kind nor the uid of a v1beta1 response.
  const isStrict = version === 'v1';
  const expected = `${GROUP}/v1, Kind=ConversionReview`;
  if (isStrict && kindText(body) !== expected) {
    return `expected webhook response of ${expected}, got ${kindText(body)}`;
  }
  if (!isJsonObject(response)) return 'no response provided';
  if (isStrict && response['uid'] !== uid) {
    return `expected response.uid=${quoted(uid)}, got ${quoted(textAt(response, 'uid'))}`;
  }
  const status = textAt(response, 'result', 'status');
  if (status === 'Success') return undefined;
  return (
    textAt(response, 'result', 'message') || `response.result.status was '${status}', not 'Success'`
  );
}

/** A webhook may change only labels and annotations; the rest of the metadata is restored. */
function convertedObject(
  original: KubernetesObject,
  value: Json,
  apiVersion: string,
): KubernetesObject {
  if (!isJsonObject(value) || textAt(value, 'kind') === '') {
    const text = stringifyJson(value).slice(0, QUOTED_LENGTH_MAX);
    throw new ReviewError('invalid_converted_object', `Object 'Kind' is missing in '${text}'`);
  }
  const problem = identityProblem(original, value, apiVersion) ?? metadataProblem(original, value);
  if (problem !== undefined) {
    const message = `${errorSubject(original)} returned invalid ${problem}`;
    throw new ReviewError('invalid_converted_object', message);
  }
  const { labels, annotations } = value['metadata'] as ObjectMeta;
  return withMetadata({ ...value, metadata: original.metadata }, { labels, annotations });
}

function identityProblem(
  original: KubernetesObject,
  converted: JsonObject,
  apiVersion: string,
): string | undefined {
  for (const [name, expected = '', found] of [
    ['groupVersion', apiVersion, textAt(converted, 'apiVersion')],
    ['kind', original.kind, textAt(converted, 'kind')],
  ] as const) {
    if (found === expected) continue;
    return `object at index 0: invalid ${name} (expected ${expected}, received ${found})`;
  }
  for (const [field, name] of Object.entries(IDENTITY_FIELDS)) {
    const expected = textAt(original, 'metadata', field);
    const found = textAt(converted, 'metadata', field);
    if (found !== expected) return `object: must have the same ${name}: ${expected} != ${found}`;
  }
  return undefined;
}

function metadataProblem(original: KubernetesObject, { metadata }: JsonObject): string | undefined {
  if (!isJsonObject(metadata)) return 'metadata: missing metadata in converted object';
  for (const field of ['labels', 'annotations'] as const) {
    const map = metadata[field] ?? undefined;
    if (map === undefined || sameJson(map, original.metadata[field])) continue;
    const problem = stringMapProblem(field, map);
    if (problem !== undefined) return `metadata: ${problem}`;
  }
  return undefined;
}

function stringMapProblem(field: 'labels' | 'annotations', map: Json): string | undefined {
  if (!isJsonObject(map)) {
    return `invalid metadata.${field} of type ${goType(map)} in converted object`;
  }
  for (const [key, value = null] of Object.entries(map)) {
    if (typeof value === 'string') continue;
    return `metadata.${field}[${key}] must be a string, but is ${goType(value)} in converted object`;
  }
  try {
    // The singular is Kubernetes' own.
    const errors = withErrorBudget(() =>
      field === 'labels'
        ? labelErrors(map, 'metadata.labels')
        : annotationErrors(map, 'metadata.annotation'),
    );
    return errors.length === 0 ? undefined : fieldErrorsText(errors);
  } catch (error) {
    // The webhook is at fault, so the client must not get a 422.
    if (error instanceof ValidationAborted) return error.message;
    throw error;
  }
}

function kindText(object: JsonObject | undefined): string {
  const apiVersion = textAt(object, 'apiVersion');
  return `${apiVersion.includes('/') ? '' : '/'}${apiVersion}, Kind=${textAt(object, 'kind')}`;
}

function goType(value: Json): string {
  if (value === null) return '<nil>';
  if (isJsonArray(value)) return '[]interface {}';
  if (isJsonObject(value)) return 'map[string]interface {}';
  if (typeof value === 'string') return 'string';
  if (typeof value === 'boolean') return 'bool';
  return Number.isInteger(value) ? 'int64' : 'float64';
}
