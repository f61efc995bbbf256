/** Checks at startup for built-in objects that cannot be decoded (K81). */
import type { ApiServerOptions } from './api-server-options';
import { groupResourceName } from './machinery/object';
import type { Storages } from './served-resources';

/** A start was rejected; the message counts the objects and names the first. */
export class UndecodableObjectsError extends Error {}

const RESOURCES_NAMED_MAX = 5;

/** Throws or logs, as the options say. Call it once the caches are filled, before any write. */
export function checkDecodable(
  storages: Storages,
  { undecodable, logger }: Pick<ApiServerOptions, 'undecodable' | 'logger'>,
): void {
  const affected = storages
    .readyCaches()
    .map((cache) => ({ name: groupResourceName(cache.resource), values: cache.undecodable() }))
    .filter(({ values }) => values.length > 0);
  const first = affected[0]?.values[0];
  if (first === undefined) return;
  const counts = affected.map(({ name, values }) => `${name}: ${values.length}`);
  if (counts.length > RESOURCES_NAMED_MAX) counts.splice(RESOURCES_NAMED_MAX, Infinity, '...');
  const objects = counts.join(', ');
  if (undecodable === 'reject') {
    throw new UndecodableObjectsError(
      `Cannot decode stored objects (${objects}), such as ${first.key}. ${first.reason}`,
    );
  }
  logger.warn('cannot decode stored objects; reads of them will fail', { objects, ...first });
}
