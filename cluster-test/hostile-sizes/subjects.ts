/** The valid objects that grow: mostly the samples of the comparison with kube-apiserver. */
import { objectAt, objectsAt, textAt } from '../../apiserver/machinery/fields';
import type { JsonObject } from '../../apiserver/machinery/object';
import { types } from '../../apiserver/registry/resources/validation/test-support/judge';
import type { StructuralSchema } from '../../apiserver/schema';
import type { Step } from '../differential/apiserver/cases/case';
import { loadSamples, type Sample } from '../differential/apiserver/cases/samples';
import type { Server } from '../differential/apiserver/servers/server';
import { dimensionsOf, managerDimensions, times, type Dimension } from './dimensions';

/** An object, and where it is written. `$NS` stands for a name that is unique to a case. */
export interface Subject {
  readonly name: string;
  readonly isCustom: boolean;
  readonly object: JsonObject;
  /** Creates what the object needs. */
  readonly prerequisites: readonly Step[];
  /** Where a POST goes; undefined for a subresource that is only updated. */
  readonly createPath: string | undefined;
  /** The object to store before an update, and where. Undefined if it must never be stored. */
  readonly stored: { readonly object: JsonObject; readonly path: string } | undefined;
  /** `/scale`, say. A dimension of the status is written through `/status`. */
  readonly subresource: string;
  dimensions(): readonly Dimension[];
}

const OBJECT_META = { $ref: 'io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta' };
const CRDS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';

export async function loadSubjects(server: Server): Promise<readonly Subject[]> {
  const samples = [...(await loadSamples(server)), costlySample()];
  return samples.flatMap((sample) => [subjectOf(sample), ...subresourcesOf(sample)]);
}

function subjectOf(sample: Sample): Subject {
  const { name, prerequisites, collectionPath, file } = sample;
  const object = { ...sample.object, status: sample.status };
  const crd = prerequisites[0]?.body;
  // A stored webhook, policy or flow schema would act on the requests that follow.
  const isPlainCrd = collectionPath === CRDS && !JSON.stringify(object).includes('"Webhook"');
  const isStored = isPlainCrd || (!sample.isDryRunOnly && file !== 'extensions');
  return {
    name,
    isCustom: crd !== undefined,
    object,
    prerequisites,
    createPath: collectionPath,
    stored: isStored ? { object: sample.object, path: collectionPath } : undefined,
    subresource: '',
    dimensions: () =>
      dimensionsFor(object, crd === undefined ? undefined : customSchema(objectAt(crd))),
  };
}

function dimensionsFor(object: JsonObject, custom?: StructuralSchema): readonly Dimension[] {
  const apiVersion = textAt(object, 'apiVersion');
  const [version = '', group = ''] = apiVersion.split('/').reverse();
  const builtin = {
    $ref: types.schemaName({ group, version, kind: textAt(object, 'kind') }) ?? '',
  };
  return [...dimensionsOf(custom ?? builtin, object), ...managerDimensions(apiVersion)].filter(
    ({ path: [field] }) => field !== 'kind' && field !== 'apiVersion',
  );
}

function customSchema(crd: JsonObject): StructuralSchema {
  const [version] = objectsAt(crd, 'spec', 'versions');
  const schema = objectAt(version, 'schema', 'openAPIV3Schema') as StructuralSchema;
  return { ...schema, properties: { ...schema.properties, metadata: OBJECT_META } };
}

/** By sample: the subresource, the body if it is of another kind, and whether it is posted. */
const SUBRESOURCES: readonly (readonly [string, string, JsonObject?, 'posted'?])[] = [
  ['deployment', 'scale', { apiVersion: 'autoscaling/v1', kind: 'Scale', spec: { replicas: 2 } }],
  ['pod', 'eviction', { apiVersion: 'policy/v1', kind: 'Eviction' }, 'posted'],
  ['pod', 'binding', { apiVersion: 'v1', kind: 'Binding', target: { name: 'n' } }, 'posted'],
  [
    'serviceaccount',
    'token',
    { apiVersion: 'authentication.k8s.io/v1', kind: 'TokenRequest', spec: { audiences: ['a'] } },
    'posted',
  ],
  ['pod', 'ephemeralcontainers'],
  ['pod-resources', 'resize'],
  ['csr', 'approval'],
];

function subresourcesOf(sample: Sample): readonly Subject[] {
  const parent = subjectOf(sample);
  return SUBRESOURCES.filter(([name]) => name === sample.name).map(([name, part, body, posted]) => {
    const object = body ? { ...body, metadata: sample.object['metadata'] } : parent.object;
    const create = { method: 'POST', path: sample.collectionPath, body: sample.object };
    return {
      ...parent,
      name: `${name}/${part}`,
      object,
      subresource: `/${part}`,
      dimensions: () => dimensionsFor(object),
      ...(posted === undefined
        ? { createPath: undefined }
        : {
            createPath: `${sample.objectPath}/${part}`,
            prerequisites: [create],
            stored: undefined,
          }),
    };
  });
}

/** A custom resource whose schema makes each list item cost much more than its bytes. */
function costlySample(): Sample {
  const text = { type: 'string' };
  const names = times(2000, (index) => `value${index}`);
  const objects = (schema: JsonObject): JsonObject => ({
    type: 'array',
    items: { type: 'object', ...schema },
  });
  const wide = { properties: Object.fromEntries(names.map((name) => [name, text])) };
  const properties = {
    defaulted: objects({ properties: { text: { ...text, default: 'x'.repeat(10_000) } } }),
    listed: { type: 'array', items: { ...text, enum: names } },
    demanding: objects({ ...wide, required: names }),
    alternatives: {
      type: 'array',
      items: { ...text, anyOf: times(200, (minLength) => ({ minLength: minLength + 1 })) },
    },
    set: { type: 'array', 'x-kubernetes-list-type': 'set', items: text },
    maps: { type: 'object', additionalProperties: { type: 'object', additionalProperties: text } },
    structs: { type: 'object', additionalProperties: { type: 'object', properties: { text } } },
    embedded: objects({
      'x-kubernetes-embedded-resource': true,
      'x-kubernetes-preserve-unknown-fields': true,
    }),
  };
  const openAPIV3Schema = { type: 'object', properties: { spec: { type: 'object', properties } } };
  const spec = {
    group: '$NS.example.com',
    scope: 'Namespaced',
    names: { plural: 'costlies', kind: 'Costly' },
    versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema } }],
  };
  const collectionPath = '/apis/$NS.example.com/v1/namespaces/$NS/costlies';
  return {
    name: 'costly',
    file: '',
    resource: 'costlies',
    collectionPath,
    objectPath: `${collectionPath}/x`,
    object: {
      apiVersion: '$NS.example.com/v1',
      kind: 'Costly',
      metadata: { name: 'x' },
      spec: {
        defaulted: [{}],
        listed: ['value1'],
        demanding: [],
        alternatives: ['a'],
        set: ['a'],
        maps: { a: {} },
        structs: { a: {} },
        embedded: [{ apiVersion: 'v1', kind: 'A' }],
      },
    },
    status: undefined,
    isDryRunOnly: false,
    fieldSelectors: [],
    prerequisites: [
      {
        method: 'POST',
        path: CRDS,
        body: { metadata: { name: 'costlies.$NS.example.com' }, spec },
      },
      { method: 'GET', path: collectionPath, until: '^200' },
    ],
  };
}
