/** Stops or kills the member in service, and starts it again. */
import { SeededRandom } from '../../../base/ports/random';
import { drawTuning } from '../../fault-injection/harness/draw-tuning';
import { expect } from '../check/violation';
import type { Restart } from '../plan/plan';
import { copyAsKilled } from '../subject/files';
import type { World } from './world';

export async function restart(
  world: World,
  { isKilled, tuningSeed, flip }: Restart,
): Promise<void> {
  world.liftFault();
  const old = world.member;
  const root = isKilled ? world.newPath() : old.home.root;
  const durableIndex = old.state.durableAppliedIndex();
  if (isKilled) {
    copyAsKilled(old.home.root, root);
    // The original is free for one more trial: no wait for space may outlast its stop.
    old.disk.limit(0, false);
    await world.discardAll();
    old.disk.lift();
  } else await world.close(old);
  world.watches = [];
  if (flip !== undefined) world.flip(root, flip);
  const tuning =
    tuningSeed === undefined ? old.home.tuning : drawTuning(new SeededRandom(tuningSeed));
  const member = await world.wait(world.open({ ...old.home, root, tuning }), 'a start');
  const { index } = member.state.applied();
  const { home, position } = member;
  // Without its record of what it retains, a member keeps only what it applies from now on.
  if (isKilled || world.isDamaged) home.keptFrom &&= Math.max(home.keptFrom, position.revision);
  const least = isKilled || world.isDamaged ? durableIndex : old.state.applied().index;
  world.serve(member);
  expect(index >= least, `The member starts at index ${index}, although ${least} was durable`);
}
