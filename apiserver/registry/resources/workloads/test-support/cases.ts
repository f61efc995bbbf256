/**
 * Reads `cases/*.yaml`. A case creates a minimal object with some changes, may then patch it, and
 * says what the last response holds. Causes and warnings are those of kube-apiserver up to 1.36,
 * and follow the source for later versions.
 */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { parse } from 'yaml';
import { isAtLeast, KUBERNETES_VERSIONS, type KubernetesVersion } from '../../../../features';
import { applyMergePatch } from '../../../../machinery/merge-patch';
import type { JsonObject } from '../../../../machinery/object';

/** An object to create, patches to apply to it, and the expected last response. */
export interface WorkloadCase extends Verdict {
  /** Pod, if left out. */
  readonly kind?: string;
  readonly metadata?: JsonObject;
  /** Merged into the minimal spec. */
  readonly spec?: JsonObject;
  /** Merged into the one container. */
  readonly container?: JsonObject;
  /** Strategic merge patches; `via` names a subresource, and a status goes to `/status`. */
  readonly patches?: readonly (JsonObject & { readonly via?: string })[];
  /** The verdicts of older versions, each by the last version that gives it. Null skips those. */
  readonly upTo?: Readonly<Partial<Record<KubernetesVersion, Verdict | null>>>;
}

/** What the last response of a case holds. */
export interface Verdict {
  /** `field Reason`, sorted. Without causes, the write succeeds. */
  readonly causes?: readonly string[];
  readonly warnings?: readonly string[];
  /** Values in the response by their dotted path; null stands for an absent one. */
  readonly has?: JsonObject;
}

/** The verdict of a version on a case, or null if the case does not apply to it. */
export function verdictIn(one: WorkloadCase, version: KubernetesVersion): Verdict | null {
  const { upTo = {} } = one;
  const last = KUBERNETES_VERSIONS.find((each) => each in upTo && isAtLeast(each, version));
  return last === undefined ? one : (upTo[last] ?? null);
}

/** A request of a case. */
export interface CaseRequest {
  readonly method: 'POST' | 'PATCH';
  readonly path: string;
  readonly body: JsonObject;
}

/** All cases by name. */
export function readCases(): readonly (readonly [string, WorkloadCase])[] {
  const folder = join(__dirname, 'cases');
  return readdirSync(folder).flatMap((file) =>
    Object.entries(parse(readFileSync(join(folder, file), 'utf8')) as Record<string, WorkloadCase>),
  );
}

function minimalSpecs(
  container: JsonObject | undefined,
): Readonly<Record<string, readonly [apiVersion: string, spec: JsonObject]>> {
  const pod = { containers: [{ name: 'c', image: 'i', ...container }] };
  const labels = { app: 'a' };
  const template = { metadata: { labels }, spec: pod };
  const selecting = { selector: { matchLabels: labels }, template };
  const job = { template: { ...template, spec: { ...pod, restartPolicy: 'Never' } } };
  const scaleTargetRef = { apiVersion: 'apps/v1', kind: 'Deployment', name: 'd' };
  const requests = [{ name: 'r', exactly: { deviceClassName: 'c' } }];
  const pool = { name: 'p', resourceSliceCount: 1 };
  return {
    Pod: ['v1', { ...pod, automountServiceAccountToken: false }],
    ReplicationController: ['v1', { template }],
    Deployment: ['apps/v1', selecting],
    DaemonSet: ['apps/v1', selecting],
    ReplicaSet: ['apps/v1', selecting],
    StatefulSet: ['apps/v1', selecting],
    Job: ['batch/v1', job],
    CronJob: ['batch/v1', { schedule: '@daily', jobTemplate: { spec: job } }],
    HorizontalPodAutoscaler: ['autoscaling/v2', { scaleTargetRef, maxReplicas: 3 }],
    PodDisruptionBudget: ['policy/v1', {}],
    DeviceClass: ['resource.k8s.io/v1', {}],
    ResourceClaim: ['resource.k8s.io/v1', { devices: { requests } }],
    ResourceSlice: ['resource.k8s.io/v1', { driver: 'd', pool, allNodes: true }],
  };
}

/** The requests of a case, whose object gets `defaultName` unless it has a name. */
export function requestsOf(one: WorkloadCase, defaultName: string): readonly CaseRequest[] {
  const { kind = 'Pod', patches = [] } = one;
  const minimal = minimalSpecs(one.container)[kind];
  if (minimal === undefined) throw new Error(`no minimal spec for ${kind}`);
  const [apiVersion, spec] = minimal;
  const root = apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`;
  const scope = ['DeviceClass', 'ResourceSlice'].includes(kind) ? '' : '/namespaces/default';
  const path = `${root}${scope}/${kind.toLowerCase()}${kind.endsWith('s') ? 'es' : 's'}`;
  const metadata = { name: defaultName, ...one.metadata };
  return [
    { method: 'POST', path, body: { metadata, spec: applyMergePatch(spec, one.spec ?? {}) } },
    ...patches.map(({ via, ...body }): CaseRequest => {
      const subresource = via ?? ('status' in body ? 'status' : undefined);
      const suffix = subresource === undefined ? '' : `/${subresource}`;
      return { method: 'PATCH', path: `${path}/${metadata.name}${suffix}`, body };
    }),
  ];
}
