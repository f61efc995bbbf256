/**
 * Deletes the objects of a CRD that is being deleted, then removes the CRD's finalizer (K87, K89).
 * Otherwise the objects would stay in the store and reappear with the next CRD of that name.
 *
 *   definition marked ─► delete all objects ─► any left? ── no ──► finalizer removed ─► gone
 *                              ▲                  │ yes, with finalizers of their own
 *                              └── one is gone ◄──┘
 */
import { hasCondition, withCondition, type DefinitionCondition } from '../crd/schema';
import { objectAt } from '../machinery/fields';
import { groupResourceName } from '../machinery/object';
import { formatTime } from '../machinery/time';
import { DEFINITION_FINALIZER, type ResourceDefinition } from '../registry';
import { deleteInPages, readMetadata } from './collection-pages';
import { DEFINITIONS } from './definitions';
import {
  keyOf,
  watchChanges,
  type Client,
  type Controller,
  type ControllerContext,
  type StoredObject,
} from './framework';
import { collectionPath, laneOf } from './resource-table';

/** Objects are often deleted in bursts, so one delayed check covers a whole burst. */
const LOOK_AGAIN_MS = 50;

const IN_PROGRESS: DefinitionCondition = {
  type: 'Terminating',
  status: 'True',
  reason: 'InstanceDeletionInProgress',
  message: 'CustomResource deletion is in progress',
};

const COMPLETED: DefinitionCondition = {
  type: 'Terminating',
  status: 'False',
  reason: 'InstanceDeletionCompleted',
  message: 'removed all instances',
};

const NEVER_ESTABLISHED: DefinitionCondition = {
  ...COMPLETED,
  reason: 'NeverEstablished',
  message: 'resource was never established',
};

export function definitionRemoval(context: ControllerContext): Controller {
  const { client, resources, queue } = context;
  /** CRDs that wait for their objects' finalizers, or for their resource to be served. */
  const held = new Set<string>();
  return {
    watches: [
      watchChanges(DEFINITIONS, (_, current) =>
        current?.metadata.deletionTimestamp === undefined ? [] : [keyOf(current)],
      ),
    ],
    observes: {
      concerns: (resource) => resource.custom !== undefined,
      deleted(resource) {
        const name = groupResourceName(resource);
        if (held.has(name)) queue.addAfter(name, LOOK_AGAIN_MS);
      },
      listed(resource) {
        if (held.has(groupResourceName(resource))) queue.add(groupResourceName(resource));
      },
    },
    workers: 5,
    async reconcile(name) {
      held.delete(name);
      // Read consistently: a new CRD of this name must not lose its objects.
      const definition = await client.get(DEFINITIONS, name);
      if (definition?.metadata.deletionTimestamp === undefined) return;
      const { finalizers: all = [], resourceVersion } = definition.metadata;
      if (!all.includes(DEFINITION_FINALIZER)) return;
      held.add(name);
      const resource = resources
        .all()
        .find((each) => each.custom !== undefined && groupResourceName(each) === name);
      // Objects may exist that this server cannot reach, at least not yet.
      if (resource === undefined && hasCondition(definition, 'Established')) return;
      await queue.moveToLane(name, resource && laneOf([resource]));
      // Without a resource it was never established: there cannot be objects.
      if (resource !== undefined && !(await deleteObjects(client, resource))) {
        await report(context, definition, IN_PROGRESS);
        return;
      }
      held.delete(name);
      // The informer ends with the CRD, and must first tell the garbage collector what is gone.
      await context.relist(name);
      const finalizers = all.filter((each) => each !== DEFINITION_FINALIZER);
      const body = { metadata: { resourceVersion, finalizers } };
      const rest = await client.patch(DEFINITIONS, definition, body);
      const isKept = finalizers.length > 0 || (rest.metadata.deletionGracePeriodSeconds ?? 0) > 0;
      if (isKept) await report(context, rest, resource ? COMPLETED : NEVER_ESTABLISHED);
    },
  };
}

/** Sets the condition of a CRD that stays for now. */
async function report(
  { client, clock }: ControllerContext,
  definition: StoredObject,
  condition: DefinitionCondition,
): Promise<void> {
  const changed = withCondition(definition, condition, formatTime(clock.wallMs()));
  if (changed === definition) return;
  const { resourceVersion } = definition.metadata;
  const { conditions } = objectAt(changed, 'status');
  const body = { metadata: { resourceVersion }, status: { conditions } };
  await client.patch(DEFINITIONS, definition, body, { subresource: 'status' });
}

/** Deletes all objects, namespace by namespace. Returns true if none is left. */
async function deleteObjects(client: Client, resource: ResourceDefinition): Promise<boolean> {
  const namespaces = await namespacesWithObjects(client, resource);
  for (const namespace of namespaces) {
    await deleteInPages(client, collectionPath(resource, namespace), { unadmitted: 'true' });
  }
  return namespaces.size === 0 || (await namespacesWithObjects(client, resource)).size === 0;
}

async function namespacesWithObjects(
  client: Client,
  resource: ResourceDefinition,
): Promise<ReadonlySet<string | undefined>> {
  const found = new Set<string | undefined>();
  await readMetadata(client, collectionPath(resource), ({ metadata }) =>
    found.add(metadata.namespace),
  );
  return found;
}
