/** OpenAPI definitions of the types with a custom JSON encoding, which client-node lacks. */
import type { SchemaJson } from './schema-json';

/** By qualified name. */
export const CUSTOM_SCHEMAS: Readonly<Record<string, SchemaJson>> = {
  'api.resource.Quantity': {
    description:
      'A number with an optional suffix: decimal (n, u, m, k, M, G, T, P, E), ' +
      'binary (Ki, Mi, Gi, Ti, Pi, Ei) or an exponent (e3). For example 500m or 2Gi.',
    type: 'string',
    oneOf: [{ type: 'string' }, { type: 'number' }],
  },
  'util.intstr.IntOrString': {
    description: 'A 32-bit integer or a string.',
    type: 'string',
    format: 'int-or-string',
    oneOf: [{ type: 'integer' }, { type: 'string' }],
  },
  'meta.v1.Time': {
    description: 'An RFC 3339 timestamp, stored in whole seconds.',
    type: 'string',
    format: 'date-time',
  },
  'meta.v1.MicroTime': {
    description: 'An RFC 3339 timestamp with exactly six fractional digits.',
    type: 'string',
    format: 'date-time',
  },
  'meta.v1.FieldsV1': { description: 'The set of fields that a manager owns.', type: 'object' },
  'pkg.runtime.RawExtension': { description: 'Any JSON object.', type: 'object' },
  'apiextensions.v1.JSON': { description: 'Any JSON value.' },
  'apiextensions.v1.JSONSchemaPropsOrArray': { description: 'A schema or a list of schemas.' },
  'apiextensions.v1.JSONSchemaPropsOrBool': { description: 'A schema or a boolean.' },
  'apiextensions.v1.JSONSchemaPropsOrStringArray': {
    description: 'A schema or a list of property names.',
  },
};
