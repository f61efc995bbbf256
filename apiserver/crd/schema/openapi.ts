/**
 * The OpenAPI v3 document of a group version of custom resources (K60), which `kubectl explain` and
 * `create` read. Shared schemas, such as metadata, come from a document of built-in kinds. k8s:
 * apiextensions-apiserver/pkg/controller/openapi/builder.
 */
import { isJsonArray, isJsonObject } from '../../machinery/json';
import { apiVersionOf, type Json, type JsonObject } from '../../machinery/object';
import {
  commonDefinitions,
  openapiDocument,
  type DocumentedResource,
  type StructuralSchema,
} from '../../schema';

/** A custom resource as its document shows it. */
export interface DocumentedCustomResource extends DocumentedResource {
  readonly listKind: string;
  readonly schema: StructuralSchema;
  readonly selectableFields: readonly string[];
}

const prefix = '#/components/schemas/';
const meta = 'io.k8s.apimachinery.pkg.apis.meta.v1';
const scale = 'io.k8s.api.autoscaling.v1.Scale';

const patchTypes = [
  'application/apply-patch+yaml',
  'application/json-patch+json',
  'application/merge-patch+json',
];

/** The document; `builtin` are the schemas of a document that has Scale and metadata. */
export function customOpenapiDocument(
  title: string,
  resources: readonly DocumentedCustomResource[],
  builtin: JsonObject,
): JsonObject {
  const roots = [...commonDefinitions, `${meta}.ObjectMeta`, `${meta}.ListMeta`, scale];
  const schemas: Record<string, Json> = Object.fromEntries(reachable(builtin, roots));
  for (const resource of resources) {
    schemas[nameOf(resource, resource.kind)] = kindSchema(resource, builtin);
    schemas[nameOf(resource, resource.listKind)] = listSchema(resource, builtin);
  }
  const names = {
    kind: (resource: DocumentedCustomResource) => nameOf(resource, resource.kind),
    list: (resource: DocumentedCustomResource) => nameOf(resource, resource.listKind),
    subresource: (_resource: DocumentedCustomResource, name: string) =>
      name === 'scale' ? scale : undefined,
  };
  const sorted = Object.fromEntries(Object.entries(schemas).sort(([a], [b]) => (a < b ? -1 : 1)));
  return openapiDocument({ title, resources, schemas: sorted, names, patchTypes });
}

/** `com.example.v1.Foo` of the group `example.com`. */
function nameOf({ group, version }: DocumentedResource, kind: string): string {
  return [...group.split('.').reverse(), version, kind].join('.');
}

function kindSchema(resource: DocumentedCustomResource, builtin: JsonObject): JsonObject {
  const { group, version, kind } = resource;
  const { properties, ...schema } = shown(resource.schema, builtin);
  return {
    ...schema,
    type: 'object',
    properties: { ...(isJsonObject(properties) ? properties : {}), ...headProperties(builtin) },
    'x-kubernetes-group-version-kind': [{ group, version, kind }],
    ...selectable(resource),
  };
}

function selectable({ selectableFields }: DocumentedCustomResource): JsonObject {
  const fields = selectableFields.map((fieldPath) => ({ fieldPath }));
  return fields.length === 0 ? {} : { 'x-kubernetes-selectable-fields': fields };
}

function listSchema(resource: DocumentedCustomResource, builtin: JsonObject): JsonObject {
  const { group, version, kind, listKind } = resource;
  const description = `List of ${resource.resource}. More info: ${conventions}`;
  const { apiVersion, kind: kindOfList } = headProperties(builtin);
  return {
    description: `${listKind} is a list of ${kind}`,
    type: 'object',
    required: ['items'],
    properties: {
      apiVersion,
      items: { type: 'array', items: { $ref: prefix + nameOf(resource, kind) }, description },
      kind: kindOfList,
      metadata: { allOf: [{ $ref: `${prefix}${meta}.ListMeta` }], default: {} },
    },
    'x-kubernetes-group-version-kind': [{ group, version, kind: listKind }],
    ...selectable(resource),
  };
}

const conventions =
  'https://git.k8s.io/community/contributors/devel/sig-architecture/api-conventions.md';

/** Kind, apiVersion and metadata, as Scale has them, but for the description of metadata. */
function headProperties(builtin: JsonObject): JsonObject {
  const { properties } = isJsonObject(builtin[scale]) ? builtin[scale] : {};
  const { apiVersion, kind, metadata } = isJsonObject(properties) ? properties : {};
  const description = `Standard object's metadata. More info: ${conventions}#metadata`;
  return {
    apiVersion,
    kind,
    metadata: { ...(isJsonObject(metadata) ? metadata : {}), description },
  };
}

/** A schema as it is published: with the fields that embedded resources always have. */
function shown(schema: StructuralSchema, builtin: JsonObject): JsonObject {
  const { properties, additionalProperties, items, ...rest } = schema;
  const isResource = schema['x-kubernetes-embedded-resource'] === true;
  const fields = Object.entries(properties ?? {}).map(([name, each]) => {
    return [name, shown(each, builtin)] as const;
  });
  const { required = [] } = schema;
  const head = isResource ? headProperties(builtin) : {};
  const own = { ...Object.fromEntries(fields), ...head };
  const isOpen = typeof additionalProperties === 'object';
  const values = isOpen ? shown(additionalProperties, builtin) : additionalProperties;
  const isPlain = schema['x-kubernetes-int-or-string'] === true && schema.anyOf === undefined;
  return {
    ...(rest as JsonObject),
    ...(isResource ? { required: [...new Set([...required, 'kind', 'apiVersion'])] } : {}),
    ...(Object.keys(own).length === 0 ? {} : { properties: own }),
    ...(values === undefined ? {} : { additionalProperties: values }),
    ...(items === undefined ? {} : { items: shown(items, builtin) }),
    ...(isPlain ? { anyOf: [{ type: 'integer' }, { type: 'string' }] } : {}),
  };
}

/** The schemas that `roots` refer to, directly or not, and the roots themselves. */
function reachable(schemas: JsonObject, roots: readonly string[]): ReadonlyMap<string, Json> {
  const found = new Map<string, Json>();
  const visit = (value: Json | undefined): void => {
    if (isJsonArray(value)) value.forEach(visit);
    if (!isJsonObject(value)) return;
    const { $ref } = value;
    if (typeof $ref === 'string') add($ref.slice(prefix.length));
    Object.values(value).forEach(visit);
  };
  const add = (name: string): void => {
    const schema = schemas[name];
    if (schema === undefined || found.has(name)) return;
    found.set(name, schema);
    visit(schema);
  };
  roots.forEach(add);
  return found;
}

/** The path of a group version's document: `apis/example.com/v1`. */
export function openapiPathOf(resource: DocumentedResource): string {
  return `apis/${apiVersionOf(resource)}`;
}
