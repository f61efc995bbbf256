/** How stored objects that cannot be decoded affect startup and health checks (K81). */
import type { Logger } from '../base/ports/logger';
import { groupResourceName } from './machinery/object';
import type { Storages } from './served-resources';
import { isDecodeFailure, isDecryptFailure } from './storage';

/** A start was rejected; the message counts the objects and names the first. */
export class UndecodableObjectsError extends Error {}

/** The option `undecodable` of an API server. */
export type UndecodablePolicy = 'reject' | 'report' | 'allow' | undefined;

const NAMED_MAX = 5;

/** Whether a failure is an undecodable object with which the server is still ready. */
export function isTolerated(message: string, policy: UndecodablePolicy): boolean {
  if (!isDecodeFailure(message) || policy === 'reject') return false;
  return policy === 'allow' || !isDecryptFailure(message);
}

/** Throws or logs, as the options say. Call it once the caches are filled, before any write. */
export function checkDecodable(
  storages: Storages,
  { undecodable, logger }: { readonly undecodable?: UndecodablePolicy; readonly logger: Logger },
): void {
  // Storage itself logs the values for which no key is missing.
  const affected = storages
    .readyCaches()
    .map((cache) => ({
      name: groupResourceName(cache.resource),
      values: cache.undecodable().filter(({ needsKey }) => needsKey || undecodable === 'reject'),
    }))
    .filter(({ values }) => values.length > 0);
  const first = affected[0]?.values[0];
  if (first === undefined) return;
  const objects = firstFew(affected.map(({ name, values }) => `${name}: ${values.length}`));
  const { key, reason } = first;
  if (undecodable === 'reject' || undecodable === 'report') {
    throw new UndecodableObjectsError(
      `Cannot decode stored objects (${objects}), such as ${key}. ${reason}`,
    );
  }
  logger.warn('cannot decode stored objects; reads of them will fail', { objects, key, reason });
}

/** The finding of the health check; undefined if all objects can be decoded. */
export function undecodableWarning(storages: Storages): string | undefined {
  const keys = storages.undecodable().map(({ key }) => key);
  if (keys.length === 0) return undefined;
  return `cannot decode ${keys.length} of the stored objects: ${firstFew(keys)}`;
}

function firstFew(names: readonly string[]): string {
  return [...names.slice(0, NAMED_MAX), ...(names.length > NAMED_MAX ? ['...'] : [])].join(', ');
}
