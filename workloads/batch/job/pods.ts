/** The Pods of a Job: how one is made, and what it says about its index and its end. */
import {
  conditionOf,
  podFromTemplate,
  type Container,
  type Draft,
  type Job,
  type Pod,
} from '../../../apiserver/controllers';
import { timeOf } from '../times';

/** Keeps a Pod until its Job has counted it. */
export const TRACKING_FINALIZER = 'batch.kubernetes.io/job-tracking';

const INDEX = 'batch.kubernetes.io/job-completion-index';
const COUNTED_FAILURES = 'batch.kubernetes.io/job-index-failure-count';
const IGNORED_FAILURES = 'batch.kubernetes.io/job-index-ignored-failure-count';
const INDEX_VARIABLE = 'JOB_COMPLETION_INDEX';
/** The API server cuts a longer `generateName`, which would lose the index. */
const PREFIX_LENGTH_MAX = 58;

/** How often an index has failed. Each Pod carries the numbers of its predecessors. */
export interface IndexFailures {
  readonly counted: number;
  readonly ignored: number;
}

/** Whether the Job has yet to count the Pod. */
export function isTracked(pod: Pod): boolean {
  return pod.metadata.finalizers?.includes(TRACKING_FINALIZER) === true;
}

/** Whether the Job leaves a deleted Pod time to stop before it counts and replaces it. */
export function awaitsTermination({ spec }: Job): boolean {
  return spec.podReplacementPolicy === 'Failed' || spec.podFailurePolicy !== undefined;
}

/** Undefined while the Pod runs. */
export function outcomeOf(job: Job, pod: Pod): 'succeeded' | 'failed' | undefined {
  if (pod.status.phase === 'Succeeded') return 'succeeded';
  const isGivenUp = pod.metadata.deletionTimestamp !== undefined && !awaitsTermination(job);
  return pod.status.phase === 'Failed' || isGivenUp ? 'failed' : undefined;
}

/** Undefined if the Pod has no index that the Job has. */
export function indexOf({ spec }: Job, pod: Pod): number | undefined {
  const index = numberIn(pod, INDEX);
  return index !== undefined && index < (spec.completions ?? 0) ? index : undefined;
}

/** The failures of the Pod's index before this Pod. */
export function earlierFailures(pod: Pod): IndexFailures {
  return {
    counted: numberIn(pod, COUNTED_FAILURES) ?? 0,
    ignored: numberIn(pod, IGNORED_FAILURES) ?? 0,
  };
}

/** When the Pod ended, from the most exact evidence that it has. */
export function finishedAtMs(pod: Pod): number {
  const { containerStatuses = [], initContainerStatuses = [] } = pod.status;
  const endsOf = (statuses: typeof containerStatuses): (number | undefined)[] =>
    statuses.map(({ state }) => timeOf(state?.terminated?.finishedAt));
  const ends = endsOf(containerStatuses);
  if (ends.length > 0 && ends.every((end) => end !== undefined)) {
    return Math.max(...ends, ...endsOf(initContainerStatuses).map((end) => end ?? 0));
  }
  const ready = conditionOf(pod, 'Ready');
  const unreadyMs = ready?.status === 'False' ? timeOf(ready.lastTransitionTime) : undefined;
  const { deletionTimestamp, deletionGracePeriodSeconds = 0, creationTimestamp } = pod.metadata;
  const deadlineMs = timeOf(deletionTimestamp);
  const deletedMs = deadlineMs && deadlineMs - deletionGracePeriodSeconds * 1000;
  return unreadyMs ?? deletedMs ?? timeOf(creationTimestamp) ?? 0;
}

/** A Pod of a Job without indexes. */
export function newPod(job: Job): Draft<Pod> {
  const pod = podFromTemplate(job, job.spec.template);
  const finalizers = [...new Set(pod.metadata.finalizers).add(TRACKING_FINALIZER)];
  return { ...pod, metadata: { ...pod.metadata, finalizers } };
}

export function newIndexedPod(job: Job, index: number, failures: IndexFailures): Draft<Pod> {
  const { metadata, spec } = newPod(job);
  const suffix = `-${index}-`;
  const annotations: Record<string, string> = { ...metadata.annotations, [INDEX]: String(index) };
  if (job.spec.backoffLimitPerIndex !== undefined) {
    annotations[COUNTED_FAILURES] = String(failures.counted);
    if (failures.ignored > 0) annotations[IGNORED_FAILURES] = String(failures.ignored);
  }
  return {
    metadata: {
      ...metadata,
      generateName: job.metadata.name.slice(0, PREFIX_LENGTH_MAX - suffix.length) + suffix,
      labels: { ...metadata.labels, [INDEX]: String(index) },
      annotations,
    },
    spec: {
      ...spec,
      hostname: `${job.metadata.name}-${index}`,
      containers: spec?.containers.map(withIndexVariable) ?? [],
      initContainers: spec?.initContainers?.map(withIndexVariable),
    },
  };
}

function withIndexVariable(container: Container): Container {
  const { env = [] } = container;
  if (env.some(({ name }) => name === INDEX_VARIABLE)) return container;
  const valueFrom = { fieldRef: { fieldPath: `metadata.labels['${INDEX}']` } };
  return { ...container, env: [...env, { name: INDEX_VARIABLE, valueFrom }] };
}

function numberIn(pod: Pod, annotation: string): number | undefined {
  const text = pod.metadata.annotations?.[annotation] ?? '';
  return /^\d+$/.test(text) ? Number(text) : undefined;
}
