/** Reads or deletes a collection of any size in bounded memory. */
import { objectsAt, textAt } from '../machinery/fields';
import type { KubernetesObject } from '../machinery/object';
import { isApiError } from '../machinery/status';
import type { Client } from './framework';
import { UNCONVERTED } from './resource-table';

/** An object can have 1.5 MiB. The registry deletes this many at once. */
const PAGE_SIZE = 64;

/** Calls `take` with the metadata of each object at a collection's path. */
export function readMetadata(
  client: Client,
  path: string,
  take: (object: KubernetesObject) => void,
): Promise<void> {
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

async function inPages(
  client: Client,
  request: Parameters<Client['send']>[0],
  take: (object: KubernetesObject) => void,
): Promise<void> {
  let token = '';
  do {
    const query = { ...request.query, limit: String(PAGE_SIZE), continue: token };
    try {
      const page = await client.send({ ...request, query, isMetadataOnly: true });
      (objectsAt(page, 'items') as KubernetesObject[]).forEach(take);
      token = textAt(page, 'metadata', 'continue');
    } catch (error) {
      // A full store compacts every second. The error's token continues in the newest state (K13).
      token = isApiError(error, 'Expired') ? textAt(error.status, 'metadata', 'continue') : '';
      if (token === '') throw error;
    }
  } while (token !== '');
}
