/** Which writes a webhook, policy or binding applies to: its rules, `matchPolicy` and selectors. */
import { listAt, objectAt, objectsAt, textAt, textsAt } from '../../machinery/fields';
import { labelsSatisfy } from '../../machinery/label-selector';
import { requirementsOf } from '../../machinery/match-labels';
import type {
  GroupVersionResource,
  Json,
  JsonObject,
  KubernetesObject,
} from '../../machinery/object';
import { notFound } from '../../machinery/status';
import type { EquivalentResource } from '../plugin';
import type { AdmissionRequest } from './request';

/** The version in which a webhook wants the write; undefined if it does not want it. */
export async function matchWebhook(
  webhook: JsonObject,
  request: AdmissionRequest,
): Promise<EquivalentResource | undefined> {
  const match = matchRules(webhook, 'rules', request);
  return match && (await matchesSelectors(webhook, request)) ? match : undefined;
}

/** The version in which a policy or binding wants the write, if any. No rules match all. */
export async function matchResources(
  criteria: JsonObject,
  request: AdmissionRequest,
): Promise<EquivalentResource | undefined> {
  if (matchRules(criteria, 'excludeResourceRules', request) !== undefined) return undefined;
  const hasRules = listAt(criteria, 'resourceRules').length > 0;
  const match = hasRules ? matchRules(criteria, 'resourceRules', request) : request.attributes;
  return match && (await matchesSelectors(criteria, request)) ? match : undefined;
}

/** Whether a label selector selects an object. An absent selector selects all. */
export function selects(selector: Json | undefined, object: KubernetesObject | undefined): boolean {
  const labels = objectAt(object, 'metadata', 'labels') as Readonly<Record<string, string>>;
  const terms = requirementsOf(selector) ?? [];
  return terms.every((term) => object !== undefined && labelsSatisfy(labels, term));
}

function matchRules(
  criteria: JsonObject,
  field: string,
  request: AdmissionRequest,
): EquivalentResource | undefined {
  const { attributes } = request;
  const rules = objectsAt(criteria, field);
  if (rules.some((rule) => matchesRule(rule, attributes.resource, request))) return attributes;
  if (criteria['matchPolicy'] === 'Exact') return undefined;
  const equivalents = attributes.versions?.equivalents ?? [];
  return rules.flatMap((rule) =>
    equivalents.filter(({ resource }) => matchesRule(rule, resource, request)),
  )[0];
}

function matchesRule(
  rule: JsonObject,
  { group, version, resource }: GroupVersionResource,
  { attributes, operation }: AdmissionRequest,
): boolean {
  const lists = (field: string, value: string): boolean =>
    listAt(rule, field).some((pattern) => fits(pattern, value));
  const names = listAt(rule, 'resourceNames');
  return (
    lists('apiGroups', group) &&
    lists('apiVersions', version) &&
    lists('operations', operation) &&
    fits(textAt(rule, 'scope') || '*', attributes.namespace === '' ? 'Cluster' : 'Namespaced') &&
    (names.length === 0 || names.includes(attributes.name)) &&
    textsAt(rule, 'resources').some((pattern) => {
      const [main = '', subresource = ''] = pattern.split('/');
      return fits(main, resource) && fits(subresource, attributes.subresource);
    })
  );
}

function fits(pattern: Json, value: string): boolean {
  return pattern === '*' || pattern === value;
}

async function matchesSelectors(
  { objectSelector, namespaceSelector }: JsonObject,
  request: AdmissionRequest,
): Promise<boolean> {
  const { object, attributes } = request;
  const { oldObject, namespace, subresource } = attributes;
  // The options of a connection cannot have labels, so only an empty selector matches them.
  const labelled = attributes.operation === 'connect' ? undefined : object;
  if (!selects(objectSelector, labelled) && !selects(objectSelector, oldObject)) return false;
  if (request.isForNamespace) {
    return selects(namespaceSelector, subresource === '' ? (object ?? oldObject) : oldObject);
  }
  if (namespace === '' || (requirementsOf(namespaceSelector) ?? []).length === 0) return true;
  const namespaceObject = await request.namespaceObject();
  if (!namespaceObject) throw notFound({ group: '', resource: 'namespaces' }, namespace);
  return selects(namespaceSelector, namespaceObject);
}
