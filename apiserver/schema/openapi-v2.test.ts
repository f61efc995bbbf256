/** OpenAPI v2 as kubectl reads it: gnostic's protobuf, checked with protobufjs (K61). */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import protobuf from 'protobufjs';
import t from 'tap';
import type { ApiResponse } from '../machinery/api-handler';
import type { JsonObject } from '../machinery/object';
import { CONTROLLER_NAMES } from '../controllers';
import { startTestApi, type TestApi } from '../test-support/test-api';
import { openapiV2Document } from './openapi-v2';

const { root } = protobuf.parse(readFileSync(join(__dirname, 'openapi-v2.proto'), 'utf8'));
const DOCUMENT = root.lookupType('openapi.v2.Document');
const kubectlAccept = 'application/com.github.proto-openapi.spec.v2@v1.0+protobuf';

function get(api: TestApi, headers: Readonly<Record<string, string>>): Promise<ApiResponse> {
  return api.send('GET', '/openapi/v2', { headers });
}

interface Named<T> {
  readonly name: string;
  readonly value: T;
}

interface Extended {
  readonly vendorExtension?: readonly Named<{ readonly yaml: string }>[];
}

/** The parts of a decoded document that kubectl uses. */
interface Decoded {
  readonly paths: { readonly path: readonly Named<{ readonly patch?: Operation }>[] };
  readonly definitions: { readonly additionalProperties: readonly Named<Schema>[] };
}

interface Operation extends Extended {
  readonly parameters: readonly {
    readonly parameter: { readonly nonBodyParameter?: { readonly queryParameter?: object } };
  }[];
}

interface Schema extends Extended {
  readonly _ref?: string;
  readonly type?: { readonly value: readonly string[] };
  readonly properties?: { readonly additionalProperties: readonly Named<Schema>[] };
}

t.test('kubectl gets the document as the protobuf it asks for (K61)', async (t) => {
  const { status, headers, body } = await get(await startTestApi(t), { accept: kubectlAccept });
  t.equal(status, 200);
  t.equal(headers['content-type'], kubectlAccept.replace('@', '.'));
  const message = DOCUMENT.decode(body as Uint8Array);
  t.ok(Buffer.from(body as Uint8Array).equals(DOCUMENT.encode(message).finish()), 'nothing else');
  const decoded = DOCUMENT.toObject(message) as Decoded;
  const patch = decoded.paths.path.find(
    ({ name }) => name === '/api/v1/namespaces/{namespace}/pods/{name}',
  )?.value.patch;
  t.match(patch?.vendorExtension?.at(-1), {
    name: 'x-kubernetes-group-version-kind',
    value: { yaml: 'group: ""\nkind: Pod\nversion: v1\n' },
  });
  const queries = patch?.parameters.map((each) => each.parameter.nonBodyParameter?.queryParameter);
  t.match(queries?.[3], { in: 'query', name: 'fieldValidation', type: 'string' });

  const podSpec = decoded.definitions.additionalProperties.find(
    ({ name }) => name === 'io.k8s.api.core.v1.PodSpec',
  );
  const properties = new Map(
    podSpec?.value.properties?.additionalProperties.map(({ name, value }) => [name, value]),
  );
  t.same(properties.get('containers')?.type?.value, ['array']);
  t.equal(properties.get('affinity')?._ref, '#/definitions/io.k8s.api.core.v1.Affinity');
  t.match(properties.get('containers')?.vendorExtension, [
    { name: 'x-kubernetes-list-map-keys', value: { yaml: '- name\n' } },
  ]);
});

t.test(
  'custom resources are in the document too, for explain of old kubectl (K61, K89)',
  async (t) => {
    const api = await startTestApi(t, { controllers: CONTROLLER_NAMES });
    const before = (await get(api, {})).headers['etag'];
    const spec = {
      type: 'object',
      properties: {
        n: { type: 'integer', description: 'How many.', minimum: 1, enum: [1, 2] },
        s: { type: 'string', pattern: '^a', maxLength: 5 },
      },
    };
    const schema = { openAPIV3Schema: { type: 'object', properties: { spec } } };
    const created = await api.post('/apis/apiextensions.k8s.io/v1/customresourcedefinitions', {
      apiVersion: 'apiextensions.k8s.io/v1',
      kind: 'CustomResourceDefinition',
      metadata: { name: 'widgets.example.com' },
      spec: {
        group: 'example.com',
        scope: 'Namespaced',
        names: { plural: 'widgets', kind: 'Widget' },
        versions: [{ name: 'v1', served: true, storage: true, schema }],
      },
    });
    t.equal(created.status, 201, created.text);
    await api.until(async () => (await get(api, {})).headers['etag'] !== before);

    const json = JSON.parse(Buffer.from((await get(api, {})).body as Uint8Array).toString()) as {
      readonly paths: JsonObject;
      readonly definitions: JsonObject;
    };
    t.ok(json.paths['/apis/example.com/v1/namespaces/{namespace}/widgets/{name}']);
    t.ok(json.paths['/api/v1/namespaces/{namespace}/pods/{name}']);
    t.match(json.definitions['com.example.v1.Widget'], { properties: { spec } });
    t.ok(json.definitions['io.k8s.api.core.v1.Pod']);

    const { body } = await get(api, { accept: kubectlAccept });
    const decoded = DOCUMENT.toObject(DOCUMENT.decode(body as Uint8Array)) as Decoded;
    const kinds = new Map(
      decoded.definitions.additionalProperties.map((each) => [each.name, each]),
    );
    t.match(kinds.get('com.example.v1.Widget')?.value.vendorExtension?.at(-1), {
      name: 'x-kubernetes-group-version-kind',
      value: { yaml: '- group: example.com\n  kind: Widget\n  version: v1\n' },
    });
    const fields = kinds.get('com.example.v1.Widget')?.value.properties?.additionalProperties;
    t.match(fields?.find(({ name }) => name === 'spec')?.value.properties?.additionalProperties, [
      { value: { enum: [{ yaml: '1\n' }, { yaml: '2\n' }] } },
      { value: { pattern: '^a' } },
    ]);
    t.ok(kinds.get('io.k8s.api.core.v1.Pod'));
    t.equal(kinds.size, decoded.definitions.additionalProperties.length, 'nothing is there twice');
  },
);

t.test(
  'other clients get JSON, a matching ETag 304, and other media types 406 (K61)',
  async (t) => {
    const api = await startTestApi(t);
    const answer = await get(api, {});
    t.equal(answer.headers['content-type'], 'application/json');
    const text = Buffer.from(answer.body as Uint8Array).toString();
    const { definitions } = JSON.parse(text) as { readonly definitions: object };
    const names = new Set(Object.keys(definitions));
    const references = [...text.matchAll(/"\$ref":"#\/definitions\/([^"]+)"/g)];
    t.ok(references.length > 1000);
    t.same(
      references.filter(([, name = '']) => !names.has(name)),
      [],
      'every reference resolves',
    );
    t.notMatch(text, '#/components/');
    const etag = answer.headers['etag'] as string;
    t.equal((await get(api, { 'if-none-match': etag })).status, 304);
    t.equal((await get(api, { 'if-none-match': etag, accept: kubectlAccept })).status, 200);
    t.equal((await get(api, { accept: 'text/html' })).status, 406);
  },
);

t.test('keywords that OpenAPI v2 lacks are omitted (K61)', (t) => {
  const ref = { $ref: '#/components/schemas/a' };
  const schema = {
    type: 'object',
    required: ['port', 'maybe'],
    properties: {
      port: { format: 'int-or-string', oneOf: [{ type: 'integer' }, { type: 'string' }] },
      maybe: { type: 'string', nullable: true, description: 'd' },
      other: { description: 'd', allOf: [ref] },
      free: {
        type: 'object',
        additionalProperties: true,
        'x-kubernetes-preserve-unknown-fields': true,
      },
      map: { type: 'object', additionalProperties: ref },
      untyped: { properties: { a: ref }, 'x-kubernetes-preserve-unknown-fields': true },
    },
  };
  const document = openapiV2Document([{ components: { schemas: { a: schema } } }]);
  const definition = (document['definitions'] as JsonObject)['a'];
  t.same(definition, {
    type: 'object',
    required: ['port'],
    properties: {
      port: { type: 'string', format: 'int-or-string' },
      maybe: { description: 'd' },
      other: { description: 'd', $ref: '#/definitions/a' },
      free: { additionalProperties: true, 'x-kubernetes-preserve-unknown-fields': true },
      map: { type: 'object', additionalProperties: { $ref: '#/definitions/a' } },
      untyped: { 'x-kubernetes-preserve-unknown-fields': true },
    },
  });
  t.end();
});

t.test('a kind that keeps unknown fields is a plain object (K61)', (t) => {
  const kinds = { 'x-kubernetes-group-version-kind': [{ group: 'g', version: 'v1', kind: 'A' }] };
  const properties = { spec: { type: 'object' } };
  const a = { type: 'object', properties, 'x-kubernetes-preserve-unknown-fields': true, ...kinds };
  const { definitions } = openapiV2Document([{ components: { schemas: { a } } }]);
  t.strictSame(JSON.parse(JSON.stringify(definitions)), { a: { type: 'object', ...kinds } });
  t.end();
});
