import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { Root, Writer } from 'protobufjs';
import t from 'tap';
import { EMPTY_BYTES } from '../../../base/encoding/bytes';
import { canonicalJson } from '../../machinery/json';
import {
  apiVersionOf,
  JsonNumber,
  type GroupVersionKind,
  type JsonObject,
} from '../../machinery/object';
import { decodeTyped } from '../decode';
import type { GoType, StructType } from '../go-types';
import { builtTypes as types, builtTypesOf } from '../test-support/built-types';
import { encodeProtobuf, parseProtobuf, protobufListWriter } from './envelope';

const kinds = {
  Pod: { group: '', version: 'v1', kind: 'Pod' },
  Deployment: { group: 'apps', version: 'v1', kind: 'Deployment' },
  CustomResourceDefinition: {
    group: 'apiextensions.k8s.io',
    version: 'v1',
    kind: 'CustomResourceDefinition',
  },
} as const;

/** Messages with a custom encoding: their wire bytes and their JSON. */
const forms: Readonly<Record<string, readonly [hex: string, json: unknown]>> = {
  Quantity: ['0a05 313530306d', '1500m'],
  Time: ['08 c0dcd4bb06', '2025-01-01T12:00:00Z'],
  MicroTime: ['08 c0dcd4bb06 10 c0843d', '2025-01-01T12:00:00.001000Z'],
  IntOrString: ['0801 1000 1a03 353025', '50%'],
  ExtraValue: ['0a01 61 0a01 62', ['a', 'b']],
  AttestationValue: ['0a01 61 0a01 62', ['a', 'b']],
  RawExtension: ['0a07 7b2261223a317d', { a: 1 }],
  FieldsV1: ['0a0a 7b22663a61223a7b7d7d', { 'f:a': {} }],
  JSON: ['0a02 2d31', -1],
  JSONSchemaPropsOrBool: ['0801', true],
  JSONSchemaPropsOrArray: ['0a06 2a04 6c697374', { type: 'list' }],
  JSONSchemaPropsOrStringArray: ['1201 61 1201 62', ['a', 'b']],
};

/** protobufjs with the generated messages: its own reflection writes what our codec reads. */
const root = Root.fromJSON({
  nested: {
    TypeMeta: {
      fields: { apiVersion: { id: 1, type: 'string' }, kind: { id: 2, type: 'string' } },
    },
    Unknown: { fields: { typeMeta: { id: 1, type: 'TypeMeta' }, raw: { id: 2, type: 'bytes' } } },
  },
});

const messageNames = new Map<StructType, string>();

/** Describes a struct to protobufjs and returns the name of its message. */
function messageOf(struct: StructType): string {
  const known = messageNames.get(struct);
  if (known !== undefined) return known;
  const message = `Message${messageNames.size}`;
  messageNames.set(struct, message);
  const fields = [...struct.byNumber].map(([id, { name, type }]) => [
    wireName(name, id),
    { id, ...wireType(type) },
  ]);
  root.addJSON({ [message]: { edition: 'proto2', fields: Object.fromEntries(fields) as never } });
  return message;
}

/** protobufjs keeps names with `$` for itself, and an embedded struct has none. */
function wireName(name: string, number: number): string {
  return name === '' ? `embedded${number}` : name.replace('$', '_');
}

function formOf({ name }: GoType) {
  return forms[name.replace(/^\w+\./, '')];
}

function wireType(type: GoType): object {
  if (formOf(type) !== undefined) return { type: 'bytes' };
  if (type.kind === 'slice') return { ...wireType(type.item), rule: 'repeated' };
  if (type.kind === 'map') return { ...wireType(type.item), keyType: 'string' };
  if (type.kind === 'struct') return { type: messageOf(type) };
  return { type: type.kind === 'float64' ? 'double' : type.kind };
}

interface Sample {
  /** For protobufjs. */
  readonly wire: unknown;
  readonly json: unknown;
}

/** A value of a type with every field set, except where the type recurses. */
function sampleOf(type: GoType, outer: readonly GoType[] = []): Sample {
  const [hex, json] = formOf(type) ?? [];
  if (hex !== undefined) return { wire: Buffer.from(hex.replaceAll(' ', ''), 'hex'), json };
  if (type.kind === 'string') return { wire: 'text', json: 'text' };
  if (type.kind === 'bool') return { wire: true, json: true };
  if (type.kind === 'float64') return { wire: 1.5, json: 1.5 };
  if (type.kind === 'bytes') return { wire: Buffer.from([0, 255]), json: 'AP8=' };
  if (type.kind === 'slice' || type.kind === 'map') {
    const shaped = (value: unknown) => (type.kind === 'slice' ? [value, value] : { a: value });
    const item = sampleOf(type.item, outer);
    return { wire: shaped(item.wire), json: shaped(item.json) };
  }
  if (type.kind !== 'struct') return { wire: -7, json: -7 };
  const wire: Record<string, unknown> = {};
  const object: Record<string, unknown> = {};
  for (const [number, field] of type.byNumber) {
    // Only a list, a map or a pointer can be left out.
    const inner = 'item' in field.type ? field.type.item : field.type;
    if (outer.includes(inner) && (inner !== field.type || field.isPointer)) continue;
    const value = sampleOf(field.type, [...outer, type]);
    wire[wireName(field.name, number)] = value.wire;
    if (field.name === '') Object.assign(object, value.json);
    else object[field.name] = value.json;
  }
  return { wire, json: object };
}

function typeOf(kind: GroupVersionKind): StructType {
  return types.typeOfDefinition(types.schemaName(kind) ?? '');
}

/** A body as clients send it. */
function bodyOf(kind: GroupVersionKind, wire: object): Uint8Array {
  const message = root.lookupType(messageOf(typeOf(kind)));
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

t.test(
  'every kind that is served is read and written as protobuf with all its fields (K31)',
  (t) => {
    const eviction = { group: 'policy', version: 'v1', kind: 'Eviction' };
    const token = { group: 'authentication.k8s.io', version: 'v1', kind: 'TokenRequest' };
    const scale = { group: 'autoscaling', version: 'v1', kind: 'Scale' };
    const options = { group: 'apps', version: 'v1', kind: 'DeleteOptions' };
    const served = [...types.resources, eviction, token, scale, options];
    for (const { group, version, kind } of served) {
      const each = { group, version, kind };
      const { wire, json } = sampleOf(typeOf(each));
      const object = parsed(bodyOf(each, wire as object));
      t.strictSame(object, { kind, apiVersion: apiVersionOf(each), ...(json as object) }, kind);
      const again = parsed(encodeProtobuf(types, object));
      t.equal(canonicalJson(again), canonicalJson(object), `${kind} survives a round trip`);
      const decoded = decodeTyped(types, each, object);
      t.match(
        decoded,
        { kind: 'decoded', unknownFields: { length: 0 } },
        `${kind} is as its schema says`,
      );
    }
    t.end();
  },
);

t.test("kubectl 1.36's protobuf bodies decode to the same objects as its JSON (K31, T2)", (t) => {
  const bodies: readonly (readonly [string, JsonObject])[] = [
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
        status: { disruptionsAllowed: 0, currentHealthy: 0, desiredHealthy: 0, expectedPods: 0 },
      },
    ],
  ];
  for (const [base64, json] of bodies) {
    t.strictSame(parsed(Buffer.from(base64, 'base64')), json);
    t.equal(Buffer.from(encodeProtobuf(types, json)).toString('base64'), base64);
  }
  t.end();
});

// The folder `testdata/HEAD` of the Go module k8s.io/api: every kind, with every field set.
const fixtures = process.env['KEELSON_API_FIXTURES'] ?? '';
const skip = fixtures === '' && 'set KEELSON_API_FIXTURES to k8s.io/api/testdata/HEAD';

t.test("Kubernetes' fixtures decode to their JSON and encode to their bytes", { skip }, (t) => {
  const types = builtTypesOf(process.env['KEELSON_API_VERSION']);
  const names = readdirSync(fixtures).filter((name) => /\.v\d+\.\w+\.pb$/.test(name));
  const objects = names.filter((name) => !name.includes('WatchEvent'));
  t.ok(objects.length > 60, `${objects.length} kinds`);
  for (const name of objects) {
    const bytes = readFileSync(join(fixtures, name));
    const text = readFileSync(join(fixtures, name.replace(/pb$/, 'json')), 'utf8');
    const json = JSON.parse(text) as JsonObject;
    t.strictSame(
      (parseProtobuf(types, kinds.Pod, bytes) as { value?: object }).value,
      json,
      `${name} decodes`,
    );
    t.ok(bytes.equals(encodeProtobuf(types, json)), `${name} encodes`);
  }
  t.end();
});

t.test('a list of integers may be packed', (t) => {
  const pod = parsed(envelopeOf(kinds.Pod, Buffer.from('1206720422020102', 'hex')));
  t.strictSame(pod['spec'], { securityContext: { supplementalGroups: [1, 2] } });
  t.end();
});

t.test('zero is kept where Go has a pointer or JSON no omitempty (K31)', (t) => {
  const zeros = { replicas: 0, paused: false, minReadySeconds: 0, template: {} };
  t.same(parsed(bodyOf(kinds.Deployment, { metadata: { name: '' }, spec: zeros })), {
    kind: 'Deployment',
    apiVersion: 'apps/v1',
    metadata: {},
    spec: { replicas: 0, template: { metadata: {}, spec: {} }, strategy: {} },
    status: {},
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

t.test('numbers and strings are preserved exactly (K32, T18)', (t) => {
  const metadata = { generation: '-9007199254740993', name: '\ufeffa' };
  const written = encodeProtobuf(types, parsed(bodyOf(kinds.Pod, { metadata })));
  t.same(parsed(written)['metadata'], {
    generation: new JsonNumber('-9007199254740993'),
    name: '\ufeffa',
  });
  t.end();
});

t.test('a malformed body gets a specific error, never a crash (K30)', (t) => {
  const foo = { group: 'example.com', version: 'v1', kind: 'Foo' };
  const raw = { fieldsV1: Buffer.from('0a017b', 'hex') };
  const cases: readonly (readonly [Uint8Array, string | RegExp])[] = [
    [Buffer.from('{"kind":"Pod"}'), /does not appear to be a protobuf message, expected prefix/],
    [Buffer.from('k8s\0\x0a'), /index out of range/],
    [envelopeOf(foo, EMPTY_BYTES), 'no kind "Foo" is registered for version "example.com/v1"'],
    [bodyOf(kinds.Pod, { metadata: { managedFields: [raw] } }), /unexpected end of JSON input/],
    [envelopeOf(kinds.CustomResourceDefinition, schemaInSchemas(2000)), 'exceeded max depth'],
  ];
  for (const [body, expected] of cases) t.match(problem(body), expected);
  const bodies = [kinds.Pod, kinds.Deployment, kinds.CustomResourceDefinition].map((kind) =>
    bodyOf(kind, sampleOf(typeOf(kind)).wire as object),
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
  let struct = typeOf(kinds.CustomResourceDefinition);
  const numbers = path.map((name) => {
    const [number = 0, field] = [...struct.byNumber].find(([, each]) => each.name === name) ?? [];
    struct = (field?.type.kind === 'slice' ? field.type.item : field?.type) as StructType;
    return number;
  });
  return numbers.reduceRight(
    (inner, number) =>
      Writer.create()
        .uint32((number << 3) | 2)
        .bytes(inner)
        .finish(),
    EMPTY_BYTES,
  );
}

t.test('metadata is transcoded to the bytes that are written from its parsed form', (t) => {
  const odd = fc.constantFrom('"', '\\', '<', '\u2028', '},', ']', 'é😀', 'x'.repeat(9000));
  const text = fc.array(fc.oneof(fc.string(), odd), { maxLength: 2 }).map((all) => all.join(''));
  const time = fc.constantFrom('2031-02-03T04:05:06Z', '2999-12-31T23:59:59Z');
  const integer = fc.oneof(fc.integer({ min: 0, max: 1e14 }), fc.nat(300));
  const some = (fields: Record<string, fc.Arbitrary<unknown>>) =>
    fc.record(fields, { requiredKeys: [] });
  const few = (item: fc.Arbitrary<unknown>) => fc.array(item, { maxLength: 3 });
  const fieldsV1 = fc.dictionary(text, fc.constant({ '.': {} }), { maxKeys: 3 });
  const metadata = some({
    name: text,
    uid: text,
    unknown: few(text),
    generation: integer,
    creationTimestamp: time,
    deletionTimestamp: time,
    deletionGracePeriodSeconds: integer,
    annotations: fc.dictionary(text, text, { maxKeys: 3 }),
    finalizers: few(text),
    ownerReferences: few(some({ kind: text, apiVersion: text, controller: fc.boolean() })),
    managedFields: few(some({ manager: text, time, fieldsV1 })),
  });
  for (const apiVersion of ['meta.k8s.io/v1', 'meta.k8s.io/v1beta1']) {
    const writer = protobufListWriter(types, { kind: 'PartialObjectMetadataList', apiVersion });
    const isSame = (value: object): boolean => {
      const json = Buffer.from(canonicalJson(value as JsonObject));
      const from = json.indexOf('"fieldsV1":{') + 12;
      const to = json.lastIndexOf('},"manager":');
      const isSplit = from >= 12 && to > from;
      const pieces = isSplit
        ? [json.subarray(0, from), json.subarray(from, to), json.subarray(to)]
        : [json];
      const written = Buffer.from(writer.item({ metadata: value as JsonObject }));
      return [[json], pieces].every((each) => written.equals(writer.metadataItem(each)!));
    };
    t.doesNotThrow(() => fc.assert(fc.property(metadata, isSame), { numRuns: 200 }));
    const unusual = [
      '{ "name":"a"}',
      '{"name" :"a"}',
      '{"name": "a"}',
      '{"labels":{"a":"b" }}',
      '{"finalizers":["a" ,"b"]}',
      '{"generation":-1}',
      '{"creationTimestamp":null}',
      '{"creationTimestamp":"1960-02-03T04:05:06Z"}',
    ];
    for (const json of unusual) t.equal(writer.metadataItem([Buffer.from(json)]), undefined, json);
  }
  t.end();
});
