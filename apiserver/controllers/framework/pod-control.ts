/** Creates and deletes the Pods of a workload, with upstream's Events (k8s: PodControl). */
import { isApiError } from '../../machinery/status';
import type { Client } from './client';
import type { EventRecorder } from './event-recorder';
import type { Pod, PodTemplateSpec } from './generated/objects';
import { PODS, type Draft, type StoredObject } from './kinds';
import { isNamespaceTerminating } from './namespace-terminating';
import { controllerRef } from './objects';

/** A Pod that `owner` controls, with a name that the server generates from the owner's. */
export function podFromTemplate(owner: StoredObject, template: PodTemplateSpec): Draft<Pod> {
  const { labels, annotations, finalizers } = template.metadata ?? {};
  const { name, namespace } = owner.metadata;
  const ownerReferences = [controllerRef(owner)];
  return {
    metadata: {
      generateName: `${name}-`,
      namespace,
      labels,
      annotations,
      finalizers,
      ownerReferences,
    },
    spec: template.spec ?? { containers: [] },
  };
}

/** Creates a Pod and records the outcome on its owner. */
export async function createPod(
  client: Client,
  events: EventRecorder,
  owner: StoredObject,
  pod: Draft<Pod>,
): Promise<Pod> {
  try {
    const created = await client.create(PODS, pod);
    events.normal(owner, 'SuccessfulCreate', `Created pod: ${created.metadata.name}`);
    return created;
  } catch (error) {
    if (isApiError(error) && !isNamespaceTerminating(error)) {
      events.warning(owner, 'FailedCreate', `Error creating: ${error.message}`);
    }
    throw error;
  }
}

/** Deletes a Pod, unless it is gone, and records the outcome on its owner. */
export async function deletePod(
  client: Client,
  events: EventRecorder,
  owner: StoredObject,
  pod: Pod,
): Promise<void> {
  try {
    if (!(await client.delete(PODS, pod))) return;
    events.normal(owner, 'SuccessfulDelete', `Deleted pod: ${pod.metadata.name}`);
  } catch (error) {
    if (isApiError(error))
      events.warning(owner, 'FailedDelete', `Error deleting: ${error.message}`);
    throw error;
  }
}
