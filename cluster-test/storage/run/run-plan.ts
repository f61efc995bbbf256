/**
 * Runs a plan, and judges each failure of a member by the faults that were injected:
 *
 *   corruption after damage .................. the member is rebuilt. A sole voter must not exit.
 *   a table that cannot be opened ............ the member is restarted, if descriptors were lacking
 *   anything else, such as a wrong result .... the run fails
 */
import { hasCode } from '../../../base/error';
import { isShortage } from '../../../store/engine/level/errors';
import { checkReach } from '../check/retained';
import { checkTables } from '../check/tables';
import { ALL, MEMBER_ID } from '../model/plain';
import type { Plan, Read, Step } from '../plan/plan';
import { Exit } from '../subject/member';
import { write } from './client-steps';
import { restart } from './restart';
import { runStep } from './steps';
import { World } from './world';

/** For so many steps, a sole voter serves what it can read before it is rebuilt. */
const DAMAGED_STEPS = 8;

const EVERYTHING: readonly Read[] = [
  { kind: 'pages', range: ALL, revision: 0, limit: 50 },
  { kind: 'hash', revision: 0 },
  { kind: 'retainedList', range: ALL, age: 1, limit: 1_000 },
];

/** Every run ends with these. */
const LAST_STEPS: readonly Step[] = [
  { kind: 'rest' },
  { kind: 'read', reads: EVERYTHING, isAwaited: true },
  { kind: 'restart', isKilled: false },
  { kind: 'read', reads: EVERYTHING, isAwaited: true },
];

/** Rejects at the first violation, and then leaves LevelDB open: the process must end. */
export async function runPlan(plan: Plan, directory: string): Promise<void> {
  const world = new World(plan, directory);
  try {
    await world.rebuild();
    let damagedSteps = 0;
    for (const [at, step] of [...plan.steps, ...LAST_STEPS].entries()) {
      await runJudged(world, step).catch((cause: unknown) => {
        throw new Error(`Step ${at} (${step.kind}) has failed`, { cause });
      });
      damagedSteps = world.member.hasFoundDamage ? damagedSteps + 1 : 0;
      if (damagedSteps > DAMAGED_STEPS) await awaitReaction(world).then(() => rebuild(world));
    }
    if (!world.isDamaged) {
      await world.wait(
        world.member.state.checks.scrub(() => Promise.resolve()),
        'a scrub',
      );
    }
    await world.discardAll();
  } finally {
    world.dispose();
  }
}

async function runJudged(world: World, step: Step): Promise<void> {
  try {
    await runStep(world, step);
    checkReach(world.member, world.settings, world.clock.wallMs());
    checkTables(world.member);
  } catch (error) {
    await recover(world, error).catch((next: unknown) => {
      // A start after a shortage can meet damage.
      if (next === error) throw error;
      return recover(world, next);
    });
  }
}

/** Rethrows a failure that no injected fault explains. */
async function recover(world: World, failure: unknown): Promise<void> {
  const { member, isDamaged, settings } = world;
  const cause = failure instanceof Exit ? failure.cause : failure;
  world.liftFault();
  if (member.hasLackedDescriptors && failure instanceof Exit && isShortage(cause, 'descriptors')) {
    return restart(world, { kind: 'restart', isKilled: true });
  }
  if (!isDamaged || !isCorruption(cause)) throw failure;
  // After a failed write it opens LevelDB again, which can fail as a start does.
  const mayExit = !settings.isSoleVoter || member.disk.hasRejectedWrite;
  if (failure instanceof Exit && !failure.isForWrite && !mayExit) throw failure;
  await rebuild(world);
}

/** A sole voter that knows of damage must raise its alarm, and any other member must exit. */
function awaitReaction(world: World): Promise<void> {
  const { member, log, settings } = world;
  const hasReacted = (): boolean =>
    member.hasExited || (settings.isSoleVoter && log.model.now.alarms.includes('corrupt'));
  return world.until(hasReacted, 'the reaction to damage', []);
}

/** A write that LevelDB rejects has LevelDB's own error. */
function isCorruption(error: unknown): boolean {
  const code = error instanceof Error ? (Reflect.get(error, 'code') as unknown) : undefined;
  return hasCode(error, 'STORE_CORRUPT') || code === 'LEVEL_CORRUPTION';
}

async function rebuild(world: World): Promise<void> {
  await world.rebuild();
  const alarm = { kind: 'corrupt', memberId: MEMBER_ID } as const;
  await world.wait(write(world, [{ kind: 'alarm', alarm, isRaised: false }]), 'a rebuild');
}
