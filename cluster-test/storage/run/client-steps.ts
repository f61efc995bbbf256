/** The steps of a client: writes, reads and watches. */
import { hasCode } from '../../../base/error';
import { checkRead } from '../check/reads';
import { WatchCheck } from '../check/watch';
import type { Command } from '../model/plain';
import { resolve, type Read, type Watch } from '../plan/plan';
import type { Member } from '../subject/member';
import type { World } from './world';

/** Resolves when the member in service has applied them. */
export function write({ member, log }: World, commands: readonly Command[]): Promise<void> {
  for (const command of commands) member.write(resolve(command, log.model.now));
  return member.catchUp();
}

/** Runs the reads side by side. */
export async function read(world: World, member: Member, reads: readonly Read[]): Promise<void> {
  await Promise.all(reads.map((each) => unlessExplained(world, member, checkRead(member, each))));
}

export function watch(world: World, member: Member, planned: Watch): WatchCheck {
  const check = new WatchCheck(member, planned);
  unlessExplained(world, member, check.run()).catch(member.fail);
  return check;
}

/** Accepts the clear error of an injected fault, of a stop, or of an export that gave way (S27). */
export async function unlessExplained<T>(
  world: World,
  member: Member,
  work: Promise<T>,
): Promise<T | undefined> {
  try {
    return await work;
  } catch (error) {
    const mayFill = (world.settings.quotaBytes ?? world.settings.indexBytes) !== undefined;
    const isExplained =
      (world.isDamaged && hasCode(error, 'STORE_CORRUPT')) ||
      (member.hasLackedDescriptors && hasCode(error, 'STORE_OVERLOADED')) ||
      (mayFill &&
        hasCode(error, 'STORE_STOPPED') &&
        String(error).includes('store that is full')) ||
      (member.isStopped && hasCode(error, 'STORE_STOPPED'));
    if (!isExplained) throw error;
    return undefined;
  }
}
