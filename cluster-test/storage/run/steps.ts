/** Runs one step of a plan. */
import { assertNever } from '../../../base/assert';
import { hasCode } from '../../../base/error';
import { checkErased } from '../check/retained';
import { expect } from '../check/violation';
import type { Step } from '../plan/plan';
import { takeDescriptors } from '../subject/shortages';
import { read, unlessExplained, watch, write } from './client-steps';
import { backUp, transfer } from './copies';
import { restart } from './restart';
import { revert } from './revert';
import type { World } from './world';

/** A further watch ends the oldest. */
const WATCHES_MAX = 3;

export async function runStep(world: World, step: Step): Promise<void> {
  const { member } = world;
  const start = async (work: Promise<unknown>, isAwaited: boolean): Promise<void> => {
    member.spawn(work);
    // A step that is not awaited still gets a turn of the event loop.
    await world.wait(isAwaited ? work : new Promise(setImmediate), `a ${step.kind}`);
  };
  switch (step.kind) {
    case 'write':
      return start(write(world, step.commands), step.isAwaited);
    case 'read':
      return start(read(world, member, step.reads), step.isAwaited);
    case 'watch':
      if (world.watches.length === WATCHES_MAX) world.watches.shift()?.close();
      world.watches.push(watch(world, member, step.watch));
      return;
    case 'flush':
      return start(member.state.flush().catch(member.failJob), step.isAwaited);
    case 'wait':
      world.clock.advance(step.ms);
      return start(Promise.resolve(), false);
    case 'rest':
      return rest(world);
    case 'erase':
      if (step.isDiskFull) await eraseOnFullDisk(world);
      return erase(world, step.isAwaited);
    case 'restart':
      return restart(world, step);
    case 'transfer':
      return transfer(world, step);
    case 'backup':
      return backUp(world, step);
    case 'flip':
      world.liftFault();
      world.flip(member.home.root, step.flip);
      return;
    case 'revert':
      return revert(world, step);
    case 'fullDisk':
      member.home.keptFrom = undefined;
      world.injectFor(step.ms, () => {
        const { floorBytes } = member.home.tuning.headroom;
        member.disk.limit(floorBytes + step.roomBytes, step.isSudden);
        return () => member.disk.lift();
      });
      return;
    case 'fewDescriptors':
      member.hasLackedDescriptors = true;
      world.injectFor(step.ms, () => takeDescriptors(step.spare));
      return;
    default:
      return assertNever(step);
  }
}

/** All background work must come to an end, and each watch must catch up. */
export async function rest(world: World): Promise<void> {
  const { member } = world;
  await world.wait(member.idle(), 'the running requests');
  const isDone = (): boolean => {
    const { removal, indexStore } = member.state;
    return !removal.isHistoryDue && !indexStore.isDue;
  };
  await world.until(() => member.hasFoundDamage || isDone(), 'the background work');
  const areCaughtUp = (): boolean => world.watches.every((each) => each.isCaughtUp);
  await world.until(() => member.hasFoundDamage || areCaughtUp(), 'the watches');
}

async function eraseOnFullDisk(world: World): Promise<void> {
  const { member } = world;
  world.liftFault();
  member.home.keptFrom = undefined;
  member.disk.limit(-Infinity, false);
  const refusal = member.store.retained.erase().then(
    () => false,
    (error: unknown) => hasCode(error, 'STORE_NO_SPACE') || Promise.reject(error as Error),
  );
  const isRefused = await world.wait(unlessExplained(world, member, refusal), 'a refusal');
  member.disk.lift();
  expect(isRefused !== false, 'An erasure has begun on a full disk');
}

/** If it `isAwaited`, the files are searched once the member says that it has finished. */
async function erase(world: World, isAwaited: boolean): Promise<void> {
  const { member } = world;
  if (isAwaited) world.liftFault();
  const { compactRevision } = member.position;
  member.defragmentedRevision = undefined;
  const mayBeRefused = member.disk.isLimited;
  const erasing = member.store.retained.erase().then(
    () => true,
    (error: unknown) => {
      if (!mayBeRefused || !hasCode(error, 'STORE_NO_SPACE')) throw error;
    },
  );
  if ((await world.wait(unlessExplained(world, member, erasing), 'an erasure')) !== true) return;
  member.home.erasedBelow = compactRevision;
  member.home.keptFrom &&= Math.max(member.home.keptFrom, member.position.compactRevision);
  if (!isAwaited || world.isDamaged) return;
  const revision = (): number => member.defragmentedRevision ?? -1;
  await world.until(() => revision() >= compactRevision, '"defragmented"');
  checkErased(member, revision());
}
