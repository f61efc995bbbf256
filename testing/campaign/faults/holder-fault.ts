/** Pauses a copy in the middle of the work that a lock protects, until it has lost the lock. */
import { AIMED } from '../schedule';
import { ALL_COPIES, type Caught, type Holder, type Traffic } from '../traffic/traffic';
import type { ExpectedKind } from '../traffic/write-kinds';
import { awaitLoss, awaitWrites, drawKinds, holdersOf } from './moments';
import { onEachSide, seconds, type CampaignFault, type Scene } from './scene';

/** A lease with a longer TTL is ended early, while its holder is paused. */
const WAITED_TTL_MS_MAX = 15_000;
/** Time for the next holder to do some work. */
const SUCCESSOR_MS = 3000;
/** Copies without the lock may make the same kind of write. */
const CATCHES_PER_KIND = 3;

async function pauseHolder(scene: Scene, side: Traffic): Promise<boolean> {
  let locks: readonly Holder[] = [];
  // A lock that is held only briefly may be free just now.
  await scene.until(async () => (locks = await holdersOf(scene, side)).length > 0, 1000);
  if (locks.length === 0) return false;
  const kinds = (await drawKinds(scene, side, Infinity))
    .filter(({ family }) => !locks.some((lock) => lock.isOwnKey(family)))
    .toSorted((one, other) => other.risk - one.risk);
  for (const kind of kinds.slice(0, 4)) {
    if (await pauseAtWrite(scene, side, kind)) return true;
  }
  const [holder] = await holdersOf(scene, side);
  if (holder !== undefined) await pauseUntilLost(scene, side, holder);
  return holder !== undefined;
}

async function pauseAtWrite(scene: Scene, side: Traffic, kind: ExpectedKind): Promise<boolean> {
  for (let attempt = 0; attempt < CATCHES_PER_KIND; attempt++) {
    await using trap = await side.trap('hold', { client: ALL_COPIES, requests: kind, times: 1 });
    const write = await trap.caught(kind.patienceMs);
    if (write === undefined) return false;
    const holder = (await holdersOf(scene, side)).find(
      (each) => each.client === write.client && !each.isOwnKey(write.key),
    );
    if (holder === undefined) continue;
    await pauseUntilLost(scene, side, holder, write);
    return true;
  }
  return false;
}

async function pauseUntilLost(
  scene: Scene,
  side: Traffic,
  holder: Holder,
  write?: Caught,
): Promise<void> {
  const { client, name, ttlMs, expire } = holder;
  const late = write === undefined ? '' : `, and delaying its ${write.operation} of ${write.key}`;
  scene.say(`pausing ${client}, which holds ${name}${late}`);
  using _paused = scene.copies.pause(client);
  if (expire !== undefined && ttlMs > WAITED_TTL_MS_MAX) {
    await expire();
    scene.say(`ended its lease early, instead of waiting for ${seconds(ttlMs)}`);
  }
  if (await awaitLoss(scene, side, holder)) scene.say(`${client} has lost ${name}`);
  await awaitWrites(scene, side, {
    timeoutMs: SUCCESSOR_MS,
    count: 2,
    fits: (each) =>
      scene.copies.names.includes(each.client) &&
      !holder.isOwnKey(each.key) &&
      (write === undefined || each.key === write.key),
  });
  await write?.release();
  scene.say(`resuming ${client}${write === undefined ? '' : ', whose write now arrives'}`);
}

export const HOLDER_FAULT: CampaignFault = {
  name: 'pause-holder',
  group: AIMED,
  comesFirst: true,
  summary: 'the holder of a lock or Lease is paused at a write, until another copy has taken over',
  run: onEachSide(pauseHolder),
};
