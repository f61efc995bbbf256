/**
 * Runs a plan, and judges each failure of a member by the faults that were injected:
 *
 *   corruption after a flipped bit ........... the member is rebuilt. A sole voter must not exit.
 *   a wrong result after one while running ... the member must report corruption, and is rebuilt
 *   a table that cannot be opened ............ the member is restarted, if descriptors were lacking
 *   anything else ............................ the run fails
 */
import { hasCode } from '../../../base/error';
import { isShortage } from '../../../store/engine/level/errors';
import { checkReach } from '../check/retained';
import { WrongResult } from '../check/violation';
import { ALL } from '../model/plain';
import type { Plan, Read, Step } from '../plan/plan';
import { Exit } from '../subject/member';
import { MEMBER_ID } from '../subject/stack';
import { write } from './client-steps';
import { restart } from './restart';
import { runStep } from './steps';
import { World } from './world';

/** For so many steps, a sole voter serves what it can read before it is rebuilt. */
const DAMAGED_STEPS = 8;
/** Within this time, a scrub has begun. */
const SCRUB_PERIOD_MS = 80 * 60_000;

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
    if (world.damage === undefined) {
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
  const { member, damage, settings } = world;
  const cause = failure instanceof Exit ? failure.cause : failure;
  world.liftFault();
  if (member.hasLackedDescriptors && failure instanceof Exit && isShortage(cause, 'descriptors')) {
    return restart(world, { kind: 'restart', isKilled: true });
  }
  if (damage === undefined) throw failure;
  if (isCorruption(cause)) {
    // After a failed write it opens LevelDB again, which can fail as a start does.
    const mayExit = !settings.isSoleVoter || member.disk.hasRejectedWrite;
    if (failure instanceof Exit && !failure.isForWrite && !mayExit) throw failure;
  } else if (damage === 'atRest') throw failure;
  else if (failure instanceof WrongResult) await awaitReport(world, failure);
  else throw failure;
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

/** The manual allows a wrong result until the member's checks have found the damage. */
async function awaitReport(world: World, wrong: WrongResult): Promise<void> {
  const { member, clock } = world;
  const isReported = (): boolean => {
    clock.advance(SCRUB_PERIOD_MS);
    return member.hasFoundDamage || member.hasExited;
  };
  await world.until(isReported, 'a report of the damage', []).catch(() => {
    throw new Error('A wrong result was followed by no report of corruption', { cause: wrong });
  });
}

async function rebuild(world: World): Promise<void> {
  await world.rebuild();
  const alarm = { kind: 'corrupt', memberId: MEMBER_ID } as const;
  await world.wait(write(world, [{ kind: 'alarm', alarm, isRaised: false }]), 'a rebuild');
}
