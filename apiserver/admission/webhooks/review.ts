/** Exchanges one AdmissionReview with a webhook, and verifies the response. */
import { numberAt, objectAt, textAt, textsAt } from '../../machinery/fields';
import type { JsonObject } from '../../machinery/object';
import { quoted } from '../../machinery/status';
import { newUid } from '../../machinery/uid';
import { WebhookError, type WebhookClient } from '../../webhook';
import type { AdmissionRequest, RequestView } from '../dynamic/request';
import { decodeAdmissionResponse, type AdmissionResponse } from './response-types';
import type { Webhook } from './webhook';

/**
 * The limit on a webhook's response. Some webhooks echo the request: two objects of 3 MiB, and a
 * patch of that size in base64.
 */
const RESPONSE_BYTES_MAX = 10 * 1024 * 1024;
const DEFAULT_TIMEOUT_SECONDS = 10;
const GROUP = 'admission.k8s.io';
const VERSIONS = ['v1', 'v1beta1'];

/** Rejects with a `WebhookError` for everything that the failure policy covers. */
export async function exchangeReview(
  client: WebhookClient,
  webhook: Webhook,
  request: AdmissionRequest,
  view: RequestView,
): Promise<AdmissionResponse> {
  const { spec } = webhook;
  const version = textsAt(spec, 'admissionReviewVersions').find((each) => VERSIONS.includes(each));
  if (version === undefined) {
    throw new WebhookError(
      'could not create admission objects: webhook does not accept known AdmissionReview versions (v1, v1beta1)',
    );
  }
  const uid = newUid(request.parts.random);
  const { object = null, oldObject = null } = view;
  let review: JsonObject;
  let response: AdmissionResponse | undefined;
  try {
    review = await client.post({
      clientConfig: objectAt(spec, 'clientConfig'),
      body: {
        kind: 'AdmissionReview',
        apiVersion: `${GROUP}/${version}`,
        request: { uid, ...request.describe(view), object, oldObject },
      },
      timeoutSeconds: numberAt(spec, 'timeoutSeconds') ?? DEFAULT_TIMEOUT_SECONDS,
      responseBytesMax: RESPONSE_BYTES_MAX,
      signal: request.attributes.signal,
    });
    checkType(review, version);
    response = decodeAdmissionResponse(review);
  } catch (error) {
    if (!(error instanceof WebhookError)) throw error;
    const step = error.isClientConfigInvalid
      ? 'could not get REST client'
      : 'failed to call webhook';
    const statusCode = error.isClientConfigInvalid ? 500 : error.statusCode;
    throw new WebhookError(`${step}: ${error.message}`, { cause: error, statusCode });
  }
  if (response === undefined) throw invalidResponse('webhook response was absent');
  // v1beta1 requires neither the uid nor a patch type.
  if (version === 'v1beta1') return { ...response, patchType: 'JSONPatch' };
  const problem = identityProblem(review, uid) ?? patchProblem(response, webhook);
  if (problem !== undefined) throw invalidResponse(problem);
  return response;
}

function invalidResponse(problem: string): WebhookError {
  return new WebhookError(`received invalid webhook response: ${problem}`);
}

function checkType(review: JsonObject, version: string): void {
  const kind = textAt(review, 'kind') || 'AdmissionReview';
  const apiVersion = textAt(review, 'apiVersion') || `${GROUP}/${version}`;
  const found = VERSIONS.find((each) => apiVersion === `${GROUP}/${each}`);
  if (kind !== 'AdmissionReview' || found === undefined) {
    throw new WebhookError(
      `no kind ${quoted(kind)} is registered for version ${quoted(apiVersion)}`,
    );
  }
  if (found === version) return;
  throw new WebhookError(
    `converting (${found}.${kind}) to (${version}.${kind}): unknown conversion`,
  );
}

function identityProblem(review: JsonObject, uid: string): string | undefined {
  const returned = textAt(review, 'response', 'uid');
  if (returned !== uid) return `expected response.uid=${quoted(uid)}, got ${quoted(returned)}`;
  const expected = `${GROUP}/v1, Kind=AdmissionReview`;
  const type = `${textAt(review, 'apiVersion') || '/'}, Kind=${textAt(review, 'kind')}`;
  return type === expected ? undefined : `expected webhook response of ${expected}, got ${type}`;
}

function patchProblem(
  { patch, patchType }: AdmissionResponse,
  { type }: Webhook,
): string | undefined {
  const hasPatch = patch !== undefined && patch.length > 0;
  if (!hasPatch && patchType === undefined) return undefined;
  if (type === 'validate') {
    return `validating webhook may not return response.${hasPatch ? 'patch' : 'patchType'}`;
  }
  if (patchType === undefined) return 'webhook returned response.patch but not response.patchType';
  if (!hasPatch) return 'webhook returned response.patchType but not response.patch';
  return patchType === '' ? 'webhook returned invalid response.patchType of ""' : undefined;
}
