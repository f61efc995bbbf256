/** Checks a policy's expressions against the kinds that it matches (k8s: typechecking.go). */
import {
  admissionScope,
  compileExpression,
  dyn,
  errorText,
  ExpressionError,
  objectType,
  ProgramError,
  typeNamed,
  variableType,
  type CompileOptions,
  type Type,
} from '../../cel';
import { objectAt, objectsAt, textAt, textsAt } from '../../machinery/fields';
import { apiVersionOf, type JsonObject, type KubernetesObject } from '../../machinery/object';
import type { ResourceDefinition } from '../../registry';
import type { BuiltinTypes } from '../../schema';
import { typeOfKind } from './kind-types';

/** A rule that names this many kinds ends the search. */
const KINDS_MAX = 10;

/** The `expressionWarnings` of a policy's status. Only validations and their messages get any. */
export function typeWarnings(
  policy: KubernetesObject,
  served: readonly ResourceDefinition[],
  types: BuiltinTypes,
): readonly JsonObject[] {
  const spec = objectAt(policy, 'spec');
  const { apiVersion, kind } = objectAt(spec, 'paramKind');
  const source = served.find((each) => each.kind === kind && apiVersionOf(each) === apiVersion);
  const params = source && typeOfKind(source, 'params', types);
  const scopes = matchedKinds(spec, served).map((resource) => ({
    title: `${resource.group}/${resource.version}, Kind=${resource.kind}`,
    scope: scopeOf(spec, typeOfKind(resource, 'object', types), params ?? dyn, types),
  }));
  const warningOf = (text: string): string =>
    scopes
      .flatMap(({ title, scope }) => {
        const result = compileExpression(text, scope, 'unchanged', types);
        const isTypeError = result instanceof ExpressionError && !(result instanceof ProgramError);
        return isTypeError ? [`${title}: ${errorText(text, result)}\n`] : [];
      })
      .join('\n');
  return objectsAt(spec, 'validations').flatMap((validation, index) =>
    ['expression', 'messageExpression'].flatMap((field) => {
      const text = textAt(validation, field);
      const warning = text === '' ? '' : warningOf(text);
      return warning === '' ? [] : [{ fieldRef: `spec.validations[${index}].${field}`, warning }];
    }),
  );
}

function scopeOf(
  spec: JsonObject,
  object: Type,
  params: Type,
  options: CompileOptions,
): ReadonlyMap<string, Type> {
  const scope = admissionScope({ hasParams: false });
  scope.set('object', object).set('oldObject', object);
  if (spec['paramKind'] !== undefined) scope.set('params', params);
  // Kubernetes leaves `authorizer.requestResource` undeclared here.
  scope.set('authorizer', typeNamed('Authorizer'));
  const variables = new Map<string, Type>();
  scope.set('variables', objectType('kubernetes.variables', variables));
  for (const variable of objectsAt(spec, 'variables')) {
    const result = compileExpression(textAt(variable, 'expression'), scope, 'unchanged', options);
    const type = result instanceof ExpressionError ? dyn : variableType(result.type);
    variables.set(textAt(variable, 'name'), type);
  }
  return scope;
}

/** Sorted by group, version and kind. */
function matchedKinds(
  spec: JsonObject,
  served: readonly ResourceDefinition[],
): readonly ResourceDefinition[] {
  const found = new Set<ResourceDefinition>();
  for (const rule of objectsAt(spec, 'matchConstraints', 'resourceRules')) {
    const kinds = kindsOfRule(rule, served);
    for (const kind of kinds.slice(0, KINDS_MAX)) found.add(kind);
    if (kinds.length >= KINDS_MAX) break;
  }
  return sortedBy([...found], ({ group, version, kind }) => [group, version, kind]);
}

/** Wildcards and subresources name no kind. */
function kindsOfRule(
  rule: JsonObject,
  served: readonly ResourceDefinition[],
): readonly ResourceDefinition[] {
  const groups = textsAt(rule, 'apiGroups');
  const versions = textsAt(rule, 'apiVersions');
  const resources = textsAt(rule, 'resources').map((name) => name.toLowerCase());
  if ([...groups, ...versions].some((name) => name.includes('*'))) return [];
  const kinds = served.filter(
    ({ group, version, resource, singular }) =>
      // To client-go's RESTMapper, the empty group means any group.
      (groups.includes(group) || groups.includes('')) &&
      versions.includes(version) &&
      (resources.includes(resource) || resources.includes(singular)),
  );
  return sortedBy(kinds, ({ group, version, resource }) => [group, version, resource]);
}

function sortedBy<Item>(items: readonly Item[], keysOf: (item: Item) => string[]): Item[] {
  return items.toSorted((a, b) => (keysOf(a).join(' ') < keysOf(b).join(' ') ? -1 : 1));
}
