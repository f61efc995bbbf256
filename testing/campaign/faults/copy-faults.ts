/** Faults of one copy's process and of its link. */
import { COPIES } from '../schedule';
import { holdersOf, restartCopies } from './moments';
import { drawMs, seconds, type CampaignFault, type Scene } from './scene';

/** Mostly the holder of a lock, if there is one, since the others may be idle. */
async function drawCopy(scene: Scene): Promise<string> {
  const { random, copies, sides } = scene;
  const anyone = random.pick(copies.names);
  const prefersHolder = random.unit() < 0.7;
  const holders = (await Promise.all(sides.map((side) => holdersOf(scene, side)))).flat();
  return prefersHolder && holders.length > 0 ? random.pick(holders).client : anyone;
}

function copyFault(
  name: string,
  summary: string,
  act: (scene: Scene, copy: string) => Promise<void>,
): CampaignFault {
  const run = async (scene: Scene): Promise<boolean> => {
    await act(scene, await drawCopy(scene));
    return true;
  };
  return { name, group: COPIES, summary, run };
}

async function endCopy(scene: Scene, copy: string, signal: 'SIGKILL' | 'SIGTERM'): Promise<void> {
  scene.say(`sending ${signal} to ${copy}`);
  await restartCopies(scene, [copy], { signal, downMs: drawMs(scene, 100, 2000) });
}

async function pauseCopy(scene: Scene, copy: string): Promise<void> {
  const forMs = drawMs(scene, 500, 6000);
  scene.say(`pausing ${copy} for ${seconds(forMs)}`);
  using _paused = scene.copies.pause(copy);
  await scene.wait(forMs);
}

async function cutCopy(scene: Scene, copy: string): Promise<void> {
  const direction = scene.random.pick(['both', 'requests', 'responses'] as const);
  const forMs = drawMs(scene, 1000, 7000);
  const what = direction === 'both' ? 'link' : direction;
  scene.say(`cutting the ${what} of ${copy} for ${seconds(forMs)}`);
  const link = scene.copies.link(copy);
  await link.cut(direction);
  await scene.wait(forMs);
  if (scene.random.unit() < 0.5) await link.reset();
  await link.heal();
}

async function slowCopy(scene: Scene, copy: string): Promise<void> {
  const delayMs = drawMs(scene, 50, 500);
  const forMs = drawMs(scene, 2000, 4000);
  scene.say(`delaying the link of ${copy} by ${delayMs} ms each way, for ${seconds(forMs)}`);
  const link = scene.copies.link(copy);
  await link.delay(delayMs);
  await scene.wait(forMs);
  await link.heal();
}

async function resetCopy(scene: Scene, copy: string): Promise<void> {
  scene.say(`resetting the connections of ${copy} three times`);
  for (let count = 0; count < 3; count++) {
    await scene.copies.link(copy).reset();
    await scene.wait(drawMs(scene, 100, 700));
  }
}

export const COPY_FAULTS: readonly CampaignFault[] = [
  copyFault('kill-copy', 'a copy is killed, and started again', (scene, copy) =>
    endCopy(scene, copy, 'SIGKILL'),
  ),
  copyFault('stop-copy', 'a copy gets SIGTERM, and is started again', (scene, copy) =>
    endCopy(scene, copy, 'SIGTERM'),
  ),
  copyFault('pause-copy', 'a copy is paused for some seconds', pauseCopy),
  copyFault('cut-copy', "a copy's link is cut in one direction or both", cutCopy),
  copyFault('slow-copy', "a copy's link has up to a second of latency", slowCopy),
  copyFault('reset-copy', "a copy's connections are reset", resetCopy),
];
