/** Reads or deletes a collection of any size in bounded memory. */
import { objectsAt, textAt } from '../machinery/fields';
import type { KubernetesObject } from '../machinery/object';
import { atNewestRevision, decodeContinueToken } from '../storage';
import type { Client } from './framework';
import { UNCONVERTED } from './resource-table';

/** An object can have 1.5 MiB. The registry deletes this many at once. */
const PAGE_SIZE = 64;

type TakePage = (objects: readonly KubernetesObject[]) => Promise<void> | void;

/** Calls `take` with the metadata of each object at a collection's path. */
export function readMetadata(
  client: Client,
  path: string,
  take: (object: KubernetesObject) => void,
): Promise<void> {
  return readPages(client, path, (page) => page.forEach(take));
}

/** The same by pages. The next one is read once `take` has settled. */
export function readPages(client: Client, path: string, take: TakePage): Promise<void> {
  return inPages(client, { method: 'GET', path, query: UNCONVERTED }, take);
}

/** Deletes the objects at a collection's path, or marks those that must wait. */
export function deleteInPages(
  client: Client,
  path: string,
  query: Readonly<Record<string, string>> = {},
): Promise<void> {
  return inPages(client, { method: 'DELETE', path, query }, () => undefined);
}

/**
 * Each page is read from the newest state (K13), since a full store compacts every second. That
 * also waits for the watch cache, which would lose its watch if it fell far behind the deletes.
 */
async function inPages(
  client: Client,
  request: Parameters<Client['send']>[0],
  take: TakePage,
): Promise<void> {
  for (let token = ''; ;) {
    const query = { ...request.query, limit: String(PAGE_SIZE), continue: token };
    const page = await client.send({ ...request, query, isMetadataOnly: true });
    await take(objectsAt(page, 'items') as KubernetesObject[]);
    const next = textAt(page, 'metadata', 'continue');
    if (next === '') return;
    token = atNewestRevision(decodeContinueToken(next));
  }
}
