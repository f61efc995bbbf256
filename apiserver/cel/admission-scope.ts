/** The names that expressions in admission webhooks and policies can use, with their types. */
import { dyn, objectType, typeNamed, type Type } from './cel-type';

/** What an expression may refer to beyond the request and its objects. */
export interface AdmissionEnvironment {
  readonly hasParams: boolean;
  /** True by default. */
  readonly hasAuthorizer?: boolean;
  /** Whether `Object{}`, `JSONPatch{}` and `jsonpatch.escapeKey` exist. */
  readonly hasPatchTypes?: boolean;
  /** The fields of `variables`, if that is declared. */
  readonly variables?: ReadonlyMap<string, Type>;
}

const string = typeNamed('string');
const strings = typeNamed('list', string);
const int = typeNamed('int');
const timestamp = typeNamed('timestamp');

/** An object of Kubernetes with these string fields and others. */
function object(name: string, texts: string, others: Readonly<Record<string, Type>> = {}): Type {
  const fields = texts.match(/\w+/g)?.map((field) => [field, string] as const) ?? [];
  return objectType(`kubernetes.${name}`, new Map([...fields, ...Object.entries(others)]));
}

export const USER_INFO = object('UserInfo', 'username uid', {
  groups: strings,
  extra: typeNamed('map', string, strings),
});

const KIND = object('GroupVersionKind', 'group version kind');
const RESOURCE = object('GroupVersionResource', 'group version resource');
const REQUEST = object(
  'AdmissionRequest',
  'subResource requestSubResource name namespace operation',
  {
    kind: KIND,
    requestKind: KIND,
    resource: RESOURCE,
    requestResource: RESOURCE,
    userInfo: USER_INFO,
    dryRun: typeNamed('bool'),
    options: dyn,
  },
);

const NAMESPACE = object('Namespace', '', {
  // k8s declares `UID`, which no namespace has, and not `uid`.
  metadata: object('NamespaceMetadata', 'name generateName namespace UID resourceVersion', {
    labels: typeNamed('map', string, string),
    annotations: typeNamed('map', string, string),
    creationTimestamp: timestamp,
    deletionTimestamp: timestamp,
    deletionGracePeriodSeconds: int,
    generation: int,
    finalizers: strings,
  }),
  spec: object('NamespaceSpec', '', { finalizers: strings }),
  status: object('NamespaceStatus', 'phase', {
    conditions: typeNamed(
      'list',
      object('NamespaceCondition', 'status type message reason', { lastTransitionTime: timestamp }),
    ),
  }),
});

const AUTHORIZER: Type = {
  ...typeNamed('Authorizer'),
  fields: new Map([['requestResource', typeNamed('ResourceCheck')]]),
};

const JSON_PATCH: Type = {
  ...typeNamed('JSONPatch'),
  fields: new Map([
    ['op', typeNamed('string')],
    ['path', typeNamed('string')],
    ['from', typeNamed('string')],
    ['value', dyn],
  ]),
};

/** Returns the declarations of an environment. */
export function admissionScope(environment: AdmissionEnvironment): Map<string, Type> {
  const { hasParams, hasAuthorizer = true, hasPatchTypes = false, variables } = environment;
  const scope = new Map([
    ['object', dyn],
    ['oldObject', dyn],
    ['request', REQUEST],
    ['namespaceObject', NAMESPACE],
  ]);
  if (hasParams) scope.set('params', dyn);
  if (hasAuthorizer) scope.set('authorizer', AUTHORIZER);
  if (hasPatchTypes) scope.set('Object', typeNamed('type')).set('JSONPatch', typeNamed('type'));
  if (variables) scope.set('variables', objectType('kubernetes.variables', variables));
  return scope;
}

const DECLARABLE = /^(bool|bytes|double|duration|int|null|string|timestamp|uint|list|map)$/;

/** The type that other expressions see for a variable, given the type of its own expression. */
export function variableType({ name, of }: Type): Type {
  return DECLARABLE.test(name) ? typeNamed(name, ...of.map(variableType)) : dyn;
}

/** The type that `name{}` constructs. `Object` and the names below it accept any field. */
export function patchTypeNamed(name: string): Type | undefined {
  if (name === JSON_PATCH.name) return JSON_PATCH;
  return /^Object(\.|$)/.test(name) ? typeNamed(name) : undefined;
}
