/** The names that expressions in admission webhooks and policies can use, with their types. */
import { dyn, typeNamed, type Type } from './cel-type';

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
  const names = ['object', 'oldObject', 'request', 'namespaceObject'];
  const scope = new Map(names.map((name) => [name, dyn]));
  if (hasParams) scope.set('params', dyn);
  if (hasAuthorizer) scope.set('authorizer', AUTHORIZER);
  if (hasPatchTypes) scope.set('Object', typeNamed('type')).set('JSONPatch', typeNamed('type'));
  if (variables) scope.set('variables', { ...typeNamed('object'), fields: variables });
  return scope;
}

/** The type that `name{}` constructs. `Object` and the names below it accept any field. */
export function patchTypeNamed(name: string): Type | undefined {
  if (name === JSON_PATCH.name) return JSON_PATCH;
  return /^Object(\.|$)/.test(name) ? typeNamed(name) : undefined;
}
