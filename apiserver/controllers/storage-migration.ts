/**
 * Carries out StorageVersionMigrations. A write without a change stores an object in its storage
 * version. A CRD then lists only that version as stored.
 */
import { withCondition } from '../crd/schema';
import { isTrueAt, objectAt, objectsAt, textAt } from '../machinery/fields';
import { apiVersionOf, groupResourceName, type KubernetesObject } from '../machinery/object';
import { isApiError } from '../machinery/status';
import { formatTime, parseTime } from '../machinery/time';
import type { ResourceDefinition } from '../registry';
import { readPages } from './collection-pages';
import { DEFINITIONS } from './definitions';
import {
  conditionOf,
  kindOf,
  type Client,
  type Controller,
  type ControllerContext,
  type StorageVersionMigration as Migration,
} from './framework';
import { collectionPath, laneOf, objectPath, UNCONVERTED } from './resource-table';

const MIGRATIONS = kindOf<Migration>(
  'storagemigration.k8s.io/v1',
  'StorageVersionMigration',
  'storageversionmigrations',
);

/** A migration may be created before its CRD is established. */
const RESOURCE_WAIT_MS = 60_000;

type State = 'Running' | 'Succeeded' | 'Failed';

/** The `storage-migration` controller. After a retry or a new term, a migration begins again. */
export function storageMigration(context: ControllerContext): Controller {
  const { client, clock, queue, resources } = context;
  const migrations = context.lister(MIGRATIONS);
  return {
    for: MIGRATIONS,
    async reconcile(key) {
      const found = migrations.get(key);
      if (found === undefined || is(found, 'Succeeded') || is(found, 'Failed')) return undefined;
      const name = groupResourceName(found.spec.resource);
      const served = resources.served().find((each) => groupResourceName(each) === name);
      const resource = served && resources.ofKind(apiVersionOf(served), served.kind);
      if (resource === undefined) {
        const ageMs = clock.wallMs() - (parseTime(found.metadata.creationTimestamp) ?? 0);
        if (ageMs < RESOURCE_WAIT_MS) return { requeueAfterMs: 1000 };
        await report(context, found, 'Failed', `the resource ${name} does not exist`);
        return undefined;
      }
      await queue.moveToLane(key, laneOf([resource]));
      const generation = await reportInDefinition(context, resource, 'Running');
      const query = { ...UNCONVERTED, limit: '1' };
      const list = await client.send({ method: 'GET', path: collectionPath(resource), query });
      const status = {
        resourceVersion: textAt(list, 'metadata', 'resourceVersion'),
        ...found.status,
      };
      const running = is(found, 'Running')
        ? found
        : await report(context, { ...found, status }, 'Running');
      const failure = await rewriteAll(client, resource);
      const outcome = failure === undefined ? 'Succeeded' : 'Failed';
      await reportInDefinition(context, resource, outcome, generation);
      await report(context, running, outcome, failure);
      return undefined;
    },
  };
}

function is(migration: Migration, state: State): boolean {
  return conditionOf(migration, state)?.status === 'True';
}

/** Returns why an object was rejected, if one was. Throws the errors that a retry may cure. */
async function rewriteAll(
  client: Client,
  resource: ResourceDefinition,
): Promise<string | undefined> {
  const rewrite = async ({ metadata }: KubernetesObject): Promise<void> => {
    // An apply would fail for ever on an object with a manager of a removed version.
    const body = { metadata: { uid: metadata.uid } };
    const query = { fieldManager: 'keelson-storage-migration' };
    const path = objectPath(resource, metadata);
    try {
      await client.send({ method: 'PATCH', patchType: 'merge', path, query, body });
    } catch (error) {
      if ((await client.find(path, UNCONVERTED))?.metadata.uid === metadata.uid) throw error;
    }
  };
  try {
    await readPages(client, collectionPath(resource), async (page) => {
      for (const object of page) await rewrite(object);
    });
    return undefined;
  } catch (error) {
    if (!isApiError(error) || error.code >= 500 || [409, 429].includes(error.code)) throw error;
    return `migration encountered unhandled error: ${error.message}`;
  }
}

function report(
  { client, clock }: ControllerContext,
  migration: Migration,
  type: State,
  message = '',
): Promise<Migration> {
  const common = {
    type,
    status: 'True',
    message: '',
    lastTransitionTime: formatTime(clock.wallMs()),
  } as const;
  const conditions =
    type === 'Running'
      ? [{ ...common, reason: 'MigrationRunning' }]
      : [
          { ...common, type: 'Running', status: 'False', reason: 'MigrationCompleted' },
          { ...common, reason: `StorageVersionMigration${type}`, message },
        ];
  return client.updateStatus(MIGRATIONS, {
    ...migration,
    status: { ...migration.status, conditions },
  });
}

/** Returns the CRD's generation; undefined for a built-in resource. */
async function reportInDefinition(
  { client, clock }: ControllerContext,
  resource: ResourceDefinition,
  state: State,
  migratedGeneration?: number,
): Promise<number | undefined> {
  const name = groupResourceName(resource);
  const crd = resource.custom && (await client.get(DEFINITIONS, name));
  if (crd === undefined) return undefined;
  const { generation, resourceVersion } = crd.metadata;
  const storage = textAt(
    objectsAt(crd, 'spec', 'versions').find((each) => isTrueAt(each, 'storage')),
    'name',
  );
  // Writes in the previous storage version would migrate nothing.
  if (storage !== resource.storageVersion)
    throw new Error(`${name} is not stored as ${storage} yet`);
  if (state !== 'Running' && generation !== migratedGeneration)
    throw new Error(`${name} changed during its migration`);
  const condition = {
    type: 'StorageMigrating',
    status: state === 'Running' ? 'True' : 'False',
    reason: `Migration${state}`,
    message: '',
  } as const;
  const { conditions } = objectAt(
    withCondition(crd, condition, formatTime(clock.wallMs())),
    'status',
  );
  const status = { conditions, ...(state === 'Succeeded' && { storedVersions: [storage] }) };
  await client.patch(
    DEFINITIONS,
    crd,
    { metadata: { resourceVersion }, status },
    { subresource: 'status' },
  );
  return generation;
}
