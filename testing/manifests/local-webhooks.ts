/** Points the webhooks of a manifest at a server on this machine, in place of their Service. */
import { objectAt, textAt } from '../../apiserver/machinery/fields';
import { isJsonArray, isJsonObject } from '../../apiserver/machinery/json';
import type { Json, KubernetesObject } from '../../apiserver/machinery/object';

/** A local webhook server. */
export interface WebhookTarget {
  /** `https://host:port`. */
  readonly url: string;
  /** The CA of its certificate, as base64 of PEM. */
  readonly caBundle: string;
}

/** Rewrites admission and conversion webhooks. Malformed parts are left for validation. */
export function withLocalWebhooks(
  object: KubernetesObject,
  target: WebhookTarget,
): KubernetesObject {
  const { apiVersion = '', kind, webhooks } = object;
  if (apiVersion.startsWith('admissionregistration.k8s.io/') && isJsonArray(webhooks)) {
    return { ...object, webhooks: webhooks.map((webhook) => redirect(webhook, target)) };
  }
  const spec = objectAt(object, 'spec');
  const conversion = objectAt(spec, 'conversion');
  if (kind !== 'CustomResourceDefinition' || conversion['webhook'] === undefined) return object;
  const webhook = redirect(conversion['webhook'], target);
  return { ...object, spec: { ...spec, conversion: { ...conversion, webhook } } };
}

function redirect(webhook: Json, { url, caBundle }: WebhookTarget): Json {
  if (!isJsonObject(webhook)) return webhook;
  const config = objectAt(webhook, 'clientConfig');
  if (isJsonObject(config['service'])) {
    const path = textAt(config, 'service', 'path').replace(/^\//, '');
    return { ...webhook, clientConfig: { url: `${url}/${path}`, caBundle } };
  }
  const isLocal = `${textAt(config, 'url')}/`.startsWith(`${url}/`);
  return isLocal ? { ...webhook, clientConfig: { ...config, caBundle } } : webhook;
}
