/** What a scenario is, and the parts from which the generators build one. */
import type {
  Affinity,
  Client,
  Kind,
  PodSpec,
  PodTemplateSpec,
} from '../../../apiserver/controllers';
import { objectAt } from '../../../apiserver/machinery/fields';
import type { JsonObject } from '../../../apiserver/machinery/object';
import type { Random } from '../../../base/ports/random';
import type { Invariant } from './invariants';
import type { ObjectSet } from './recorded-cluster';

/** What a user does, after which both clusters settle and are compared. */
export interface Step {
  /** Enough to repeat it by hand. */
  readonly title: string;
  readonly run: (client: Client, namespace: string, name?: string) => Promise<unknown>;
  readonly invariants?: readonly Invariant[];
  /** Repeated on both sides while they differ, for a status that Kubernetes updates lazily. */
  readonly refresh?: Step['run'];
  /** Whether the API may reject it, which both sides must then do. */
  readonly mayFail?: boolean;
  /** For a step whose outcome follows a timer: how long both sides must at least be watched. */
  readonly waitMs?: number;
  /** For a longer timer, before which both sides agree too: the state that both must reach. */
  readonly until?: (state: ObjectSet) => boolean;
}

/**
 * Yields the steps for one namespace. It may be endless: the test takes as many as it wants. The
 * Nodes are in `zone-a`, `zone-b` and `zone-c`.
 */
export type Scenario = (random: Random, nodes: readonly string[]) => Iterable<Step>;

/** The kubelet's rules, by image. A start takes a moment so that the steps of a rollout overlap. */
export const POD_RULES = [
  { match: { image: 'app' }, action: 'slow-start', ms: 30 },
  { match: { image: 'stuck' }, action: 'never-ready' },
  { match: { image: 'task' }, action: 'succeed', ms: 30 },
  { match: { image: 'endless' }, action: 'run' },
  { match: { image: 'failing' }, action: 'crash', exitCode: 3, ms: 30 },
  { match: { image: 'lingering' }, action: 'run' },
  { match: { image: 'lingering' }, action: 'slow-stop', ms: 3_600_000 },
  { match: { image: 'led' }, action: 'run' },
  { match: { image: 'led', name: 'web-0-*' }, action: 'succeed', ms: 500 },
] as const;

/** The name of each scenario's objects. */
export const NAME = 'web';
/** The labels of its Pods. */
export const LABELS = { app: NAME };
/** Selects them. */
export const SELECTOR = { matchLabels: LABELS };
/** The ports of its Service. */
export const PORTS = [{ name: 'http', port: 80, targetPort: 'http' }];
/** The label of a Node's zone. */
export const ZONE = 'topology.kubernetes.io/zone';
/** What a deletion can do with dependents. */
export const PROPAGATION_POLICIES = ['Background', 'Foreground', 'Orphan'];

/** Names the Nodes, so that a scheduler does not even examine those of other scenarios. */
export function onNodes(nodes: readonly string[]): Affinity {
  const nodeSelectorTerms = nodes.map((node) => ({
    matchFields: [{ key: 'metadata.name', operator: 'In' as const, values: [node] }],
  }));
  return {
    nodeAffinity: { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } },
  };
}

/** The claim templates of a StatefulSet. */
export function claimTemplates(names: readonly string[]): readonly JsonObject[] {
  const spec = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
  return names.map((name) => ({ metadata: { name }, spec }));
}

/** A template with one container. */
export function template(image: string, spec: Partial<PodSpec> = {}): PodTemplateSpec {
  const containers = [{ name: 'main', image, ports: [{ name: 'http', containerPort: 8080 }] }];
  return { metadata: { labels: LABELS }, spec: { containers, ...spec } };
}

/** A template for a Job. */
export function task(image: string): PodTemplateSpec {
  return template(image, { restartPolicy: 'Never' });
}

/** Creates an object. */
export function create(kind: Kind, spec: JsonObject, ...invariants: readonly Invariant[]): Step {
  return {
    title: `create ${kind.kind} ${JSON.stringify(spec)}`,
    run: (client, namespace, name = NAME) => {
      const object = { metadata: { namespace, name }, spec };
      return client.create(kind, object);
    },
    invariants,
  };
}

/** Creates an object, or replaces the fields that an earlier call has set. */
export function apply(kind: Kind, fields: JsonObject): Step {
  return {
    title: `apply ${kind.kind} ${JSON.stringify(fields)}`,
    run: (client, namespace) => {
      const metadata = { ...objectAt(fields, 'metadata'), namespace, name: NAME };
      const body = { apiVersion: kind.apiVersion, kind: kind.kind, ...fields, metadata };
      return client.patch(kind, { metadata }, body, { type: 'apply' });
    },
  };
}

/** Changes an object's spec with a merge patch. */
export function patch(kind: Kind, spec: JsonObject, ...invariants: readonly Invariant[]): Step {
  return {
    title: `patch ${kind.kind} ${JSON.stringify(spec)}`,
    run: (client, namespace) =>
      client.patch(kind, { metadata: { namespace, name: NAME } }, { spec }),
    invariants,
  };
}

/** Deletes an object. */
export function remove(kind: Kind, propagationPolicy: string): Step {
  return {
    title: `delete ${kind.kind} ${propagationPolicy}`,
    run: (client, namespace, name = NAME) =>
      client.delete(kind, { metadata: { namespace, name } }, { propagationPolicy }),
  };
}

/** Makes a step of {@link create} or {@link remove} act on the object with another name. */
export function named(name: string, step: Step): Step {
  return {
    title: `${name}: ${step.title}`,
    run: (client, namespace) => step.run(client, namespace, name),
  };
}

/** Deletes the objects that a label selector matches, and then their dependents. */
export function deleteAll(kind: Kind, labelSelector = ''): Step {
  return {
    title: `delete ${kind.resource} ${labelSelector}`,
    run: async (client, namespace) => {
      for (const object of await client.list(kind, { namespace, labelSelector })) {
        await client.delete(kind, object, { propagationPolicy: 'Background' });
      }
    },
  };
}

/** Several steps without a pause. */
export function together(...steps: readonly Step[]): Step {
  return {
    title: steps.map(({ title }) => title).join('; '),
    run: async (client, namespace) => {
      for (const { run } of steps) await run(client, namespace);
    },
    invariants: steps.flatMap(({ invariants = [] }) => invariants),
  };
}
