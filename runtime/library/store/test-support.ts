/** Members of `openStore` for its tests. */
import { join } from 'node:path';
import { systemRandom } from '../../../base/node';
import { nullLogger } from '../../../base/ports/logger';
import { freeAddress } from '../../data-dir/data-directory';
import type { DurableOptions } from './open-options';

/** A free loopback address for each id. */
export async function freeMembers(...ids: readonly string[]): Promise<Record<string, string>> {
  const members: Record<string, string> = {};
  for (const id of ids) {
    const taken = new Set(Object.values(members));
    members[id] = await freeAddress('127.0.0.1', systemRandom().random, taken);
  }
  return members;
}

/** The options of the member `id`, whose directory is below `root`. */
export function memberOptions(
  root: string,
  id: string,
  members: Readonly<Record<string, string>>,
): DurableOptions {
  return { directory: join(root, id), id, members, logger: nullLogger };
}
