/**
 * The CEL types of a schema's values, with the maximum sizes from which the cost of a rule is
 * estimated (k8s: apiserver/pkg/cel/common/schemas.go).
 */
import { escapedName, objectType, RESERVED_WORDS, typeNamed, type Type } from '../../../cel';
import type { FeatureGates } from '../../../features';
import type { StructuralSchema } from '../../../schema';

/** k8s: the largest request, which bounds the size of values that have no declared limit. */
export const REQUEST_BYTES_MAX = 3 * 1024 * 1024;
/** The room in a string without its quotes, or in a list or map without its brackets. */
const CONTENT_BYTES_MAX = REQUEST_BYTES_MAX - 2;

/**
 * The type of a schema's values; undefined for what rules do not see. Object types are named after
 * their path below `id`, so those of two places differ even if their schemas are equal.
 */
export function typeOfSchema(
  given: StructuralSchema,
  gates: FeatureGates,
  isResource = isEmbedded(given),
  id = 'selfType',
): Type | undefined {
  const schema = isResource ? withResourceFields(given, gates) : given;
  const { items, properties = {}, additionalProperties: values, maxLength } = schema;
  if (schema['x-kubernetes-int-or-string'] === true) {
    const isBounded = maxLength !== undefined && gates.isEnabled('CelIntOrStringMaxLength');
    const most = isBounded ? charactersMax(maxLength) : CONTENT_BYTES_MAX;
    return { ...typeNamed('dyn'), most };
  }
  switch (schema.type) {
    case 'array': {
      const item = items && typeOfSchema(items, gates, isEmbedded(items), `${id}.@idx`);
      if (items === undefined || item === undefined) return undefined;
      const fitting = Math.floor(CONTENT_BYTES_MAX / (leastBytes(items) + 1));
      return { ...typeNamed('list', item), most: schema.maxItems ?? fitting };
    }
    case 'object': {
      if (typeof values === 'object') {
        const type = typeOfSchema(values, gates, isEmbedded(values), `${id}.@elem`);
        if (type === undefined) return undefined;
        // A key has quotes, a colon and a comma around it.
        const fitting = Math.floor(CONTENT_BYTES_MAX / (leastBytes(values) + 6));
        const map = typeNamed('map', typeNamed('string'), type);
        return { ...map, most: schema.maxProperties ?? fitting };
      }
      return objectType(id, fieldsOf(properties, gates, id));
    }
    case 'string':
      return textType(schema);
    case 'boolean':
      return typeNamed('bool');
    case 'integer':
      return typeNamed('int');
    case 'number':
      return typeNamed('double');
    default:
      return undefined;
  }
}

function fieldsOf(
  properties: NonNullable<StructuralSchema['properties']>,
  gates: FeatureGates,
  id: string,
): ReadonlyMap<string, Type> {
  const fields = new Map<string, Type>();
  for (const [name, property] of Object.entries(properties)) {
    const escaped = escapedName(name);
    if (escaped === undefined) continue;
    const type = typeOfSchema(property, gates, isEmbedded(property), `${id}.${escaped}`);
    if (type === undefined) continue;
    fields.set(escaped, type);
    // Both `self.namespace` and `self.__namespace__` work.
    if (RESERVED_WORDS.has(name)) fields.set(name, type);
  }
  return fields;
}

/** Whether a schema describes a whole resource. */
export function isEmbedded(schema: StructuralSchema): boolean {
  return schema['x-kubernetes-embedded-resource'] === true;
}

const STRING: StructuralSchema = { type: 'string' };
const RESOURCE_FIELDS = {
  apiVersion: STRING,
  kind: STRING,
  metadata: { type: 'object', properties: { name: STRING, generateName: STRING } },
} as const;

/**
 * The schema of a resource as rules see it. Of the metadata they see the two names alone, unless
 * the schema itself declares these, `kind` and `apiVersion`. Only sizes depend on `gates`.
 */
export function withResourceFields(
  schema: StructuralSchema,
  gates?: FeatureGates,
): StructuralSchema {
  const { apiVersion, kind, metadata } = schema.properties ?? {};
  const { name, generateName } = metadata?.properties ?? {};
  const isDeclared = [apiVersion, kind, name, generateName].every(
    (each) => each?.type === 'string',
  );
  if (isDeclared) return schema;
  const properties = { ...schema.properties, ...RESOURCE_FIELDS };
  if (gates?.isEnabled('CelBoundedNames') !== true) return { ...schema, properties };
  const names = { name: boundedText(name, 253), generateName: boundedText(generateName, 252) };
  return {
    ...schema,
    properties: { ...properties, metadata: { type: 'object', properties: names } },
  };
}

function boundedText(declared: StructuralSchema | undefined, most: number): StructuralSchema {
  return { ...STRING, maxLength: Math.min(most, declared?.maxLength ?? most) };
}

const text: Type = { ...typeNamed('string'), most: CONTENT_BYTES_MAX };

/** k8s estimates string sizes in bytes, and a character can take four. */
function charactersMax(length: number): number {
  return Math.max(0, length) * 4;
}

function textType({ format = '', maxLength, enum: values = [] }: StructuralSchema): Type {
  const timed = timedTexts[format];
  if (timed !== undefined) return { ...typeNamed(timed.type), most: timed.most };
  if (format === 'byte') return { ...typeNamed('bytes'), most: maxLength ?? CONTENT_BYTES_MAX };
  if (maxLength !== undefined) return { ...text, most: charactersMax(maxLength) };
  if (values.length === 0) return text;
  const lengths = values.map((each) => (typeof each === 'string' ? Buffer.byteLength(each) : 0));
  return { ...text, most: lengths.reduce((most, each) => Math.max(most, each)) };
}

/** String formats that rules see as time types, with their minimum and maximum sizes in JSON. */
const timedTexts: Readonly<
  Record<string, { readonly type: string; readonly least: number; readonly most: number }>
> = {
  date: { type: 'timestamp', least: 12, most: 12 },
  'date-time': { type: 'timestamp', least: 21, most: 32 },
  duration: { type: 'duration', least: 3, most: 32 },
};

/** The shortest JSON of a schema's values, in bytes. */
export function leastBytes(schema: StructuralSchema): number {
  const { type, format = '', properties = {}, required = [] } = schema;
  switch (schema['x-kubernetes-int-or-string'] === true ? 'integer' : type) {
    case 'boolean':
      return 4;
    case 'integer':
    case 'number':
      return 1;
    case 'string':
      return timedTexts[format]?.least ?? 2;
    case 'object': {
      const names = new Set(required);
      // A field with a default may be omitted.
      return Object.entries(properties)
        .filter(([name, each]) => names.has(name) && each.default === undefined)
        .reduce((sum, [name, each]) => sum + name.length + leastBytes(each) + 4, 2);
    }
    default:
      return 2;
  }
}
