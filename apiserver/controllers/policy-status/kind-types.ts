/** The CEL type of a kind, from its schema as Kubernetes publishes it in OpenAPI v3. */
import { dyn, type Type } from '../../cel';
import { typeOfSchema } from '../../crd/schema';
import type { ResourceDefinition } from '../../registry';
import type { BuiltinTypes, StructuralSchema } from '../../schema';

const QUANTITY = 'io.k8s.apimachinery.pkg.api.resource.Quantity';
const RESOURCE_FIELDS = {
  apiVersion: { type: 'string' },
  kind: { type: 'string' },
  metadata: { $ref: 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta' },
} as const;

/** Kubernetes appends a number to each type's name, so `params` never has the type of `object`. */
const SUFFIXES = { object: '1', params: '2' };

type Role = keyof typeof SUFFIXES;

const known = new WeakMap<ResourceDefinition, Partial<Record<Role, Type>>>();

/** Returns the type that objects of a resource have as `object` or as `params`. */
export function typeOfKind(resource: ResourceDefinition, role: Role, types: BuiltinTypes): Type {
  const byRole = known.getOrInsert(resource, {});
  const schema: StructuralSchema = resource.custom
    ? { ...resource.custom.schema, type: 'object', 'x-kubernetes-embedded-resource': true }
    : { $ref: types.schemaName(resource) ?? '' };
  return (byRole[role] ??=
    typeOfSchema(expanded(schema, types, []), types.gates, true, resource.kind + SUFFIXES[role]) ??
    dyn);
}

/** Inlines references. One to an enclosing definition becomes an object without fields. */
function expanded(
  schema: StructuralSchema,
  types: BuiltinTypes,
  enclosing: readonly string[],
): StructuralSchema {
  const { $ref, items, additionalProperties: values } = schema;
  // A quantity is published as a string or number without a type, so its field is undefined.
  if ($ref === QUANTITY) return {};
  if ($ref !== undefined) {
    if (enclosing.includes($ref)) return { type: 'object' };
    return expanded(types.definition($ref) ?? {}, types, [...enclosing, $ref]);
  }
  if (schema.format === 'int-or-string') return { 'x-kubernetes-int-or-string': true };
  const expand = (part: StructuralSchema): StructuralSchema => expanded(part, types, enclosing);
  const isResource = schema['x-kubernetes-embedded-resource'] === true;
  const fields = Object.entries<StructuralSchema>({
    ...schema.properties,
    ...(isResource ? RESOURCE_FIELDS : {}),
  });
  return {
    ...schema,
    properties: Object.fromEntries(fields.map(([name, field]) => [name, expand(field)])),
    ...(items === undefined ? {} : { items: expand(items) }),
    ...(typeof values === 'object' ? { additionalProperties: expand(values) } : {}),
  };
}
