/** Members of `openStore` for its tests. */
import { join } from 'node:path';
import { reserveAddress } from '../../../base/test-support/free-ports';
import { nullLogger } from '../../../base/ports/logger';
import type { DurableOptions } from './open-options';

/** A free loopback address for each id. */
export async function freeMembers(...ids: readonly string[]): Promise<Record<string, string>> {
  const members: Record<string, string> = {};
  for (const id of ids) {
    members[id] = await reserveAddress();
  }
  return members;
}

/** The options of the member `id`, whose directory is below `root`. */
export function memberOptions(
  root: string,
  id: string,
  members: Readonly<Record<string, string>>,
): DurableOptions {
  return { directory: join(root, id), id, members, bootstrap: true, logger: nullLogger };
}
