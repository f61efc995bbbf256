/**
 * Eviction (K46): deletes a pod unless a PodDisruptionBudget forbids it. A disruption controller
 * records the allowed disruptions in the budget's status. If no such controller runs, a budget
 * that covers a running pod is never up to date and so allows nothing, as in Kubernetes.
 *
 *   pending, finished or marked ───────────────────► delete
 *   running ─► budgets: none ──────────────────────► delete
 *                       one, allows a disruption ──► note it in the budget ─► delete
 *                       one, allows none ──────────► 429
 *                       several ───────────────────► 500
 */
import { API_SERVER_USER } from '../../auth';
import { objectAt } from '../../machinery/fields';
import { isJsonObject } from '../../machinery/json';
import type { Json, KubernetesObject } from '../../machinery/object';
import { ApiError, isApiError, resourceVersionConflict, uidConflict } from '../../machinery/status';
import { wholeList, type StoredObject } from '../../storage';
import type { DeletionRequest } from '../delete-object';
import type { Proposal } from '../proposal';
import type { RegistryStore } from '../registry-store';
import type { WriteContext } from '../store-parts';
import { withStatusCondition } from './conditions';
import { covers, evictionDenied, isFreeToEvict, withDisruption } from './disruptions';

/** The stores and the current time that an eviction needs. */
export interface EvictionParts {
  readonly pods: RegistryStore;
  readonly budgets: RegistryStore;
  /** RFC 3339. */
  readonly now: string;
}

/** Deletes a pod if its disruption budget allows that, and returns its last or marked state. */
export async function evictPod(
  parts: EvictionParts,
  name: string,
  request: DeletionRequest,
  context: WriteContext,
): Promise<StoredObject> {
  const at = { namespace: context.namespace, name };
  const pod = await parts.pods.get(at, { kind: 'consistent' }, context.signal);
  const plain = { ...context, subresource: '' };
  // A marked pod stays marked, so only its uid matters.
  if (pod.object.metadata.deletionTimestamp !== undefined) {
    const { uid = pod.object.metadata.uid } = request.preconditions;
    const preconditions = { ...request.preconditions, uid };
    return markAndDelete(parts, name, { ...request, preconditions }, plain);
  }
  if (isIdle(pod.object)) {
    return deleteAsSeen(parts, pod, request, plain);
  }
  const budgets = await budgetsOf(parts, pod.object, plain);
  const [budget] = budgets;
  if (budgets.length > 1) {
    const message =
      'This pod has more than one PodDisruptionBudget, which the eviction subresource does not ' +
      'support.';
    throw new ApiError({ code: 500, reason: '', message });
  }
  if (budget === undefined) return markAndDelete(parts, name, request, plain);
  if (isFreeToEvict(pod.object, budget)) return deleteAsSeen(parts, pod, request, plain);
  await spend(parts, budget, name, plain);
  return markAndDelete(parts, name, request, plain);
}

/** Whether the pod is not running. */
function isIdle({ status }: KubernetesObject): boolean {
  const phase = isJsonObject(status) ? status['phase'] : undefined;
  return IDLE_PHASES.has(phase);
}

const IDLE_PHASES: ReadonlySet<Json | undefined> = new Set(['Pending', 'Succeeded', 'Failed']);

/** Deletes the pod only at the revision that was checked: it may have started running since. */
async function deleteAsSeen(
  parts: EvictionParts,
  { object, resourceVersion }: StoredObject,
  request: DeletionRequest,
  context: WriteContext,
): Promise<StoredObject> {
  const { preconditions } = request;
  const asSeen = {
    ...request,
    preconditions: {
      ...preconditions,
      resourceVersion: preconditions.resourceVersion ?? resourceVersion,
    },
  };
  try {
    return await markAndDelete(parts, object.metadata.name ?? '', asSeen, context);
  } catch (error) {
    const isOtherPod = (preconditions.uid ?? object.metadata.uid) !== object.metadata.uid;
    const isClientConflict = isOtherPod || preconditions.resourceVersion !== undefined;
    if (isClientConflict || !isApiError(error, 'Conflict')) throw error;
    throw evictionDenied('The pod has changed meanwhile.', 1);
  }
}

const DISRUPTION_TARGET = {
  type: 'DisruptionTarget',
  status: 'True',
  reason: 'EvictionByEvictionAPI',
  message: 'Eviction API: evicting',
};

/** The condition tells controllers, such as that of Jobs, why the pod ends. */
async function markAndDelete(
  { pods, now }: EvictionParts,
  name: string,
  request: DeletionRequest,
  context: WriteContext,
): Promise<StoredObject> {
  let { preconditions } = request;
  if (!context.isDryRun) {
    const apply = (pod: KubernetesObject = { metadata: {} }): Promise<Proposal> => {
      checkPreconditions(pod, request);
      const status = withStatusCondition(objectAt(pod, 'status'), DISRUPTION_TARGET, now);
      return Promise.resolve({ object: { ...pod, status } });
    };
    const { stored } = await pods.update(
      name,
      { target: 'status', mayCreate: false, hasOwners: true, apply },
      context,
    );
    if (preconditions.resourceVersion !== undefined) {
      preconditions = { ...preconditions, resourceVersion: stored.resourceVersion };
    }
  }
  return (await pods.delete(name, { ...request, preconditions }, context)).stored;
}

function checkPreconditions(
  { metadata }: KubernetesObject,
  { preconditions }: DeletionRequest,
): void {
  for (const field of ['uid', 'resourceVersion'] as const) {
    const stored = metadata[field] ?? '';
    const precondition = preconditions[field] ?? stored;
    if (precondition === stored) continue;
    const conflictOf = field === 'uid' ? uidConflict : resourceVersionConflict;
    throw conflictOf({ group: '', resource: 'Pod' }, metadata.name ?? '', { precondition, stored });
  }
}

async function budgetsOf(
  { budgets }: EvictionParts,
  pod: KubernetesObject,
  context: WriteContext,
): Promise<readonly KubernetesObject[]> {
  const { namespace, signal } = context;
  const { items } = await budgets.list({ ...wholeList({ kind: 'consistent' }, namespace), signal });
  return items.map(({ object }) => object).filter((budget) => covers(budget, pod));
}

/** Takes one disruption from the budget; a lost race is decided again on the stored budget. */
async function spend(
  { budgets, now }: EvictionParts,
  { metadata }: KubernetesObject,
  pod: string,
  context: WriteContext,
): Promise<void> {
  // Kubernetes writes as a client of itself, and for a dry run only checks the budget.
  const store = context.isDryRun ? budgets.withoutAdmission() : budgets;
  await store.update(
    metadata.name ?? '',
    {
      target: 'status',
      mayCreate: false,
      apply: (budget = { metadata }) =>
        Promise.resolve({ object: withDisruption(budget, pod, now) }),
    },
    {
      ...context,
      user: API_SERVER_USER,
      verb: 'update',
      warn: () => undefined,
      subresource: 'status',
      fieldManager: 'kube-apiserver',
      options: {},
    },
  );
}
