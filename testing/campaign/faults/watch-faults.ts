/** Faults that change keys while a copy's watch is away. They hit all copies: any may lead. */
import { AIMED } from '../schedule';
import { ALL_COPIES, type Traffic, type Trap } from '../traffic/traffic';
import { awaitWrites, restartCopies } from './moments';
import { drawMs, onEachSide, seconds, type CampaignFault, type Scene } from './scene';

const WATCHES = { client: ALL_COPIES, requests: 'watch' } as const;
/** Informers pause for a second or two before they watch again. */
const REOPENING_MS = 3000;
/** A copy that has just been started may have to be compiled first. */
const FIRST_WATCH_MS = 8000;

/** Whether a trap fires soon. The watch of a lock's waiter is open only now and then. */
function meetsWatch({ until }: Scene, ...traps: readonly Trap[]): Promise<boolean> {
  const counts = (): Promise<number[]> => Promise.all(traps.map((trap) => trap.fired()));
  return until(async () => (await counts()).some((count) => count > 0), 1000);
}

/** Lets a second pass, and a few writes. */
async function letWritesPass(scene: Scene, side: Traffic): Promise<string> {
  const [writes] = await Promise.all([
    awaitWrites(scene, side, { count: 5, timeoutMs: 3000 }),
    scene.wait(1000),
  ]);
  return writes.length === 0 ? 'no write came' : 'writes came';
}

/** Keeps the watches that are opened next waiting, while the load goes on and then ends. */
async function keepAway(scene: Scene, side: Traffic, gate: Trap, forMs: number): Promise<boolean> {
  const isCaught = (await gate.caught(forMs)) !== undefined;
  if (isCaught) scene.say(`${await letWritesPass(scene, side)} before the new watches opened`);
  await scene.stopLoad();
  return isCaught;
}

async function closeWatches(scene: Scene, side: Traffic): Promise<boolean> {
  await using gate = await side.trap('hold', WATCHES);
  await using close = await side.trap('watch-close', WATCHES);
  if (!(await meetsWatch(scene, close, gate))) return false;
  scene.say('closed the watches of the copies');
  await keepAway(scene, side, gate, REOPENING_MS);
  return true;
}

/** A copy can miss what was compacted, or what comes between its next list and its next watch. */
async function expireWatches(
  scene: Scene,
  side: Traffic,
  next: 'prompt' | 'late',
): Promise<boolean> {
  await using silence = await side.trap('watch-silence', WATCHES);
  if (!(await meetsWatch(scene, silence))) return false;
  scene.say(`withheld the events of the copies' watches, and ${await letWritesPass(scene, side)}`);
  if (next === 'prompt') await scene.stopLoad();
  await using gate = next === 'late' ? await side.trap('hold', WATCHES) : undefined;
  await using _expiry = await side.trap('watch-expire', WATCHES);
  scene.say('compacted the history that the watches need');
  if (gate !== undefined) await keepAway(scene, side, gate, REOPENING_MS);
  return true;
}

async function lagWatches(scene: Scene, side: Traffic): Promise<boolean> {
  await using silence = await side.trap('watch-silence', WATCHES);
  if (!(await meetsWatch(scene, silence))) return false;
  const forMs = drawMs(scene, 1500, 3000);
  scene.say(`withholding the events of the copies' watches for ${seconds(forMs)}`);
  await scene.wait(forMs);
  return true;
}

async function startBeforeWatch(scene: Scene, side: Traffic): Promise<boolean> {
  {
    await using probe = await side.trap('watch-silence', WATCHES);
    if (!(await meetsWatch(scene, probe))) return false;
  }
  await using traps = new AsyncDisposableStack();
  const gate = traps.use(await side.trap('hold', WATCHES));
  scene.say('restarting all copies, and delaying their watches');
  await restartCopies(scene, scene.copies.names, { signal: 'SIGKILL', downMs: 0 }, async () => {
    await keepAway(scene, side, gate, FIRST_WATCH_MS);
    await traps.disposeAsync();
  });
  return true;
}

/** Unlike a watch that is closed, one that is reset ends with an error. */
async function resetLinks({ copies, say, wait }: Scene): Promise<boolean> {
  say('resetting the connections of all copies');
  await Promise.all(copies.names.map((name) => copies.link(name).reset()));
  await wait(1000);
  return true;
}

export const WATCH_FAULTS: readonly CampaignFault[] = [
  {
    name: 'close-watches',
    group: AIMED,
    summary: 'watches end, and keys change before they are open again',
    endsRound: true,
    run: onEachSide(closeWatches),
  },
  {
    name: 'expire-watches',
    group: AIMED,
    comesFirst: true,
    summary: 'watches fall behind, and the history that they need is compacted',
    endsRound: true,
    run: onEachSide((scene, side) => expireWatches(scene, side, 'prompt')),
  },
  {
    name: 'delay-next-watch',
    group: AIMED,
    summary: 'watches are compacted, and keys change between the next read and the next watch',
    endsRound: true,
    run: onEachSide((scene, side) => expireWatches(scene, side, 'late')),
  },
  {
    name: 'delay-first-watch',
    group: AIMED,
    summary: 'all copies restart, and keys change between their first read and their watch',
    endsRound: true,
    run: onEachSide(startBeforeWatch),
  },
  {
    name: 'reset-links',
    group: AIMED,
    summary: 'the connections of all copies are reset, so that their watches fail',
    endsRound: true,
    run: resetLinks,
  },
  {
    name: 'lag-watches',
    group: AIMED,
    summary: 'events arrive seconds late, so that caches are stale',
    run: onEachSide(lagWatches),
  },
];
