/** Roles, their bindings, and requests for certificates (k8s: rbac, certificates). */
import { invalidField, requiredField } from '../../../machinery/field-error';
import { sameJson } from '../../../machinery/json';
import type { KubernetesObject } from '../../../machinery/object';
import { listAt, textAt } from '../fields';
import type { Validation } from '../validation/change';
import {
  all,
  alwaysOneOf,
  each,
  fields,
  number,
  object,
  oneOf,
  required,
  text,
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
      ...dnsSubdomain(found['name'], `${at}.name`),
      ...alwaysOneOf('')(found['apiGroup'], `${at}.apiGroup`),
      ...(isNamespaced ? [] : required()(found['namespace'], `${at}.namespace`)),
    ];
  });
}

function binding(isNamespaced: boolean, ...kinds: readonly string[]): Validation {
  const roleRef = fields({
    apiGroup: alwaysOneOf(rbacGroup),
    kind: alwaysOneOf(...kinds),
    name: required(pathSegment),
  });
  const check = object((found) => [
    ...roleRef(found['roleRef'] ?? {}, 'roleRef'),
    ...each(subject(isNamespaced))(found['subjects'], 'subjects'),
  ]);
  return { check, change: roleChange };
}

/** A binding that changed its role would turn one grant into another unseen. */
function roleChange({ roleRef }: KubernetesObject, old: KubernetesObject): FieldErrors {
  if (sameJson(roleRef, old['roleRef'])) return [];
  // k8s prints the names of Go's fields.
  const shown = {
    APIGroup: textAt(roleRef, 'apiGroup'),
    Kind: textAt(roleRef, 'kind'),
    Name: textAt(roleRef, 'name'),
  };
  return [invalidField('roleRef', shown, 'cannot change roleRef')];
}

const usages: readonly string[] = [
  ...['any', 'cert sign', 'client auth', 'code signing', 'content commitment', 'crl sign'],
  ...['data encipherment', 'decipher only', 'digital signature', 'email protection'],
  ...['encipher only', 'ipsec end system', 'ipsec tunnel', 'ipsec user', 'key agreement'],
  ...['key encipherment', 'microsoft sgc', 'netscape sgc', 'ocsp signing', 's/mime'],
  ...['server auth', 'signing', 'timestamping'],
];

const signerName = text((name) =>
  /^[^/][^/.]*\.[^/]+\/.+$/.test(name)
    ? []
    : ['must be a fully qualified domain and path of the form "example.com/signer-name"'],
);

const signingRequest = fields({
  spec: all(
    fields({
      request: (value, at) => {
        const pem = Buffer.from(textAt(value), 'base64').toString('latin1');
        const isRequest = pem.includes('-----BEGIN CERTIFICATE REQUEST-----');
        const detail = 'PEM block type must be CERTIFICATE REQUEST';
        return isRequest ? [] : [invalidField(at, value ?? null, detail)];
      },
      usages: required(each(oneOf(...usages)), 'usages must be provided'),
      signerName: required(signerName),
      expirationSeconds: number(
        (seconds) => seconds >= 600,
        'may not specify a duration less than 600 seconds (10 minutes)',
      ),
    }),
  ),
});

/** By resource. */
export const accessValidations: Readonly<Record<string, Validation>> = {
  certificatesigningrequests: { check: signingRequest },
  clusterrolebindings: binding(false, 'ClusterRole'),
  clusterroles: { check: fields({ rules: each(policyRule(false)) }) },
  rolebindings: binding(true, 'Role', 'ClusterRole'),
  roles: { check: fields({ rules: each(policyRule(true)) }) },
};
