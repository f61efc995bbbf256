/** The fields that an applied configuration owns, and its validation (K55). */
import { ErrorBudget } from '../machinery/error-budget';
import { isJsonArray, isJsonObject } from '../machinery/json';
import { JsonNumber, type Json, type JsonObject } from '../machinery/object';
import { defaultsBudget, type SizeBudget } from '../machinery/size-budget';
import { elementText, MEMBER, nodeOf, type FieldSet } from './field-set';
import { itemName, namedItems, whyUnnamed } from './list-items';
import { fieldTypeOf, type ListType, type MapType, type MergeType } from './merge-type';

/**
 * The fields that a configuration owns. Naming a child does not make its struct or list owned. List
 * items, map keys and explicitly empty values are owned themselves.
 */
export function fieldsOf(type: MergeType, configuration: JsonObject): FieldSet {
  return type.map === undefined ? {} : fieldsOfMap(type.map, configuration);
}

function fieldsOfMap(map: MapType, object: JsonObject): FieldSet {
  const fields: Record<string, Json> = {};
  for (const [name, value] of Object.entries(object)) {
    if (value === undefined) continue;
    const type = fieldTypeOf(map, name);
    const node = nodeOf(partsOf(type, value), isOwnedItself(type, value, map, name));
    if (node !== undefined) fields[`f:${name}`] = node;
  }
  return fields;
}

function isOwnedItself(type: MergeType, value: Json, map: MapType, name: string): boolean {
  if (map.field(name) === undefined) return true;
  if (isJsonArray(value)) return type.list?.isAtomic !== false;
  if (!isJsonObject(value)) return true;
  return type.map?.isAtomic !== false || Object.keys(value).length === 0;
}

function partsOf(type: MergeType, value: Json): FieldSet {
  const { map, list } = type;
  if (map?.isAtomic === false && isJsonObject(value)) return fieldsOfMap(map, value);
  if (list?.isAtomic !== false || !isJsonArray(value)) return {};
  const items: Record<string, Json> = {};
  for (const { name, item } of namedItems(list, value)) {
    items[name] = nodeOf(partsOf(list.items, item), true) ?? MEMBER;
  }
  return items;
}

/**
 * Validates a configuration, and returns Kubernetes' message or undefined. It is checked as sent,
 * so that an unknown field is an error instead of being dropped silently.
 */
export function configurationProblem(
  type: MergeType,
  configuration: JsonObject,
): string | undefined {
  const problems: string[] = [];
  const budget = new ErrorBudget();
  checkValue(
    { type, value: configuration, path: '' },
    {
      problem: (each) => problems.push(budget.spendOn(each)),
      defaults: defaultsBudget(),
    },
  );
  if (problems.length <= 1) return problems[0];
  return ['errors:', ...problems.map((each) => `  ${each}`)].join('\n');
}

/** Whether {@link configurationProblem} finds none, however many there are. */
export function fitsType(type: MergeType, value: JsonObject): boolean {
  let fits = true;
  checkValue({ type, value, path: '' }, { problem: () => (fits = false) });
  return fits;
}

interface Report {
  readonly problem: (text: string) => void;
  /** For the keys that items omit. A configuration has no defaults yet, but its items' names do. */
  readonly defaults?: SizeBudget;
}

interface Checked {
  readonly type: MergeType;
  readonly value: Json;
  readonly path: string;
}

function checkValue({ type, value, path }: Checked, report: Report): void {
  const { scalar, list, map } = type;
  const add = (problem: string): void => {
    report.problem(path === '' ? problem : `${path}: ${problem}`);
  };
  if (value === null) return;
  const isScalar = !isJsonObject(value) && !isJsonArray(value);
  if (isJsonObject(value) && map !== undefined) checkFields(map, value, path, report);
  else if (isJsonArray(value) && list !== undefined) checkItems(list, value, path, report);
  else if (map !== undefined && !(isScalar && scalar !== undefined)) {
    add(`expected map, got &{${goText(value)}}`);
  } else if (scalar === undefined) add(`expected list, got &{${goText(value)}}`);
  else if (scalar === 'numeric') {
    if (!isNumber(value)) add(`expected numeric (int or float), got ${goTypeName(value)}`);
  } else if (scalar === 'string') {
    if (typeof value !== 'string') {
      add(`expected string, got &value.valueUnstructured{Value:${goText(value)}}`);
    }
  } else if (scalar === 'boolean') {
    if (typeof value !== 'boolean') add(`expected boolean, got &{${goText(value)}}`);
  } else if (!isScalar) {
    add(`expected any scalar, got &{${goText(value)}}`);
  }
}

function checkFields(map: MapType, object: JsonObject, path: string, report: Report): void {
  for (const [name, value] of Object.entries(object)) {
    const type = map.field(name) ?? map.values;
    const at = `${path}.${name}`;
    if (type === undefined) report.problem(`${at}: field not declared in schema`);
    else if (value !== undefined) checkValue({ type, value, path: at }, report);
  }
}

function checkItems(list: ListType, items: readonly Json[], path: string, report: Report): void {
  const seen = new Set<string>();
  for (const [index, item] of items.entries()) {
    for (const [key, value] of list.keyDefaults) {
      if (isJsonObject(item) && item[key] === undefined) report.defaults?.spendOn(value, key);
    }
    const name = list.isAtomic ? `i:${String(index)}` : itemName(list, item);
    if (name === undefined) {
      report.problem(`${path}: element ${String(index)}: ${whyUnnamed(list, item)}`);
      return;
    }
    if (seen.has(name)) {
      report.problem(`${path}: duplicate entries for key ${elementText(name)}`);
    }
    seen.add(name);
    checkValue({ type: list.items, value: item, path: path + elementText(name) }, report);
  }
}

function isNumber(value: Json): boolean {
  return typeof value === 'number' || value instanceof JsonNumber;
}

function goTypeName(value: Json): string {
  if (typeof value === 'string') return 'string';
  if (typeof value === 'boolean') return 'bool';
  return isJsonArray(value) ? '[]interface {}' : 'map[string]interface {}';
}

/** A value as Go prints it. */
function goText(value: Json | undefined): string {
  if (value === null || value === undefined) return '<nil>';
  if (value instanceof JsonNumber) return value.text;
  if (isJsonArray(value)) return `[${value.map(goText).join(' ')}]`;
  if (typeof value !== 'object') return String(value);
  const fields = Object.keys(value)
    .sort()
    .map((name) => `${name}:${goText(value[name])}`);
  return `map[${fields.join(' ')}]`;
}
