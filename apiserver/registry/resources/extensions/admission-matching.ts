/** Which requests a webhook or policy applies to (k8s: admissionregistration/validation). */
import type { FeatureGates } from '../../../features';
import { invalidField } from '../../../machinery/field-error';
import { textAt, textsAt } from '../../../machinery/fields';
import { labelSelectorErrors } from '../../../machinery/label-validation';
import type { KubernetesObject } from '../../../machinery/object';
import type { BuiltinKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import {
  all,
  distinct,
  each,
  fields,
  maxItems,
  oneOf,
  required,
  type Check,
} from '../validation/check';
import { pathSegment, qualifiedName } from '../validation/formats';
import { listThat, loneWildcard, uniqueItems } from '../validation/lists';
import { celExpression, nonBlank, type WriteEnvironment } from './admission-expressions';

/** A subresource must not follow a wildcard that covers it. */
const coveredSubresources: Check = (value, at) => {
  const earlier = new Set<string>();
  return textsAt(value).flatMap((name, i) => {
    const slash = name.indexOf('/');
    if (slash === -1) return [];
    const covering = [`${name.slice(0, slash)}/*`, `*${name.slice(slash)}`].filter((wildcard) =>
      earlier.has(wildcard),
    );
    earlier.add(name);
    return covering.map((wildcard) =>
      invalidField(`${at}[${i}]`, name, `if '${wildcard}' is present, must not specify ${name}`),
    );
  });
};

const resources = all(
  required(each(required())),
  coveredSubresources,
  listThat(
    (names) => names.length < 2 || !names.includes('*/*'),
    "if '*/*' is present, must not specify other resources",
  ),
  // k8s checks only the last name without a subresource.
  listThat(
    (names) =>
      !names.includes('*') || names.filter((name) => /^[^/]+$/.test(textAt(name))).at(-1) === '*',
    "if '*' is present, must not specify other resources without subresources",
  ),
);

/** Operations on resources. */
export const operationRule = fields({
  operations: all(
    required(loneWildcard('operations')),
    each(oneOf('*', 'CONNECT', 'CREATE', 'DELETE', 'UPDATE')),
  ),
  apiGroups: required(loneWildcard('API groups')),
  apiVersions: all(required(loneWildcard('API versions')), each(required())),
  resources,
  scope: oneOf('*', 'Cluster', 'Namespaced'),
});

/** The fields that webhooks have themselves and policies have in `matchConstraints`. */
export const matchSelectors = fields({
  matchPolicy: oneOf('Equivalent', 'Exact'),
  namespaceSelector: labelSelectorErrors,
  objectSelector: labelSelectorErrors,
});

const namedRules = each(
  fields({ resourceNames: all(each(pathSegment), uniqueItems) }),
  operationRule,
);

/** `matchConstraints` of a policy, `matchResources` of a binding. */
export const matchResources = all(
  matchSelectors,
  fields({ resourceRules: namedRules, excludeResourceRules: namedRules }),
);

/** The defaults of a webhook's, policy's or binding's rules and selectors. */
export const matchDefaults = fill.all(
  fill.absent({ matchPolicy: 'Equivalent', namespaceSelector: {}, objectSelector: {} }),
  ...(['rules', 'resourceRules', 'excludeResourceRules'] as const).map((list) =>
    fill.each(list, fill.absent({ scope: '*' })),
  ),
);

/** Named CEL conditions. */
export function matchConditions(environment: WriteEnvironment): Check {
  const condition = fields({
    expression: nonBlank(celExpression(environment, 'bool')),
    name: required(qualifiedName),
  });
  return all(maxItems(64), each(condition), distinct('name'));
}

/** Warns of a name that is reserved for configurations loaded from files. */
function staticNameWarnings({ metadata }: KubernetesObject): readonly string[] {
  if (!textAt(metadata, 'name').endsWith('.static.k8s.io')) return [];
  return [
    'metadata.name: names ending with ".static.k8s.io" are reserved for static ' +
      'manifest-based configurations and cannot be managed via the API',
  ];
}

/** What the kinds of admissionregistration.k8s.io have in common. */
export function admissionConfiguration(gates: FeatureGates): Omit<BuiltinKind, 'kind'> {
  return {
    group: 'admissionregistration.k8s.io',
    categories: ['api-extensions'],
    requiresQualifiedFinalizers: false,
    allowUnconditionalUpdate: false,
    warnings: gates.isEnabled('StaticAdmissionNameWarning') ? staticNameWarnings : () => [],
  };
}
