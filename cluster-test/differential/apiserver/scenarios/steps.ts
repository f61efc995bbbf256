/** Steps and objects that scenarios share. */
import { objectsAt } from '../../../../apiserver/machinery/fields';
import { canonicalJson } from '../../../../apiserver/machinery/json';
import type { Json, JsonObject } from '../../../../apiserver/machinery/object';
import {
  ADMISSION_API,
  ruleFor,
  webhookSpec,
} from '../../../../apiserver/test-support/admission-webhooks';
import type { Case, Step } from '../cases/case';

export const NAMESPACE = '/api/v1/namespaces/$NS';
export const CONFIG_MAPS = `${NAMESPACE}/configmaps`;
export const PODS = `${NAMESPACE}/pods`;
export const POD_SPEC = { containers: [{ name: 'main', image: 'main:1' }] };

/** Keeps a configuration away from other suites, and from kube-apiserver's own writes. */
export const OWN_NAMESPACE = { matchLabels: { 'kubernetes.io/metadata.name': '$NS' } };

/** For `expect`: no webhook was called. */
export const NO_CALLS = / \[\]$/;

export function post(path: string, body: Json, ...expect: RegExp[]): Step {
  return { method: 'POST', path, body, expect };
}

export function patch(path: string, body: Json, ...expect: RegExp[]): Step {
  return { method: 'PATCH', path, body, expect };
}

/** Names cases `PREFIX: KEY`. */
export function casesOf(prefix: string, steps: Readonly<Record<string, readonly Step[]>>): Case[] {
  return Object.entries(steps).map(([name, each]) => ({ name: `${prefix}: ${name}`, steps: each }));
}

/** An object that {@link only} selects. */
export function labelled(name: string, fields: JsonObject = {}): JsonObject {
  return { metadata: { name, labels: { case: name } }, ...fields };
}

/** The selector of a webhook or policy that serves one case. */
export function only(name: string): JsonObject {
  return { objectSelector: { matchLabels: { case: name } } };
}

/** An admission webhook that calls the suite's handler `/NAME`. */
export function webhook(name: string, fields: JsonObject = {}): JsonObject {
  const clientConfig = { url: `$WEBHOOK/${name}`, caBundle: '$CA_BUNDLE' };
  return webhookSpec(name, { clientConfig, namespaceSelector: OWN_NAMESPACE, ...fields });
}

/** Waits until admission rejects a LimitRange: kube-apiserver applies configurations late. */
export function untilRejected(name: string): Step {
  return {
    ...post(`${NAMESPACE}/limitranges?dryRun=All`, labelled(name)),
    until: `^[45].*${name}`,
  };
}

/** Stores a configuration, and waits until it is in force. */
export function install(type: 'mutating' | 'validating', webhooks: readonly JsonObject[]): Step[] {
  const name = `${type}-probe`;
  const clientConfig = { service: { namespace: '$NS', name: 'absent' } };
  const probe = webhook(name, { clientConfig, rules: [ruleFor('limitranges')], ...only(name) });
  const configuration = { metadata: { name: '$NS' }, webhooks: [...webhooks, probe] };
  return [
    post(`${ADMISSION_API}/${type}webhookconfigurations`, configuration),
    untilRejected(name),
  ];
}

/** Makes port 443 of a Service lead to the suite's server, whose certificate is for `webhook`. */
export function webhookService(name = 'webhook'): Step[] {
  return [
    post(`${NAMESPACE}/services`, { metadata: { name }, spec: { ports: [{ port: 443 }] } }),
    post('/apis/discovery.k8s.io/v1/namespaces/$NS/endpointslices', {
      metadata: { name, labels: { 'kubernetes.io/service-name': name } },
      // An IPv4 slice may not hold a loopback address.
      addressType: 'FQDN',
      endpoints: [{ addresses: ['127.0.0.1'] }],
      ports: [{ port: '$WEBHOOK_PORT' }],
    }),
  ];
}

/** The path of the custom resource of {@link THING_CRD}. */
export function things(version: string): string {
  return `/apis/$NS.example.com/${version}/namespaces/$NS/things`;
}

export function thing(version: string, name: string, spec: JsonObject = {}): JsonObject {
  return labelled(name, { apiVersion: `$NS.example.com/${version}`, kind: 'Thing', spec });
}

const objectOf = (properties: JsonObject): JsonObject => ({ type: 'object', properties });
const part = objectOf({ size: { type: 'integer' }, colour: { type: 'string', default: 'red' } });

/** Installs a CRD with the versions v1 and v2, and a default in `spec.part`. */
export const THING_CRD: readonly Step[] = [
  post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
    metadata: { name: 'things.$NS.example.com' },
    spec: {
      group: '$NS.example.com',
      scope: 'Namespaced',
      names: { plural: 'things', kind: 'Thing' },
      versions: ['v1', 'v2'].map((name) => ({
        name,
        served: true,
        storage: name === 'v1',
        schema: { openAPIV3Schema: objectOf({ spec: objectOf({ part }) }) },
      })),
    },
  }),
  { method: 'GET', path: things('v2'), until: '^200' },
];

/** A webhook's calls without their repetitions. */
export function distinct(calls: Json): Json {
  return [...new Map(objectsAt(calls).map((call) => [canonicalJson(call), call])).values()];
}
