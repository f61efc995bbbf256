/** Each stage of a request enforces its limit itself, before a later one works on too much. */
import t from 'tap';
import { finish } from '../base/async/scheduler';
import { peekCreatedName } from './control/faults/created-name';
import { convertedObjects } from './crd/registry/conversion-review';
import { decodeCustom } from './crd/registry/decode';
import { conform, validateValue } from './crd/schema';
import type { OpenContext } from './http';
import { ERRORS_MAX } from './machinery/error-budget';
import type { Json } from './machinery/object';
import { OBJECT_VALUES_MAX } from './machinery/size-budget';
import type { StructuralSchema } from './schema';
import { FieldWriter } from './schema/protobuf/codec';
import { builtTypes } from './schema/test-support/built-types';
import { startTestApi } from './test-support/test-api';
import { decodeResponse } from './webhook/response';

const TEMPLATES = '/api/v1/namespaces/default/podtemplates';

function times<T>(count: number, make: (index: number) => T): T[] {
  return Array.from({ length: count }, (_, index) => make(index));
}

function fields(count: number, value: Json): Record<string, Json> {
  return Object.fromEntries(times(count, (index) => [`f${index}`, value]));
}

t.test('an object is limited before admission sees it, and again afterwards', async (t) => {
  const templateOf = (args: readonly string[], name = 'c') => ({
    spec: { containers: [{ name, image: 'i', args }] },
  });
  const half = times(OBJECT_VALUES_MAX / 2, () => '');
  const large = templateOf([...half, ...half]);
  let admitted = 0;
  const api = await startTestApi(t, {
    admissionPlugins: () => [
      {
        name: 'Enlarges',
        resources: ['podtemplates'],
        mutate: ({ object }) => {
          admitted++;
          const isAsked = object?.metadata.labels?.['enlarge'] !== undefined;
          return Promise.resolve(isAsked ? { ...object, template: large } : object);
        },
      },
    ],
  });
  const refusal = { code: 413, message: /the object would exceed/ };
  const path = `${TEMPLATES}/a`;
  const base = { apiVersion: 'v1', kind: 'PodTemplate', metadata: { name: 'a' } };
  const enlarge = { metadata: { name: 'a', labels: { enlarge: '' } } };
  t.match((await api.post(TEMPLATES, { ...enlarge, template: templateOf([]) })).json, refusal);
  await api.post(TEMPLATES, { ...base, template: templateOf(half) });
  t.match((await api.patch(path, 'merge', enlarge)).json, refusal);

  admitted = 0;
  t.match((await api.post(TEMPLATES, { ...base, template: large })).json, refusal, 'create');
  t.match((await api.put(path, { ...base, template: large })).json, refusal, 'update');
  const merged = await api.apply(path, 'm', { ...base, template: templateOf(half, 'd') });
  t.match(merged.json, refusal, "an apply's result");
  const mistyped = await api.apply(path, 'm', { ...base, template: large, unknown: 1 });
  t.match(mistyped.json, refusal, 'its configuration');
  t.equal(admitted, 0);
});

t.test('a fault that matches a name does not expand a protobuf body', async (t) => {
  const out = new FieldWriter();
  out.message(2, () => out.message(2, () => times(400_001, () => out.message(2, () => undefined))));
  // The envelope's first field: `v1` and `Pod`.
  const typeMeta = Buffer.from('\n\t\n\x02v1\x12\x03Pod');
  const body = Buffer.concat([Buffer.from('k8s\0'), typeMeta, out.finish()]);
  const request = { headers: {}, readBody: () => Promise.resolve(body) };
  const context = { request, types: builtTypes } as unknown as OpenContext;
  await t.rejects(peekCreatedName(context, Infinity), { code: 413 });
});

t.test("a custom resource's metadata and embedded objects have limited defaults", (t) => {
  const kind = { group: 'g', version: 'v1', kind: 'K' };
  const metadata = { ownerReferences: times(200_001, () => ({})) };
  t.throws(() => decodeCustom(builtTypes, { kind, schema: {} }, { metadata }), { code: 413 });

  const properties = { metadata: { properties: { name: { default: 'x'.repeat(2 ** 20) } } } };
  const items = { 'x-kubernetes-embedded-resource': true, properties };
  const list = times(17, () => ({ metadata: {} }));
  t.throws(() => conform({ properties: { list: { items } } }, { list }), { code: 413 });
  t.end();
});

t.test("a schema's findings and unknown fields are cut off", (t) => {
  const numbers = times(3000, () => 0);
  t.equal(validateValue({ type: 'array', items: { type: 'string' } }, numbers).length, 2000);
  t.equal(conform({}, fields(ERRORS_MAX + 1, 0)).unknownFields.length, ERRORS_MAX);
  t.end();
});

t.test('each kind of work of a schema costs steps', (t) => {
  const stepsOf = (schema: StructuralSchema, value: Json): number => {
    let steps = 0;
    validateValue(schema, value, { spend: (more) => void (steps += more) });
    return steps;
  };
  t.equal(stepsOf({ allOf: times(9, () => ({})) }, 0), 10, 'a visit');
  t.equal(stepsOf({}, 'x'.repeat(320)), 11, 'a scan of a string');
  t.equal(stepsOf({}, fields(10, 0)), 11, 'the fields of an object');
  t.equal(stepsOf({ enum: [0] }, ['123456']), 11, 'a comparison with an enum');
  t.end();
});

t.test("too many errors in a converted object's labels fail the conversion", (t) => {
  const object = { apiVersion: 'g/v1', kind: 'K', metadata: {} };
  const review = { version: 'v1beta1', uid: '', objects: [object], desiredApiVersion: 'g/v1' };
  const converted = { ...object, metadata: { labels: fields(ERRORS_MAX + 1, '!') } };
  const response = { result: { status: 'Success' }, convertedObjects: [converted] };
  t.throws(() => finish(convertedObjects(review, { response })), {
    failureType: 'invalid_converted_object',
    message: /returned invalid metadata: .*exceeds the limit of/,
  });
  t.end();
});

t.test("a webhook's failure with too many values is not read as a Status", (t) => {
  const failure = (count: number) => {
    const status = { kind: 'Status', apiVersion: 'v1', status: 'Failure', message: 'no' };
    const body = Buffer.from(JSON.stringify({ ...status, list: times(count, () => 0) }));
    return () => decodeResponse({ status: 500, headers: {}, body }, 0);
  };
  t.throws(failure(1), { message: /^no$/ });
  t.throws(failure(OBJECT_VALUES_MAX), { message: /^an error on the server/ });
  t.end();
});
