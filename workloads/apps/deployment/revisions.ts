/** Builds the ReplicaSets of a Deployment and the annotations of `kubectl rollout`. Pure. */
import {
  controllerRef,
  type Deployment,
  type Draft,
  type PodTemplateSpec,
  type ReplicaSet,
} from '../../../apiserver/controllers';
import { sameJson } from '../../../apiserver/machinery/json';
import { byAge } from '../order';
import { templateHash, withUnsetTimestamps } from '../template-hash';
import {
  boundsOf,
  DESIRED_REPLICAS,
  MAX_REPLICAS,
  reachableSize,
  sizeOf,
  type Rollout,
} from './sizes';

/** The annotation with a ReplicaSet's revision number. A Deployment has that of its current one. */
export const REVISION = 'deployment.kubernetes.io/revision';
/** The numbers that a ReplicaSet had before rollbacks made it current again. */
const REVISION_HISTORY = 'deployment.kubernetes.io/revision-history';
const REVISION_HISTORY_LENGTH_MAX = 2000;
const HASH_LABEL = 'pod-template-hash';
const NAME_LENGTH_MAX = 253;

const NOT_INHERITED: ReadonlySet<string> = new Set([
  'kubectl.kubernetes.io/last-applied-configuration',
  'deprecated.deployment.rollback.to',
  REVISION,
  REVISION_HISTORY,
  DESIRED_REPLICAS,
  MAX_REPLICAS,
]);

type Annotations = Readonly<Record<string, string>>;

function withHash(template: PodTemplateSpec | undefined, hash: string): PodTemplateSpec {
  const labels = { ...template?.metadata?.labels, [HASH_LABEL]: hash };
  return withUnsetTimestamps({ ...template, metadata: { ...template?.metadata, labels } });
}

/** Finds the current ReplicaSet by its template, so one with a foreign hash is recognized too. */
export function rolloutOf(deployment: Deployment, owned: readonly ReplicaSet[]): Rollout {
  const wanted = withHash(deployment.spec.template, '');
  const sets = owned.toSorted(byAge);
  const current = sets.find((set) => sameJson(withHash(set.spec.template, ''), wanted));
  return { deployment, current, old: sets.filter((set) => set !== current) };
}

/** A 64-bit integer; 0 for any other text. */
function revisionOf({ metadata }: ReplicaSet): bigint {
  const text = metadata.annotations?.[REVISION] ?? '';
  const revision = /^[-+]?\d+$/.test(text) ? BigInt(text) : 0n;
  return BigInt.asIntN(64, revision) === revision ? revision : 0n;
}

function nextRevision({ old }: Rollout): bigint {
  return 1n + old.map(revisionOf).reduce((highest, each) => (each > highest ? each : highest), 0n);
}

function inherited({ metadata }: Deployment): Annotations {
  const annotations = Object.entries(metadata.annotations ?? {});
  return Object.fromEntries(annotations.filter(([key]) => !NOT_INHERITED.has(key)));
}

function sizeAnnotations(deployment: Deployment): Annotations {
  const { desired, totalMax } = boundsOf(deployment);
  return { [DESIRED_REPLICAS]: String(desired), [MAX_REPLICAS]: String(totalMax) };
}

/** Returns the ReplicaSet for a template that has none yet. */
export function newReplicaSet(rollout: Rollout): Draft<ReplicaSet> {
  const { deployment } = rollout;
  const { metadata, spec, status } = deployment;
  const hash = templateHash(spec.template, status.collisionCount ?? 0);
  const template = withHash(spec.template, hash);
  const matchLabels = { ...spec.selector.matchLabels, [HASH_LABEL]: hash };
  return {
    metadata: {
      name: `${metadata.name.slice(0, NAME_LENGTH_MAX - hash.length - 1)}-${hash}`,
      namespace: metadata.namespace,
      labels: template.metadata?.labels,
      annotations: {
        ...inherited(deployment),
        ...sizeAnnotations(deployment),
        [REVISION]: String(nextRevision(rollout)),
      },
      ownerReferences: [controllerRef(deployment)],
    },
    spec: {
      replicas: reachableSize(rollout),
      minReadySeconds: spec.minReadySeconds,
      selector: { ...spec.selector, matchLabels },
      template,
    },
  };
}

/** Returns the current ReplicaSet with the highest revision and what it inherits. */
export function asLatest(current: ReplicaSet, rollout: Rollout): ReplicaSet {
  const { deployment } = rollout;
  const annotations = { ...current.metadata.annotations, ...inherited(deployment) };
  const revision = nextRevision(rollout);
  const former = annotations[REVISION];
  if (revisionOf(current) < revision) {
    annotations[REVISION] = String(revision);
    if (former !== undefined) {
      annotations[REVISION_HISTORY] = historyWith(annotations[REVISION_HISTORY], former);
    }
  }
  return {
    ...current,
    metadata: { ...current.metadata, annotations },
    spec: { ...current.spec, minReadySeconds: deployment.spec.minReadySeconds },
  };
}

function historyWith(history: string | undefined, revision: string): string {
  const text = history === undefined ? revision : `${history},${revision}`;
  const excess = text.length - REVISION_HISTORY_LENGTH_MAX;
  return excess > 0 ? text.slice(text.indexOf(',', excess - 1) + 1) : text;
}

/** Returns the ReplicaSet with another size. */
export function resized(set: ReplicaSet, replicas: number, deployment: Deployment): ReplicaSet {
  const annotations = { ...set.metadata.annotations, ...sizeAnnotations(deployment) };
  return { ...set, metadata: { ...set.metadata, annotations }, spec: { ...set.spec, replicas } };
}

/** Returns the old ReplicaSets beyond the history limit that are known to be empty. */
export function expiredSets({ deployment, old }: Rollout): ReplicaSet[] {
  const history = old
    .filter(({ metadata }) => metadata.deletionTimestamp === undefined)
    .sort((a, b) => Number(revisionOf(a) - revisionOf(b)));
  const excess = history.length - (deployment.spec.revisionHistoryLimit ?? Infinity);
  return history
    .slice(0, Math.max(0, excess))
    .filter((set) => sizeOf(set) === 0 && set.status.replicas === 0)
    .filter(({ metadata, status }) => status.observedGeneration === metadata.generation);
}
