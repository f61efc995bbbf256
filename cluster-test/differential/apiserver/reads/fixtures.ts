/** The writes that give every server the same objects, and the same history. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { objectAt, objectsAt, textAt, withoutFields } from '../../../../apiserver/machinery/fields';
import type { Json, JsonObject } from '../../../../apiserver/machinery/object';
import { packageRoot } from '../../../../base/node/package-info';
import type { Sample } from '../cases/samples';

/** A request that changes an object. */
export interface Write {
  /** The plural of its kind. */
  readonly resource: string;
  readonly method: 'POST' | 'PATCH' | 'DELETE';
  readonly path: string;
  readonly body?: JsonObject;
}

const FILE = join(packageRoot(), 'cluster-test/differential/apiserver/reads/objects.yaml');

const OBJECTS = parse(readFileSync(FILE, 'utf8'), { merge: true }) as {
  readonly definitions: readonly JsonObject[];
  readonly collections: Readonly<Record<string, readonly JsonObject[]>>;
};

/** Selects the written objects of a kind that also has default objects. */
export const OWN_LABEL = 'compared';

/** Keys sort `one-two/` before `one/`, unlike the bare names. */
export const NAMESPACES = ['one', 'one-two'] as const;
export const NAMES = ['b', 'a.b', 'ab', 'a', 'a-b'] as const;

const LABELS: readonly JsonObject[] = [
  { app: 'web', n: '1', tier: '' },
  { app: 'db', n: '10', 'example.com/zone': 'a' },
  { n: '007', in: 'notin' },
  {},
  { app: 'web', n: '9223372036854775807' },
  { app: 'Web', n: '9223372036854775808', tier: 'x' },
  { app: '', n: '1e3', notin: 'in' },
  { n: '0', constructor: 'a' },
];

const resourceOf = (collection: string): string => collection.replace(/.*\//, '');

/** The resources of `objects.yaml`, which have no default objects. */
export const MAIN_RESOURCES = Object.keys(OBJECTS.collections).map(resourceOf);

/** Creates an object, and then writes its status if the manifest has one. */
function create(template: string, namespace: string, manifest: JsonObject): Write[] {
  const path = template.replace('$NS', namespace);
  const object = JSON.parse(JSON.stringify(manifest).replaceAll('$NS', namespace)) as JsonObject;
  const resource = resourceOf(path);
  const creation: Write = { resource, method: 'POST', path, body: withoutFields(object, 'status') };
  const { status } = object;
  if (status === undefined) return [creation];
  const statusPath = `${path}/${textAt(object, 'metadata', 'name')}/status`;
  return [creation, { resource, method: 'PATCH', path: statusPath, body: { status } }];
}

function labelled(manifest: JsonObject): JsonObject {
  const metadata = { ...objectAt(manifest, 'metadata'), labels: { [OWN_LABEL]: 'yes' } };
  return { ...manifest, metadata };
}

function createNamespace(name: string): Write[] {
  return create('/api/v1/namespaces', '', labelled({ metadata: { name } }));
}

/** The CRDs, and what the objects of `objects.yaml` need. */
export function setUpWrites(): readonly Write[] {
  const definitions = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
  const accounts = '/api/v1/namespaces/$NS/serviceaccounts';
  return [
    ...OBJECTS.definitions.flatMap((each) => create(definitions, '', labelled(each))),
    ...NAMESPACES.flatMap((namespace) => [
      ...createNamespace(namespace),
      ...['default', 'robot'].flatMap((name) =>
        create(accounts, namespace, { metadata: { name } }),
      ),
    ]),
  ];
}

/** Stores the samples of all other kinds. Each has a namespace, so no quota affects another. */
export function sampleWrites(samples: readonly Sample[]): readonly Write[] {
  return samples
    .filter(({ isDryRunOnly, resource }) => !isDryRunOnly && !MAIN_RESOURCES.includes(resource))
    .flatMap(({ name, collectionPath, object, status }) => [
      ...(collectionPath.includes('$NS') ? createNamespace(name) : []),
      ...create(collectionPath, name, { ...labelled(object), ...(status && { status }) }),
    ]);
}

/** One object of each main kind. `turn` selects its manifest and labels. */
function createEach(namespace: string, name: string, turn: number): Write[] {
  return Object.entries(OBJECTS.collections).flatMap(([collection, manifests]) => {
    // Cluster-scoped objects of the second namespace need other names.
    const prefix = collection.includes('$NS') || namespace === NAMESPACES[0] ? '' : 'c';
    const metadata = { name: prefix + name, labels: LABELS[turn % LABELS.length] ?? {} };
    return create(collection, namespace, { ...manifests[turn % manifests.length], metadata });
  });
}

function changeEach(name: string, labels: Json | undefined): Write[] {
  return Object.keys(OBJECTS.collections).map((collection) => {
    const resource = resourceOf(collection);
    const path = `${collection.replace('$NS', NAMESPACES[0])}/${name}`;
    return labels === undefined
      ? { resource, method: 'DELETE', path: `${path}?gracePeriodSeconds=0` }
      : { resource, method: 'PATCH', path, body: { metadata: { labels } } };
  });
}

/** Creates the main kinds' objects, moves some in and out of selections, and recreates one. */
export function historyWrites(): readonly Write[] {
  const [first, second] = NAMESPACES;
  return [
    ...NAMES.flatMap((name, i) => createEach(first, name, i)),
    ...NAMES.slice(2).flatMap((name, i) => createEach(second, name, NAMES.length + i)),
    ...changeEach('b', { app: 'db', n: '2' }),
    ...changeEach('a.b', undefined),
    ...changeEach('ab', undefined),
    ...createEach(first, 'a.b', 1),
    ...createEach(first, 'gone', 2),
    ...changeEach('gone', undefined),
    ...createEach(second, 'b', 2),
  ];
}

/** The life of one more object of each main kind, after which the state is as before. */
export function liveWrites(turn: number): readonly Write[] {
  return [
    ...createEach(NAMESPACES[0], 'ab', turn),
    ...changeEach('ab', { app: 'web', n: '5', step: 'one' }),
    ...changeEach('ab', { app: null, step: 'two' }),
    ...changeEach('ab', undefined),
  ];
}

/** The addresses of each Pod that has any. */
export function podAddresses(): readonly (readonly string[])[] {
  return Object.values(OBJECTS.collections)
    .flat()
    .map((manifest) => objectsAt(manifest, 'status', 'podIPs').map((each) => textAt(each, 'ip')))
    .filter((addresses) => addresses.length > 0);
}
