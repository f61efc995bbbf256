/** Conversion webhooks that misbehave, with the errors that kube-apiserver reports for them. */
import { objectAt, objectsAt } from '../machinery/fields';
import type { Json, JsonObject } from '../machinery/object';
import { convertWidgets } from './converted-widgets';
import type { WebhookHandler } from './webhook-server';

function withResponse(change: (response: JsonObject) => JsonObject): WebhookHandler {
  return ({ json }) => {
    const review = convertWidgets(json);
    const response = objectAt(review, 'response');
    return { ...review, response: { ...response, ...change(response) } };
  };
}

/** A webhook that converts widgets and then changes each of them. */
export function withObjects(change: (object: JsonObject) => Json): WebhookHandler {
  return withResponse((response) => ({
    convertedObjects: objectsAt(response, 'convertedObjects').map(change),
  }));
}

function withMetadata(fields: JsonObject): WebhookHandler {
  return withObjects((each) => ({
    ...each,
    metadata: { ...objectAt(each, 'metadata'), ...fields },
  }));
}

function sending(status: number, body: string, headers: object = {}): WebhookHandler {
  return (_, response) =>
    response.writeHead(status, { 'content-type': 'application/json', ...headers }).end(body);
}

/** By name: the webhook, and a part of the error for creating the v2 widget `bad` through it. */
export const BROKEN_CONVERTERS: Readonly<Record<string, readonly [WebhookHandler, string]>> = {
  closed: [(_, response) => response.destroy(), '?timeout=30s": EOF'],
  redirect: [sending(307, '', { location: '/absent' }), 'could not find the requested resource'],
  'status-500': [sending(500, '{}'), 'failed: an error on the server ("unknown") has prevented'],
  garbage: [sending(200, '{"kind'), "failed: couldn't get version/kind; json parse error"],
  empty: [sending(200, ''), 'failed: 0-length response with status code: 200'],
  'no-kind': [sending(200, '{}'), 'Kind=ConversionReview, got /, Kind='],
  'no-response': [({ json }) => ({ ...json, response: null }), 'failed: no response provided'],
  'wrong-uid': [withResponse(() => ({ uid: 'other' })), '", got "other"'],
  failure: [withResponse(() => ({ result: { status: 'Failed', message: 'no' } })), 'failed: no'],
  'no-result': [withResponse(() => ({ result: {} })), "result.status was '', not 'Success'"],
  'no-objects': [withResponse(() => ({ convertedObjects: [] })), 'returned 0 objects, expected 1'],
  'empty-object': [withObjects(() => ({})), "Object 'Kind' is missing in '{}'"],
  'wrong-version': [
    withObjects((each) => ({ ...each, apiVersion: 'a/v9' })),
    'returned invalid object at index 0: invalid groupVersion (expected ',
  ],
  'wrong-kind': [
    withObjects((each) => ({ ...each, kind: 'Other' })),
    'invalid kind (expected Widget, received Other)',
  ],
  renamed: [withMetadata({ name: 'b' }), 'invalid object: must have the same name: bad != b'],
  moved: [withMetadata({ namespace: 'b' }), 'invalid object: must have the same namespace: '],
  'object-uid': [withMetadata({ uid: 'b' }), 'invalid object: must have the same UID: '],
  'label-list': [withMetadata({ labels: [] }), 'invalid metadata.labels of type []interface {}'],
  'label-number': [withMetadata({ labels: { a: 1 } }), 'labels[a] must be a string, but is int64'],
  'label-value': [withMetadata({ labels: { a: '!' } }), 'metadata.labels: Invalid value: "!"'],
  annotation: [withMetadata({ annotations: { '!': '' } }), 'metadata.annotation: Invalid value'],
};
