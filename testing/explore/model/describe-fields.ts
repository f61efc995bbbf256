/** Puts the differences between two objects into words: one line for a field or list item. */
import { textAt, valueAt } from '../../../apiserver/machinery/fields';
import { isJsonObject, stringifyJson } from '../../../apiserver/machinery/json';
import type { Json } from '../../../apiserver/machinery/object';
import { formatPath, type FieldDifference, type FieldPath, type Pair } from './fields';

const VALUE_LENGTH_MAX = 60;

/** By path, without the kind: the rest of a sentence about the object, such as `has a: 1 …`. */
export function describeFields({ fields, ...objects }: Pair): ReadonlyMap<string, string> {
  const at = (path: FieldPath): FieldDifference => ({
    path,
    expected: valueAt(objects.expected, ...path.slice(1)),
    actual: valueAt(objects.actual, ...path.slice(1)),
  });
  const lines = new Map<string, string>();
  for (const field of fields) {
    const items = field.path.flatMap((key, index) =>
      key.startsWith('[') ? [at(field.path.slice(0, index + 1))] : [],
    );
    const item = items.find((each) => isCondition(each) || isOneSided(each));
    const name = formatPath((item ?? field).path.slice(1));
    if (lines.has(name)) continue;
    const condition = item && isCondition(item) ? describeCondition(item) : undefined;
    lines.set(name, condition ?? describeValue(item && isOneSided(item) ? item : field));
  }
  return lines;
}

function isOneSided({ expected, actual }: FieldDifference): boolean {
  return expected === undefined || actual === undefined;
}

function isCondition({ path, expected, actual }: FieldDifference): boolean {
  return path.at(-2) === 'conditions' && path.at(-1) === `[${textAt(expected ?? actual, 'type')}]`;
}

/** Undefined if status and reason are as expected. */
function describeCondition({ path, expected, actual }: FieldDifference): string | undefined {
  const [wanted, found] = [expected, actual].map((condition) => {
    if (condition === undefined) return 'nothing';
    const reason = textAt(condition, 'reason');
    return `${textAt(condition, 'status')}${reason === '' ? '' : ` (${reason})`}`;
  });
  if (wanted === found) return undefined;
  return `has ${formatPath(path.slice(1))}: ${found} instead of ${wanted}`;
}

function describeValue({ path, expected, actual }: FieldDifference): string {
  const [wanted, found] = [expected, actual].map((value) => showValue(path, value));
  return `has ${formatPath(path.slice(1))}: ${found} instead of ${wanted}`;
}

/** Reports end up in CI logs, so they omit what a Secret holds. */
function showValue([kind, field]: FieldPath, value: Json | undefined): string {
  if (value === undefined) return 'nothing';
  if (kind === 'Secret' && field !== 'metadata') return '***';
  const text = stringifyJson(withLists(value));
  return text.length > VALUE_LENGTH_MAX ? `${text.slice(0, VALUE_LENGTH_MAX)}...` : text;
}

/** Turns normalized lists, which are maps with keys in brackets, back into arrays. */
function withLists(value: Json): Json {
  if (!isJsonObject(value)) return value;
  const entries = Object.entries(value).map(
    ([key, each = null]) => [key, withLists(each)] as const,
  );
  const isList = entries.length > 0 && entries.every(([key]) => key.startsWith('['));
  return isList ? entries.map(([, each]) => each) : Object.fromEntries(entries);
}
