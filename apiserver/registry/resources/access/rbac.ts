/** Roles and their bindings (k8s: rbac/validation). */
import type { FeatureGates } from '../../../features';
import { invalidField, requiredField } from '../../../machinery/field-error';
import { listAt, textAt } from '../../../machinery/fields';
import { sameJson } from '../../../machinery/json';
import { labelSelectorErrors } from '../../../machinery/label-validation';
import type { KubernetesObject } from '../../../machinery/object';
import type { BuiltinKind, GatedKind } from '../builtin-kind';
import * as fill from '../defaults/fill';
import { column, printer, wide } from '../printers/columns';
import { always } from '../validation/change';
import {
  alwaysOneOf,
  each,
  fields,
  object,
  present,
  required,
  type Check,
  type FieldErrors,
} from '../validation/check';
import { dnsSubdomain, pathSegment } from '../validation/formats';

const rbacGroup = 'rbac.authorization.k8s.io';

/** `isNamespaced`: a Role grants nothing outside its namespace. */
function policyRule(isNamespaced: boolean): Check {
  return object((rule, at) => {
    const count = (name: string): number => listAt(rule, name).length;
    const errors = [
      ...required(undefined, 'verbs must contain at least one value')(rule['verbs'], `${at}.verbs`),
    ];
    if (count('nonResourceURLs') > 0) {
      const refuse = (detail: string): FieldErrors[number] =>
        invalidField(`${at}.nonResourceURLs`, rule['nonResourceURLs'], detail);
      if (isNamespaced) {
        errors.push(refuse('namespaced rules cannot apply to non-resource URLs'));
      }
      if (count('apiGroups') + count('resources') + count('resourceNames') > 0) {
        errors.push(refuse('rules cannot apply to both regular resources and non-resource URLs'));
      }
      return errors;
    }
    if (count('apiGroups') === 0) {
      const detail = 'resource rules must supply at least one api group';
      errors.push(requiredField(`${at}.apiGroups`, detail));
    }
    if (count('resources') === 0) {
      const detail = 'resource rules must supply at least one resource';
      errors.push(requiredField(`${at}.resources`, detail));
    }
    return errors;
  });
}

/** `isNamespaced`: a service account of a RoleBinding is in the binding's own namespace. */
function subject(isNamespaced: boolean): Check {
  return object((found, at) => {
    const kind = textAt(found, 'kind');
    const name = required()(found['name'], `${at}.name`);
    if (kind === 'User' || kind === 'Group') {
      return [...name, ...alwaysOneOf(rbacGroup)(found['apiGroup'], `${at}.apiGroup`)];
    }
    if (kind !== 'ServiceAccount') {
      return [...name, ...alwaysOneOf('ServiceAccount', 'User', 'Group')(kind, `${at}.kind`)];
    }
    return [
      ...name,
      ...present(dnsSubdomain)(found['name'], `${at}.name`),
      ...alwaysOneOf('')(found['apiGroup'], `${at}.apiGroup`),
      ...(isNamespaced ? [] : required()(found['namespace'], `${at}.namespace`)),
    ];
  });
}

const groupDefault = fill.emptyText({ apiGroup: rbacGroup });

const bindingDefaults = fill.all(
  fill.ensured('roleRef', groupDefault),
  fill.each(
    'subjects',
    fill.when(({ kind }) => kind === 'User' || kind === 'Group', groupDefault),
  ),
);

const bindingPrinter = printer(
  [column('Role')],
  (object) => [`${textAt(object, 'roleRef', 'kind')}/${textAt(object, 'roleRef', 'name')}`],
  [wide('Users'), wide('Groups'), wide('ServiceAccounts')],
  (object) => [
    subjectNames(object, 'User'),
    subjectNames(object, 'Group'),
    serviceAccountNames(object),
  ],
);

function subjectNames(object: KubernetesObject, kind: string): string {
  const found = listAt(object, 'subjects').filter((each) => textAt(each, 'kind') === kind);
  return found.map((each) => textAt(each, 'name')).join(', ');
}

function serviceAccountNames(object: KubernetesObject): string {
  const found = listAt(object, 'subjects').filter(
    (each) => textAt(each, 'kind') === 'ServiceAccount',
  );
  return found.map((each) => `${textAt(each, 'namespace')}/${textAt(each, 'name')}`).join(', ');
}

const common: Omit<BuiltinKind, 'kind'> = {
  group: rbacGroup,
  nameRule: 'pathSegment',
  allowCreateOnUpdate: true,
};

function binding(
  gates: FeatureGates,
  isNamespaced: boolean,
  ...kinds: readonly string[]
): Omit<BuiltinKind, 'kind'> {
  const roleRef = fields({
    apiGroup: alwaysOneOf(rbacGroup),
    kind: alwaysOneOf(...kinds),
    name: required(pathSegment),
  });
  const check = object((found) => [
    ...roleRef(found['roleRef'] ?? {}, 'roleRef'),
    ...each(subject(isNamespaced))(found['subjects'], 'subjects'),
  ]);
  return {
    ...common,
    defaults: bindingDefaults,
    validate: always(check),
    validateUpdate: (changed, old) => roleChange(gates, changed, old),
    printer: bindingPrinter,
  };
}

/** `roleRef` is immutable, since changing it would silently turn one grant into another. */
function roleChange(
  gates: FeatureGates,
  { roleRef }: KubernetesObject,
  old: KubernetesObject,
): FieldErrors {
  if (sameJson(roleRef, old['roleRef'])) return [];
  // k8s prints the Go field names.
  const shown = {
    APIGroup: textAt(roleRef, 'apiGroup'),
    Kind: textAt(roleRef, 'kind'),
    Name: textAt(roleRef, 'name'),
  };
  const detail = gates.isEnabled('RoleRefImmutable')
    ? 'field is immutable'
    : 'cannot change roleRef';
  return [invalidField('roleRef', shown, detail)];
}

const roleSelector: Check = (selector, at) => {
  const errors = labelSelectorErrors(selector, at);
  return errors.length === 0 ? [] : [...errors, invalidField(at, null, 'invalid label selector.')];
};

const aggregationRule = fields({
  clusterRoleSelectors: required(
    each(roleSelector),
    'at least one clusterRoleSelector required if aggregationRule is non-nil',
  ),
});

/** Describes Roles. */
export const roleKind: BuiltinKind = {
  ...common,
  kind: 'Role',
  validate: always(fields({ rules: each(policyRule(true)) })),
};

/** Describes ClusterRoles. */
export const clusterRoleKind: BuiltinKind = {
  ...common,
  kind: 'ClusterRole',
  validate: always(fields({ rules: each(policyRule(false)), aggregationRule })),
};

/** A RoleBinding refers to a Role or a ClusterRole. */
export const roleBindingKind: GatedKind = (gates) => ({
  kind: 'RoleBinding',
  ...binding(gates, true, 'Role', 'ClusterRole'),
});

/** A ClusterRoleBinding refers to a ClusterRole. */
export const clusterRoleBindingKind: GatedKind = (gates) => ({
  kind: 'ClusterRoleBinding',
  ...binding(gates, false, 'ClusterRole'),
});
