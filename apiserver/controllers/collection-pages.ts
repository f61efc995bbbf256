/** Reads or deletes a collection of any size in bounded memory. */
import type { KubernetesObject } from '../machinery/object';
import type { Client } from './framework';
import { UNCONVERTED } from './resource-table';

type TakePage = (objects: readonly KubernetesObject[]) => Promise<void> | void;

/** Calls `take` with the metadata of each object at a collection's path. */
export function readMetadata(
  client: Client,
  path: string,
  take: (object: KubernetesObject) => void,
): Promise<void> {
  return readPages(client, path, (page) => page.forEach(take));
}

/** Calls `take` with each page of a collection's metadata. The next read waits for `take`. */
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

async function inPages(
  client: Client,
  request: Parameters<Client['send']>[0],
  take: TakePage,
): Promise<void> {
  for await (const page of client.pages({ ...request, isMetadataOnly: true })) await take(page);
}
