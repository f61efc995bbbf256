/** What a scenario is, and the parts from which the generators build one. */
import type { Client, Kind, PodSpec, PodTemplateSpec } from '../../apiserver/controllers';
import type { JsonObject } from '../../apiserver/machinery/object';
import type { Random } from '../../base/ports/random';
import type { Invariant } from './invariants';
import type { ObjectSet } from './recorded-cluster';

/** What a user does, after which both clusters settle and are compared. */
export interface Step {
  /** Enough to repeat it by hand. */
  readonly title: string;
  readonly run: (client: Client, namespace: string) => Promise<unknown>;
  readonly invariants?: readonly Invariant[];
  /** For a step whose outcome follows a timer: how long both sides must at least be watched. */
  readonly waitMs?: number;
  /** For a longer timer, before which both sides agree too: the state that both must reach. */
  readonly until?: (state: ObjectSet) => boolean;
}

/** Yields the steps for one namespace. It may be endless: the test takes as many as it wants. */
export type Scenario = (random: Random) => Iterable<Step>;

/** The kubelet's rules, by image. A start takes a moment so that the steps of a rollout overlap. */
export const POD_RULES = [
  { match: { image: 'app' }, action: 'slow-start', ms: 30 },
  { match: { image: 'stuck' }, action: 'never-ready' },
  { match: { image: 'task' }, action: 'succeed', ms: 30 },
  { match: { image: 'endless' }, action: 'run' },
  { match: { image: 'failing' }, action: 'crash', exitCode: 3, ms: 30 },
  { match: { image: 'led' }, action: 'run' },
  { match: { image: 'led', name: 'web-0-*' }, action: 'succeed', ms: 500 },
] as const;

/** The name of each scenario's objects. */
export const NAME = 'web';
/** The labels of its Pods. */
export const LABELS = { app: NAME };
/** Selects them. */
export const SELECTOR = { matchLabels: LABELS };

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
    run: (client, namespace) => {
      const object = { metadata: { namespace, name: NAME }, spec };
      return client.create(kind, object);
    },
    invariants,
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
    run: (client, namespace) =>
      client.delete(kind, { metadata: { namespace, name: NAME } }, { propagationPolicy }),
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
