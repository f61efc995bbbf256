/** A definition in the forms that the generated files need. */
import { definitionsPrefix, withoutKeys, type SchemaJson } from './schema-json';

const componentsPrefix = '#/components/schemas/';

/** For OpenAPI v3, where a reference with siblings stands in `allOf` and a union has no type. */
export function componentSchema(schema: SchemaJson): SchemaJson {
  const { $ref, ...rest } = schema;
  if (rest.oneOf !== undefined) return withoutKeys(rest, 'type');
  if ($ref === undefined) return mapChildren(rest, componentSchema);
  const reference = { $ref: $ref.replace(definitionsPrefix, componentsPrefix) };
  return Object.keys(rest).length === 0 ? reference : { ...rest, allOf: [reference] };
}

/** For OpenAPI v2, which Kubernetes serves without unions and defaults. */
export function swaggerSchema(schema: SchemaJson): SchemaJson {
  return mapChildren(withoutKeys(schema, 'oneOf', 'default'), swaggerSchema);
}

/** For the server's merges: no descriptions, and references by bare name. */
export function serverSchema(schema: SchemaJson): SchemaJson {
  const kept = withoutKeys(schema, 'description', 'oneOf', 'x-kubernetes-group-version-kind');
  if (kept.$ref === undefined) return mapChildren(kept, serverSchema);
  return { ...kept, $ref: kept.$ref.slice(definitionsPrefix.length) };
}

function mapChildren(schema: SchemaJson, convert: (child: SchemaJson) => SchemaJson): SchemaJson {
  const { properties, items, additionalProperties } = schema;
  const result = { ...schema };
  if (items !== undefined) result.items = convert(items);
  if (additionalProperties !== undefined) {
    result.additionalProperties = convert(additionalProperties);
  }
  if (properties !== undefined) {
    const entries = Object.entries(properties);
    result.properties = Object.fromEntries(entries.map(([name, each]) => [name, convert(each)]));
  }
  return result;
}
