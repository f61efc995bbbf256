/** Builds admission webhooks and their configurations for tests. */
import { objectAt } from '../machinery/fields';
import type { Json, JsonObject } from '../machinery/object';
import type { WebhookHandler } from './webhook-server';

/** The API of webhook configurations and policies. */
export const ADMISSION_API = '/apis/admissionregistration.k8s.io/v1';

/** A webhook that allows each request, with these fields over those of its response. */
export function responding(
  fields: JsonObject | ((request: JsonObject) => JsonObject) = {},
  reviewFields: JsonObject = {},
): WebhookHandler {
  return ({ json }) => {
    const request = objectAt(json, 'request');
    const own = typeof fields === 'function' ? fields(request) : fields;
    const response = { uid: request['uid'], allowed: true, ...own };
    return { apiVersion: json['apiVersion'], kind: json['kind'], response, ...reviewFields };
  };
}

/** The fields of a response that carry a JSON patch. */
export function patchFields(...operations: readonly Json[]): JsonObject {
  const patch = Buffer.from(JSON.stringify(operations)).toString('base64');
  return { patchType: 'JSONPatch', patch };
}

/** A webhook that sets one value. */
export function adding(path: string, value: Json): WebhookHandler {
  return responding(patchFields({ op: 'add', path, value }));
}

/** A rule for every operation on a resource, in any group and version. */
export function ruleFor(resource: string, fields: JsonObject = {}): JsonObject {
  return {
    operations: ['*'],
    apiGroups: ['*'],
    apiVersions: ['*'],
    resources: [resource],
    ...fields,
  };
}

/** An item of `webhooks`, named `NAME.example.com`, for ConfigMaps unless `fields` has rules. */
export function webhookSpec(name: string, fields: JsonObject): JsonObject {
  return {
    name: `${name}.example.com`,
    admissionReviewVersions: ['v1'],
    sideEffects: 'None',
    rules: [ruleFor('configmaps')],
    ...fields,
  };
}
