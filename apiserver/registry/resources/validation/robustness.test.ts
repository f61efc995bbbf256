/** Validators see whatever the schema lets through, and objects stored by older versions. */
import fc from 'fast-check';
import t from 'tap';
import type { Json, JsonObject } from '../../../machinery/object';
import type { StructuralSchema } from '../../../schema';
import { changeRefusal, refusal, storedResources, types } from './test-support/judge';

/** Strings that get past a validator's first format check. */
const words = ['', 'a', 'None', '1', '-1', '10.0.0.1', '::1', 'a/b', '1Gi', '50%', '* * * * *'];

const anyText = fc.oneof(fc.constantFrom(...words), fc.string({ maxLength: 5 }));
const anyQuantity = fc.constantFrom('0', '-1', '500m', '1Gi');
const formats: Readonly<Record<string, string>> = {
  byte: 'YQ==',
  'date-time': '2026-01-01T00:00:00.000000Z',
};
const anyNumber = fc.constantFrom(-1, 0, 1, 80, 70_000);

/** Arbitrary values of a schema. Deeper levels have fewer fields, so that recursion ends. */
function valueOf(schema: StructuralSchema, depth: number): fc.Arbitrary<Json> {
  if (schema.$ref?.endsWith('.Quantity') === true) return anyQuantity;
  if (schema.$ref !== undefined) return valueOf(types.definition(schema.$ref) ?? {}, depth);
  if (schema['x-kubernetes-int-or-string'] === true) return fc.oneof(anyNumber, anyText);
  switch (schema.type) {
    case 'array':
      return fc.array(valueOf(schema.items ?? {}, depth), { maxLength: 2 });
    case 'boolean':
      return fc.boolean();
    case 'integer':
    case 'number':
      return anyNumber;
    case 'string': {
      const text = formats[schema.format ?? ''];
      return text === undefined ? anyText : fc.constant(text);
    }
    default:
      return objectOf(schema, depth);
  }
}

function objectOf(schema: StructuralSchema, depth: number): fc.Arbitrary<JsonObject> {
  if (depth === 0) return fc.constant({});
  if (typeof schema.additionalProperties === 'object') {
    return fc.dictionary(anyText, valueOf(schema.additionalProperties, depth - 1), { maxKeys: 2 });
  }
  const names = Object.keys(schema.properties ?? {});
  if (names.length === 0) return fc.constant({});
  return fc.subarray(names).chain((chosen) => {
    const fields = chosen.map((name) => [
      name,
      valueOf(schema.properties?.[name] ?? {}, depth - 1),
    ]);
    return fc.record(Object.fromEntries(fields) as Record<string, fc.Arbitrary<Json>>);
  });
}

t.test('no object that its schema allows makes a validator throw', (t) => {
  for (const definition of storedResources) {
    const schema = types.definition(types.schemaName(definition) ?? '') ?? {};
    const body = objectOf(schema, 9);
    const property = fc.property(body, body, (before, after) => {
      refusal(definition, before);
      changeRefusal(definition, before, after);
    });
    t.doesNotThrow(() => fc.assert(property, { numRuns: 50 }), definition.resource);
  }
  t.end();
});
