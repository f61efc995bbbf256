/** One mutation of a policy: an ApplyConfiguration or a JSONPatch. */
import { configurationProblem, mergeConfiguration, type MergeType } from '../../apply';
import { isList, isMap, kindOf, type CelValue } from '../../cel';
import { textAt } from '../../machinery/fields';
import { isJsonArray, isJsonObject } from '../../machinery/json';
import type { Json, JsonObject } from '../../machinery/object';
import { Expressions } from '../dynamic/expressions';
import { patchObject } from '../dynamic/json-patch';
import type { AdmissionRequest, RequestView } from '../dynamic/request';
import type { PolicyInvocation } from './bindings';
import { nullProblem } from './null-values';
import { JsonConverter, MutationError } from './patch-values';

/** Mutates the request's object. Returns the errors that the failure policy covers. */
export async function applyMutation(
  mutation: JsonObject,
  request: AdmissionRequest,
  { match, inputs }: PolicyInvocation,
): Promise<Error | undefined> {
  const isJsonPatch = mutation['patchType'] === 'JSONPatch';
  const expression = textAt(
    mutation,
    isJsonPatch ? 'jsonPatch' : 'applyConfiguration',
    'expression',
  );
  const view = await request.view(match);
  const value = await new Expressions(request, view, inputs).evaluate(expression);
  if (value instanceof Error) return value;
  try {
    request.mutate(
      view,
      isJsonPatch ? patched(view, value) : merged(request, view, value),
      'strict',
    );
    return undefined;
  } catch (error) {
    if (error instanceof MutationError) return error;
    throw error;
  }
}

function patched({ object = {} }: RequestView, value: CelValue): Json {
  if (!isList(value) || !value.every((item) => isMap(item) && item.typeName === 'JSONPatch')) {
    throw new MutationError(
      'type mismatch: JSONPatchType.expression should evaluate to array of JSONPatch',
    );
  }
  const converter = new JsonConverter('JSONPatch');
  const operations = value.map((item) => converter.convert(item));
  const result = patchObject(object, operations);
  if (result.kind === 'patched') return result.value;
  // A `test` operation makes a patch conditional.
  if (result.kind === 'testFailed') return object;
  throw new MutationError(`JSON Patch: ${result.message}`);
}

function merged(
  request: AdmissionRequest,
  { object = {}, kind }: RequestView,
  value: CelValue,
): Json {
  if (!isMap(value) || value.typeName !== 'Object') {
    throw new MutationError(
      `unsupported return type from ApplyConfiguration expression: ${kindOf(value)}`,
    );
  }
  const failure = (problem: string): Error => new MutationError(`error applying patch: ${problem}`);
  const type = request.attributes.versions?.mergeType(kind);
  if (type === undefined) throw failure(`the schema of ${kind.kind} is unknown`);
  const configuration = new JsonConverter('ApplyConfiguration').convertMap(value);
  const problem = configurationProblem(type, configuration) ?? nullProblem(type, value);
  if (problem !== undefined)
    throw failure(`failed to convert patch object to typed object: ${problem}`);
  const atomics = atomicPaths(type, configuration, '').join(', ');
  if (atomics !== '') {
    throw failure(
      `invalid ApplyConfiguration: may not mutate atomic arrays, maps or structs: ${atomics}`,
    );
  }
  return mergeConfiguration(type, object, configuration);
}

/** The paths of atomic maps and lists, which a merge would replace whole, losing user data. */
function atomicPaths({ map, list }: MergeType, value: Json | undefined, path: string): string[] {
  if (map !== undefined && isJsonObject(value)) {
    const inner = Object.entries(value).flatMap(([name, field]) =>
      atomicPaths(map.field(name) ?? {}, field, `${path}.${name}`),
    );
    return map.isAtomic ? [path, ...inner] : inner;
  }
  if (list === undefined || !isJsonArray(value)) return [];
  const inner = value.flatMap((item, i) => atomicPaths(list.items, item, `${path}[${i}]`));
  return list.isAtomic ? [path, ...inner] : inner;
}
