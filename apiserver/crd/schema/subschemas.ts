/** Walks an OpenAPI schema that may not be structural. */
import { isJsonArray, isJsonObject } from '../../machinery/json';
import type { Json, JsonObject } from '../../machinery/object';

/** Returns a schema and all schemas in it. */
export function subschemasOf(root: Json | undefined): readonly JsonObject[] {
  const found: JsonObject[] = [];
  const visit = (schema: Json | undefined): void => {
    if (!isJsonObject(schema)) return;
    found.push(schema);
    const { items, not, additionalProperties, properties, allOf, anyOf, oneOf } = schema;
    for (const each of [items, not, additionalProperties]) visit(each);
    if (isJsonObject(properties)) Object.values(properties).forEach(visit);
    for (const list of [allOf, anyOf, oneOf]) if (isJsonArray(list)) list.forEach(visit);
  };
  visit(root);
  return found;
}
