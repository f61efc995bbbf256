import fc from 'fast-check';
import { Root } from 'protobufjs';
import t from 'tap';
import { EMPTY_BYTES } from '../../base/encoding/bytes';
import { readApiFile } from '../../base/node';
import { ProtoWriter } from '../../base/encoding/proto-writer';
import {
  apiVersionOf,
  JsonNumber,
  type GroupVersionKind,
  type JsonObject,
} from '../machinery/object';
import { loadBuiltinTypes, type BuiltinMessagesFile } from './builtin-types';
import { decodeTyped } from './decode';
import { parseProtobuf } from './decode-protobuf';
import { hasOwnForm } from './protobuf-forms';

const { messages } = JSON.parse(readApiFile('proto.json')) as BuiltinMessagesFile;
const types = loadBuiltinTypes({
  resources: JSON.parse(readApiFile('resources.json')) as unknown,
  schemas: () => JSON.parse(readApiFile('schemas.json')) as unknown,
  messages: () => ({ messages }),
});

const kinds = {
  Pod: { group: '', version: 'v1', kind: 'Pod' },
  Deployment: { group: 'apps', version: 'v1', kind: 'Deployment' },
  CustomResourceDefinition: {
    group: 'apiextensions.k8s.io',
    version: 'v1',
    kind: 'CustomResourceDefinition',
  },
} as const;

/** Messages with a form of their own: the bytes on the wire, and what JSON says. */
const forms: Readonly<Record<string, readonly [hex: string, json: unknown]>> = {
  Quantity: ['0a05 313530306d', '1500m'],
  Time: ['08 c0dcd4bb06', '2025-01-01T12:00:00Z'],
  MicroTime: ['08 c0dcd4bb06 10 c0843d', '2025-01-01T12:00:00.001000Z'],
  IntOrString: ['0801 1000 1a03 353025', '50%'],
  ExtraValue: ['0a01 61 0a01 62', ['a', 'b']],
  RawExtension: ['0a07 7b2261223a317d', { a: 1 }],
  FieldsV1: ['0a0a 7b22663a61223a7b7d7d', { 'f:a': {} }],
  JSON: ['0a02 2d31', -1],
  JSONSchemaPropsOrBool: ['0801', true],
  JSONSchemaPropsOrArray: ['0a06 2a04 6c697374', { type: 'list' }],
  JSONSchemaPropsOrStringArray: ['1201 61 1201 62', ['a', 'b']],
};

/** protobufjs with the generated messages: a writer that shares nothing with our reader. */
const root = Root.fromJSON({
  nested: {
    TypeMeta: {
      fields: { apiVersion: { id: 1, type: 'string' }, kind: { id: 2, type: 'string' } },
    },
    Unknown: { fields: { typeMeta: { id: 1, type: 'TypeMeta' }, raw: { id: 2, type: 'bytes' } } },
    ...Object.fromEntries(
      Object.entries(messages).map(([message, fields]) => {
        const described = Object.entries(fields).map(([number, { name, type, shape }]) => [
          wireName(name, number),
          {
            ...{ id: Number(number), type: wireType(type) },
            ...(shape === 'list' ? { rule: 'repeated' } : {}),
            ...(shape === 'map' ? { keyType: 'string' } : {}),
          },
        ]);
        return [
          plain(message),
          { edition: 'proto2', fields: Object.fromEntries(described) as object },
        ];
      }),
    ),
  },
});

function plain(message: string): string {
  return message.replace(/\W/g, '_');
}

/** protobufjs keeps names with `$` for itself, and an embedded struct has none. */
function wireName(name: string, number: string): string {
  return name === '' ? `embedded${number}` : name.replace('$', '_');
}

function wireType(type: string): string {
  if (type === 'integer') return 'int64';
  return hasOwnForm(type) ? 'bytes' : messages[type] === undefined ? type : plain(type);
}

interface Sample {
  /** For protobufjs. */
  readonly wire: unknown;
  readonly json: unknown;
}

/** A value of a type with every field set, but for types inside of themselves. */
function sampleOf(type: string, outer: readonly string[]): Sample {
  const [hex, json] = forms[type.slice(type.lastIndexOf('.') + 1)] ?? [];
  if (hex !== undefined) return { wire: Buffer.from(hex.replaceAll(' ', ''), 'hex'), json };
  if (type === 'string') return { wire: 'text', json: 'text' };
  if (type === 'bool') return { wire: true, json: true };
  if (type === 'integer') return { wire: -7, json: -7 };
  if (type === 'double') return { wire: 1.5, json: 1.5 };
  if (type === 'bytes') return { wire: Buffer.from([0, 255]), json: 'AP8=' };
  const wire: Record<string, unknown> = {};
  const object: Record<string, unknown> = {};
  for (const [number, field] of Object.entries(types.message(type))) {
    if (outer.includes(field.type)) continue;
    const value = sampleOf(field.type, [...outer, type]);
    wire[wireName(field.name, number)] = shaped(field.shape, value.wire);
    if (field.name === '') Object.assign(object, value.json);
    else object[field.name] = shaped(field.shape, value.json);
  }
  return { wire, json: object };
}

function shaped(shape: 'list' | 'map' | undefined, value: unknown): unknown {
  if (shape === undefined) return value;
  return shape === 'list' ? [value, value] : { a: value };
}

/** A body as clients send it. */
function bodyOf(kind: GroupVersionKind, wire: object): Uint8Array {
  const message = root.lookupType(plain(types.schemaName(kind) ?? 'TypeMeta'));
  return envelopeOf(kind, message.encode(wire).finish());
}

function envelopeOf(kind: GroupVersionKind, raw: Uint8Array): Uint8Array {
  const typeMeta = { apiVersion: apiVersionOf(kind), kind: kind.kind };
  const envelope = root.lookupType('Unknown').encode({ typeMeta, raw }).finish();
  return Buffer.concat([Buffer.from('k8s\0'), envelope]);
}

function parsed(body: Uint8Array): JsonObject {
  const result = parseProtobuf(types, kinds.Pod, body);
  if (result.kind === 'invalid') throw new Error(result.message);
  return result.value;
}

function problem(body: Uint8Array): string {
  const result = parseProtobuf(types, kinds.Pod, body);
  return result.kind === 'invalid' ? result.message : 'parsed';
}

t.test('every kind that is served is read from protobuf with all its fields (K31)', (t) => {
  const eviction = { group: 'policy', version: 'v1', kind: 'Eviction' };
  const token = { group: 'authentication.k8s.io', version: 'v1', kind: 'TokenRequest' };
  const scale = { group: 'autoscaling', version: 'v1', kind: 'Scale' };
  const options = { group: 'apps', version: 'v1', kind: 'DeleteOptions' };
  const served = [...types.resources, eviction, token, scale, options];
  for (const { group, version, kind } of served) {
    const each = { group, version, kind };
    const { wire, json } = sampleOf(types.schemaName(each) ?? '', []);
    const object = parsed(bodyOf(each, wire as object));
    t.strictSame(object, { kind, apiVersion: apiVersionOf(each), ...(json as object) }, kind);
    const decoded = decodeTyped(types, each, object);
    t.match(decoded, { kind: 'decoded', unknownFields: [] }, `${kind} is as its schema says`);
  }
  t.end();
});

t.test('the bytes of kubectl 1.36 say what its JSON says (K31, T2)', (t) => {
  const bodies: readonly (readonly [string, object])[] = [
    [
      // kubectl create deployment web --image=nginx --replicas=2 --port=80
      'azhzAAoVCgdhcHBzL3YxEgpEZXBsb3ltZW50ErgBCh8KA3dlYhIAGgAiACoAMgA4AEIAWgoKA2FwcBIDd2ViEoYBCAISDAoKCgNhcHASA3dlYhpsChwKABIAGgAiACoAMgA4AEIAWgoKA2FwcBIDd2ViEkwSLgoFbmdpbngSBW5naW54KgAyCgoAEAAYUCIAKgBCAGoAcgCAAQCIAQCQAQCiAQAaADIAQgBKAFIAWABgAGgAggEAigEAmgEAwgEAIgIKACgAOAAaDAgAEAAYACAAKAA4ABoAIgA=',
      {
        kind: 'Deployment',
        apiVersion: 'apps/v1',
        metadata: { name: 'web', labels: { app: 'web' } },
        spec: {
          replicas: 2,
          selector: { matchLabels: { app: 'web' } },
          template: {
            metadata: { labels: { app: 'web' } },
            spec: {
              containers: [
                { name: 'nginx', image: 'nginx', ports: [{ containerPort: 80 }], resources: {} },
              ],
            },
          },
          strategy: {},
        },
        status: {},
      },
    ],
    [
      // kubectl create secret generic s --from-literal=user=admin
      'azhzAAoMCgJ2MRIGU2VjcmV0EiQKEQoBcxIAGgAiACoAMgA4AEIAEg0KBHVzZXISBWFkbWluGgAaACIA',
      { kind: 'Secret', apiVersion: 'v1', metadata: { name: 's' }, data: { user: 'YWRtaW4=' } },
    ],
    [
      // kubectl create pdb p --selector=a=b --min-available=50%
      'azhzAAogCglwb2xpY3kvdjESE1BvZERpc3J1cHRpb25CdWRnZXQSNgoRCgFwEgAaACIAKgAyADgAQgASFQoJCAEQABoDNTAlEggKBgoBYRIBYhoKCAAYACAAKAAwABoAIgA=',
      {
        kind: 'PodDisruptionBudget',
        apiVersion: 'policy/v1',
        metadata: { name: 'p' },
        spec: { minAvailable: '50%', selector: { matchLabels: { a: 'b' } } },
        status: {},
      },
    ],
  ];
  for (const [base64, json] of bodies) t.same(parsed(Buffer.from(base64, 'base64')), json);
  t.end();
});

t.test('zero is kept where Go has a pointer or JSON no omitempty (K31)', (t) => {
  const zeros = { replicas: 0, paused: false, minReadySeconds: 0, template: {} };
  t.same(parsed(bodyOf(kinds.Deployment, { metadata: { name: '' }, spec: zeros })), {
    kind: 'Deployment',
    apiVersion: 'apps/v1',
    metadata: {},
    spec: { replicas: 0, template: {} },
  });
  const container = { name: '', image: '', ports: [{ containerPort: 0, hostPort: 0 }] };
  t.match(parsed(bodyOf(kinds.Pod, { spec: { containers: [container] } })), {
    spec: { containers: [{ name: '', ports: [{ containerPort: 0 }] }] },
  });
  const budget = { group: 'policy', version: 'v1', kind: 'PodDisruptionBudget' };
  const disrupted = parsed(bodyOf(budget, { status: { disruptedPods: { a: Buffer.alloc(0) } } }));
  t.match(disrupted, { status: { disruptedPods: { a: null } } }, 'a time of zero is null');
  t.match(decodeTyped(types, budget, disrupted), { kind: 'decoded' });
  t.end();
});

t.test('numbers and texts arrive whole (K32, T18)', (t) => {
  const metadata = { generation: '-9007199254740993', name: '\ufeffa' };
  t.same(parsed(bodyOf(kinds.Pod, { metadata }))['metadata'], {
    generation: new JsonNumber('-9007199254740993'),
    name: '\ufeffa',
  });
  t.end();
});

t.test('a body that is none is named, never a crash (K30)', (t) => {
  const foo = { group: 'example.com', version: 'v1', kind: 'Foo' };
  const raw = { fieldsV1: Buffer.from('0a017b', 'hex') };
  const cases: readonly (readonly [Uint8Array, string | RegExp])[] = [
    [Buffer.from('{"kind":"Pod"}'), /does not appear to be a protobuf message, expected prefix/],
    [Buffer.from('k8s\0\x0a'), /input too short/],
    [bodyOf(foo, {}), 'no kind "Foo" is registered for version "example.com/v1"'],
    [bodyOf(kinds.Pod, { metadata: { managedFields: [raw] } }), /unexpected end of JSON input/],
    [envelopeOf(kinds.CustomResourceDefinition, schemaInSchemas(2000)), 'exceeded max depth'],
  ];
  for (const [body, expected] of cases) t.match(problem(body), expected);
  const bodies = [kinds.Pod, kinds.Deployment, kinds.CustomResourceDefinition].map((kind) =>
    bodyOf(kind, sampleOf(types.schemaName(kind) ?? '', []).wire as object),
  );
  const change = fc.record({ at: fc.nat(), byte: fc.nat(255) });
  const read = { changed: 0, random: 0 };
  const attempt = (kind: keyof typeof read, body: Uint8Array): void => {
    if (parseProtobuf(types, kinds.Pod, body).kind === 'parsed') read[kind]++;
  };
  fc.assert(
    fc.property(fc.constantFrom(...bodies), fc.array(change, { minLength: 1 }), (body, changes) => {
      const changed = Uint8Array.from(body);
      for (const { at, byte } of changes) changed[4 + (at % (body.length - 4))] = byte;
      attempt('changed', changed);
    }),
    { numRuns: 1_000 },
  );
  fc.assert(
    fc.property(fc.uint8Array({ maxLength: 12 }), (bytes) => {
      attempt('random', envelopeOf(kinds.Pod, bytes));
      parseProtobuf(types, kinds.Pod, Buffer.concat([Buffer.from('k8s\0'), bytes]));
    }),
    { numRuns: 2_000 },
  );
  t.ok(read.changed > 0 && read.random > 0, `bodies that were read: ${JSON.stringify(read)}`);
  t.end();
});

/** A CustomResourceDefinition whose schema has `not: { not: { … } }`. */
function schemaInSchemas(depth: number): Uint8Array {
  const path = ['spec', 'versions', 'schema', 'openAPIV3Schema'];
  for (let index = 0; index < depth; index++) path.push('not');
  let type = types.schemaName(kinds.CustomResourceDefinition) ?? '';
  const numbers = path.map((name) => {
    const found = Object.entries(types.message(type)).find(([, field]) => field.name === name);
    type = found?.[1].type ?? '';
    return Number(found?.[0]);
  });
  const writer = new ProtoWriter();
  return numbers.reduceRight(
    (inner, number) => writer.bytesAlways(number, inner).take(),
    EMPTY_BYTES,
  );
}
