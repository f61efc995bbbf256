/** The objects that sequences write: each sample, with what discovery says of its resource. */
import { objectsAt, textAt, textsAt } from '../../../../apiserver/machinery/fields';
import type { FeatureGates } from '../../../../apiserver/features';
import type { JsonObject } from '../../../../apiserver/machinery/object';
import { mutate, type Mutation } from '../cases/mutations';
import { loadSamples, type Sample } from '../cases/samples';
import type { ObservedServer } from './observed-server';

/** A sample whose custom resources are in a group that all sequences share. */
export interface Target extends Sample {
  readonly verbs: readonly string[];
  /** The verbs of each subresource that can be written. */
  readonly subresources: Readonly<Record<string, readonly string[]>>;
  readonly isCustom: boolean;
  /** The other version of a custom resource that has two. */
  readonly otherVersion: string | undefined;
  /** Whether the server's own controllers write the object, in an order that is open. */
  readonly isControlled: boolean;
}

/** Sequences of one target that are this far apart may use the same addresses. */
export const TURNS = 20;

const CONNECTIONS: readonly string[] = ['exec', 'attach', 'portforward', 'proxy', 'log'];
const CONTROLLED: readonly string[] = ['customresourcedefinitions', 'apiservices'];

/** Stored, these would make the real server call an address, or repeat a CRD that is there. */
const LEFT_OUT: readonly string[] = [
  'apiservice-remote',
  'webhook-crd',
  'crd-converted',
  'crate-crd',
  'barrel-crd',
];

/** Loads the samples, and installs the CRDs of their custom resources. */
export async function loadTargets(
  server: ObservedServer,
  gates: FeatureGates,
): Promise<readonly Target[]> {
  const samples = [
    ...(await loadSamples(server, gates)),
    ...(await loadSamples(server, gates, 'sequences/samples')),
  ]
    .filter(({ name }) => !LEFT_OUT.includes(name))
    .map(inSharedGroup);
  await server.install(samples);
  return Promise.all(samples.map((sample) => discover(server, sample)));
}

/** A CRD for each sequence would take most of kube-apiserver's time. */
function inSharedGroup(sample: Sample): Sample {
  if (sample.prerequisites.length === 0) return sample;
  return JSON.parse(JSON.stringify(sample).replaceAll('$NS.example', 'shared.example')) as Sample;
}

async function discover(server: ObservedServer, sample: Sample): Promise<Target> {
  const { resource, collectionPath, prerequisites } = sample;
  const prefix = collectionPath.replace(/(\/namespaces\/\$NS)?\/[^/]+$/, '');
  const entries = objectsAt(await server.connection.json(prefix), 'resources').map(
    (each) => [textAt(each, 'name'), textsAt(each, 'verbs').toSorted()] as const,
  );
  const subresources = entries
    .filter(([name]) => name.startsWith(`${resource}/`))
    .map(([name, verbs]) => [name.slice(resource.length + 1), verbs] as const)
    .filter(([name]) => !CONNECTIONS.includes(name))
    .sort(([a], [b]) => a.localeCompare(b));
  const [, other] = objectsAt(prerequisites[0]?.body, 'spec', 'versions');
  return {
    ...sample,
    verbs: entries.find(([name]) => name === resource)?.[1] ?? [],
    subresources: Object.fromEntries(subresources),
    isCustom: prerequisites.length > 0,
    otherVersion: other && textAt(other, 'name'),
    isControlled: CONTROLLED.includes(resource),
  };
}

/** By sample, the changes that keep its object from affecting a sequence that runs beside it. */
const SEPARATIONS: Readonly<Record<string, (turn: number) => readonly Mutation[]>> = {
  service: (turn) => [
    { path: ['spec', 'clusterIP'], value: `10.96.0.${100 + turn}` },
    { path: ['spec', 'clusterIPs'], value: [`10.96.0.${100 + turn}`] },
  ],
  'service-balancer': (turn) => [
    { path: ['spec', 'ports', 0, 'nodePort'], value: 30_001 + 4 * turn },
    { path: ['spec', 'healthCheckNodePort'], value: 30_003 + 4 * turn },
  ],
  ipaddress: (turn) => [{ path: ['metadata', 'name'], value: `192.0.2.${100 + turn}` }],
  clusterrolebinding: () => [{ path: ['subjects', 0, 'name'], value: 'unreviewed' }],
  servicecidr: () => [{ path: ['spec', 'cidrs'], value: ['2001:db8::/112'] }],
  ingressclass: () => [{ path: ['metadata', 'annotations'], value: { note: 'text' } }],
};

/** The target's object with its status, for one of {@link TURNS} turns. */
export function manifestOf({ name, object, status }: Target, turn: number): JsonObject {
  const separations = SEPARATIONS[name]?.(turn) ?? [];
  return separations.reduce<JsonObject>((rest, each) => mutate(rest, each) as JsonObject, {
    ...object,
    status,
  });
}
