/**
 * A `null` in an ApplyConfiguration does not remove a field. Kubernetes hands it to the merge as
 * protobuf's NullValue, which fits no type.
 */
import type { MergeType } from '../../apply';
import { isList, isMap, type CelValue } from '../../cel';

/** Describes the first `null` in a constructor's fields, or in their lists and maps. */
export function nullProblem(type: MergeType, value: CelValue, path = ''): string | undefined {
  if (value === null) return `${path}: ${mismatch(type)}`;
  for (const [memberType, member, step] of membersOf(type, value)) {
    // Deeper nulls can be JSON copied from an object, which merges.
    if (member !== null && !isConstructed(value) && !isConstructed(member)) continue;
    const problem = nullProblem(memberType, member, path + step);
    if (problem !== undefined) return problem;
  }
  return undefined;
}

function isConstructed(value: CelValue): boolean {
  return isMap(value) && value.typeName !== undefined;
}

type Member = readonly [type: MergeType, value: CelValue, step: string];

function membersOf({ list, map }: MergeType, value: CelValue): readonly Member[] {
  if (isList(value)) return value.map((item, i) => [list?.items ?? {}, item, `[${i}]`]);
  if (!isMap(value)) return [];
  return value.keys
    .filter((key) => typeof key === 'string')
    .map((key) => [map?.field(key) ?? map?.values ?? {}, value.get(key) ?? null, `.${key}`]);
}

const SCALAR_MISMATCHES = {
  string: 'expected string, got &value.valueUnstructured{Value:0}',
  numeric: 'expected numeric (int or float), got structpb.NullValue',
  boolean: 'expected boolean, got &{NULL_VALUE}',
  any: 'expected any scalar, got &{NULL_VALUE}',
};

function mismatch({ scalar, map }: MergeType): string {
  if (map === undefined && scalar !== undefined) return SCALAR_MISMATCHES[scalar];
  return `expected ${map === undefined ? 'list' : 'map'}, got &{NULL_VALUE}`;
}
