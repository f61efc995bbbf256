/** Validates a version's printer columns, subresources and selectable fields. */
import {
  duplicateField,
  invalidField,
  requiredField,
  tooManyField,
  type FieldError,
} from '../../../machinery/field-error';
import { objectAt, objectsAt, textAt } from '../../../machinery/fields';
import { isJsonObject } from '../../../machinery/json';
import type { Json, JsonObject } from '../../../machinery/object';

type Errors = readonly FieldError[];

const columnTypes = ['boolean', 'date', 'integer', 'number', 'string'];
const columnFormats = [
  'byte',
  'date',
  'date-time',
  'double',
  'float',
  'int32',
  'int64',
  'password',
];

/** Validates the names, types, formats and paths of `additionalPrinterColumns`. */
export function columnErrors(columns: Json | undefined, at: string): Errors {
  return objectsAt(columns).flatMap((column, i) => errorsOfColumn(column, `${at}[${String(i)}]`));
}

function errorsOfColumn(column: JsonObject, at: string): Errors {
  const errors: FieldError[] = [];
  const type = textAt(column, 'type');
  const format = textAt(column, 'format');
  if (textAt(column, 'name') === '') errors.push(requiredField(`${at}.name`, ''));
  const oneOfTypes = `must be one of ${columnTypes.join(',')}`;
  if (type === '') errors.push(requiredField(`${at}.type`, oneOfTypes));
  else if (!columnTypes.includes(type)) errors.push(invalidField(`${at}.type`, type, oneOfTypes));
  if (format !== '' && !columnFormats.includes(format)) {
    const text = `must be one of ${columnFormats.join(',')}`;
    errors.push(invalidField(`${at}.format`, format, text));
  }
  return [...errors, ...pathErrors(textAt(column, 'jsonPath'), `${at}.JSONPath`)];
}

function pathErrors(path: string, at: string): Errors {
  if (path === '') return [requiredField(at, '')];
  if (path.startsWith('.')) return [];
  return [invalidField(at, path, 'must be a simple json path starting with .')];
}

/** Validates the paths of `subresources.scale`. */
export function subresourceErrors(subresources: Json | undefined, at: string): Errors {
  const scale = objectAt(subresources)['scale'];
  if (!isJsonObject(scale)) return [];
  const errorsOf = (field: string, parents: readonly string[]): Errors => {
    const path = textAt(scale, field);
    const errors = pathErrors(path, `${at}.scale.${field}`);
    if (errors.length > 0 || parents.some((parent) => path.startsWith(`${parent}.`))) return errors;
    const where = parents.length === 1 ? parents.join('') : `either ${parents.join(' or ')}`;
    return [invalidField(`${at}.scale.${field}`, path, `should be a json path under ${where}`)];
  };
  return [
    ...errorsOf('specReplicasPath', ['.spec']),
    ...errorsOf('statusReplicasPath', ['.status']),
    ...(textAt(scale, 'labelSelectorPath') === ''
      ? []
      : errorsOf('labelSelectorPath', ['.spec', '.status'])),
  ];
}

const selectableFieldsMax = 8;

/** Validates `selectableFields`: each must name a scalar in the schema. */
export function selectableFieldErrors(
  fields: Json | undefined,
  schema: JsonObject,
  at: string,
): Errors {
  const seen = new Set<string>();
  const errors = objectsAt(fields).flatMap((field, i): Errors => {
    const path = textAt(field, 'jsonPath');
    const place = `${at}[${String(i)}].jsonPath`;
    if (path === '') return [requiredField(place, '')];
    const found = schemaAt(schema, path);
    if (typeof found === 'string') {
      return [invalidField(place, path, `is an invalid path: ${found}`)];
    }
    const own: FieldError[] = [];
    if (path.startsWith('.metadata.') || path === '.metadata') {
      own.push(invalidField(place, path, 'must not point to fields in metadata'));
    }
    if (!['string', 'boolean', 'integer'].includes(textAt(found, 'type'))) {
      const text =
        'must point to a field of type string, boolean or integer. Enum string fields and ' +
        'strings with formats are allowed.';
      own.push(invalidField(place, path, text));
    }
    if (seen.has(path)) own.push(duplicateField(place, path));
    seen.add(path);
    return own;
  });
  if (seen.size <= selectableFieldsMax) return errors;
  return [...errors, tooManyField(at, seen.size, selectableFieldsMax)];
}

/** The schema at a path, or an error message. */
function schemaAt(schema: JsonObject, path: string): JsonObject | string {
  if (path.includes('[')) return 'array notation is not allowed';
  if (!path.startsWith('.')) return `expected [ or . but got: ${path.split('.')[0] ?? ''}`;
  let found = schema;
  for (const name of path.slice(1).split('.')) {
    const property = objectAt(found, 'properties')[name] ?? found['additionalProperties'];
    if (!isJsonObject(property)) return 'does not refer to a valid field';
    found = property;
  }
  return found;
}
