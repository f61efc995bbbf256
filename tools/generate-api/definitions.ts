/** OpenAPI definitions of the types in the table, with descriptions from client-node (K92). */
import type { ClientNode, Model } from './client-node';
import { CUSTOM_SCHEMAS } from './custom-schemas';
import { definitionsPrefix, expectShape, type Definitions, type SchemaJson } from './schema-json';
import { splitName } from './type-table';
import type { MergeAttributes, TableField, TableType, TypeTable } from './type-table';

const PRIMITIVE_SCHEMAS: Readonly<Record<string, SchemaJson>> = {
  string: { type: 'string' },
  bool: { type: 'boolean' },
  int32: { type: 'integer', format: 'int32' },
  int64: { type: 'integer', format: 'int64' },
  float64: { type: 'number', format: 'double' },
  '[]byte': { type: 'string', format: 'byte' },
};

const ZERO_VALUES: Readonly<Record<string, unknown>> = {
  string: '',
  bool: false,
  int32: 0,
  int64: 0,
  float64: 0,
};

/** `io.k8s.api.core.v1.Pod` of `core.v1.Pod`. */
export function definitionName({ packages, types }: TypeTable, qualified: string): string {
  const [packageName, name] = splitName(qualified);
  const path = packages.get(packageName)?.path;
  expectShape(path !== undefined && types.has(qualified), `${qualified} in the table of types`);
  return `${path.replace('k8s.io', 'io.k8s').replaceAll('/', '.')}.${name}`;
}

/** A definition for each struct. Other named types are inlined where they are used. */
export function buildDefinitions(table: TypeTable, clientNode: ClientNode): Definitions {
  const definitions: Definitions = new Map();
  for (const [name, { underlying }] of table.types) {
    if (underlying !== 'struct' && underlying !== 'custom') continue;
    const schema = CUSTOM_SCHEMAS[name] ?? structSchema(table, clientNode, name);
    definitions.set(definitionName(table, name), schema);
  }
  return definitions;
}

function structSchema(table: TypeTable, clientNode: ClientNode, name: string): SchemaJson {
  const model = modelOf(clientNode, name);
  const fields = jsonFields(table, name).toSorted((a, b) => (a.name < b.name ? -1 : 1));
  const properties: Record<string, SchemaJson> = {};
  for (const field of fields) {
    // client-node drops the description of a field that is a struct, so its type's stands in.
    const type = field.type.replace('*', '');
    const description =
      model?.fieldDescriptions.get(field.name) ??
      (CUSTOM_SCHEMAS[type] ?? modelOf(clientNode, type))?.description;
    properties[field.name] = {
      ...(description !== undefined && { description }),
      ...fieldSchema(table, field),
    };
  }
  const required = jsonFields(table, name).filter((field) => field.required === true);
  return {
    ...(model?.description !== undefined && { description: model.description }),
    type: 'object',
    ...(required.length > 0 && { required: required.map((field) => field.name) }),
    ...(fields.length > 0 && { properties }),
    ...mergeExtensions(typeOf(table, name)),
    ...(typeOf(table, name).union && { 'x-kubernetes-unions': [unionOf(fields)] }),
  };
}

function unionOf(fields: readonly TableField[]): object {
  const members = fields.filter((field) => field.discriminator !== true);
  return {
    discriminator: fields.find((field) => field.discriminator)?.name,
    'fields-to-discriminateBy': Object.fromEntries(
      members.map(({ name }) => [name, capitalize(name)]),
    ),
  };
}

function capitalize(word: string): string {
  return word.charAt(0).toUpperCase() + word.slice(1);
}

/** client-node calls `core.v1.Pod` `V1Pod`, and adds the group where two have the name. */
function modelOf(clientNode: ClientNode, qualified: string): Model | undefined {
  const parts = qualified.split('.').map(capitalize);
  return clientNode.model(parts.join('')) ?? clientNode.model(parts.slice(1).join(''));
}

function typeOf(table: TypeTable, name: string): TableType {
  const type = table.types.get(name);
  expectShape(type !== undefined, `${name} in the table of types`);
  return type;
}

function jsonFields(table: TypeTable, name: string): readonly TableField[] {
  const { fields } = typeOf(table, name);
  return fields.flatMap((field) => (field.name === '' ? jsonFields(table, field.type) : [field]));
}

function fieldSchema(table: TypeTable, field: TableField): SchemaJson {
  return {
    ...typeSchema(table, field.type.replace('*', '')),
    ...implicitDefault(table, field),
    ...(field.default !== undefined && { default: field.default }),
    ...mergeExtensions(field),
  };
}

/** A value that JSON never omits defaults to its zero value. */
function implicitDefault(
  table: TypeTable,
  { type, omitempty }: Pick<TableField, 'type' | 'omitempty'>,
): SchemaJson {
  const underlying = table.types.get(type)?.underlying ?? type;
  if (underlying === 'struct') return { default: {} };
  const zero = ZERO_VALUES[underlying];
  return zero === undefined || omitempty === true ? {} : { default: zero };
}

function typeSchema(table: TypeTable, expression: string): SchemaJson {
  const primitive = PRIMITIVE_SCHEMAS[expression];
  if (primitive !== undefined) return primitive;
  const [, container, item = ''] = /^(\[\]|map\[string\])(.*)/.exec(expression) ?? [];
  if (container !== undefined) {
    const items = { ...typeSchema(table, item), ...implicitDefault(table, { type: item }) };
    if (container === '[]') return { type: 'array', items };
    return { type: 'object', additionalProperties: items };
  }
  const type = typeOf(table, expression);
  if (type.underlying === 'struct' || type.underlying === 'custom') {
    return { $ref: definitionsPrefix + definitionName(table, expression) };
  }
  return {
    ...typeSchema(table, type.underlying),
    ...(type.enum !== undefined && { enum: [...type.enum] }),
  };
}

function mergeExtensions(attributes: MergeAttributes): SchemaJson {
  const extensions = {
    'x-kubernetes-list-map-keys': attributes.listMapKeys,
    'x-kubernetes-list-type': attributes.listType,
    'x-kubernetes-map-type': attributes.mapType,
    'x-kubernetes-patch-merge-key': attributes.patchMergeKey,
    'x-kubernetes-patch-strategy': attributes.patchStrategy,
  };
  return Object.fromEntries(Object.entries(extensions).filter(([, value]) => value !== undefined));
}
