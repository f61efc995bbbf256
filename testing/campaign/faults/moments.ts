/** What the aimed faults wait for. */
import { shuffled } from '../../faults/table/victims';
import type { Holder, SeenRequest, Traffic } from '../traffic/traffic';
import { writeKinds, type ExpectedKind } from '../traffic/write-kinds';
import type { Scene } from './scene';

/** Writes that are older than this, beside the newest, no longer count as the program's habit. */
const RECENT_MS = 20_000;
/** How long a follower may take to notice that the holder's time is over. */
const TAKEOVER_SLACK_MS = 8000;
/** No fault waits longer for a lock to change hands. */
export const TAKEOVER_MS_MAX = 45_000;

/** Up to `count` of the kinds of writes that the copies have made lately, in a random order. */
export async function drawKinds(
  { copies, random }: Scene,
  side: Traffic,
  count: number,
): Promise<readonly ExpectedKind[]> {
  const all = (await side.requests(0)).filter(
    ({ client, hasWritten }) => hasWritten && copies.names.includes(client),
  );
  const sinceMs = (all.at(-1)?.timeMs ?? 0) - RECENT_MS;
  const writes = all.filter(({ timeMs }) => timeMs >= sinceMs);
  return shuffled(writeKinds(writes, side.familiesOf(writes)), random).slice(0, count);
}

/** Waits for `count` new writes that take effect and fit, and resolves with those that came. */
export async function awaitWrites(
  { until }: Scene,
  side: Traffic,
  wanted: {
    readonly timeoutMs: number;
    readonly count?: number;
    readonly fits?: (write: SeenRequest) => boolean;
  },
): Promise<readonly SeenRequest[]> {
  const { timeoutMs, count = 1, fits = (): boolean => true } = wanted;
  const after = await side.position();
  let writes: readonly SeenRequest[] = [];
  await until(async () => {
    writes = (await side.requests(after)).filter((write) => write.hasWritten && fits(write));
    return writes.length >= count;
  }, timeoutMs);
  return writes;
}

/** The locks that copies hold. */
export async function holdersOf({ copies }: Scene, side: Traffic): Promise<readonly Holder[]> {
  return (await side.holders()).filter(({ client }) => copies.names.includes(client));
}

/** Waits until the lock has left its holder, and resolves with whether it has. */
export function awaitLoss({ until }: Scene, side: Traffic, holder: Holder): Promise<boolean> {
  const isSame = ({ client, name }: Holder): boolean =>
    client === holder.client && name === holder.name;
  const timeoutMs = Math.min(holder.ttlMs + TAKEOVER_SLACK_MS, TAKEOVER_MS_MAX);
  return until(async () => !(await side.holders()).some(isSame), timeoutMs);
}

/**
 * Ends copies, and starts them again. If one held a Lease, this waits for its next renewal, since
 * until then no copy may work, and the following faults would meet nothing.
 */
export async function restartCopies(
  scene: Scene,
  names: readonly string[],
  { signal, downMs }: { readonly signal: 'SIGKILL' | 'SIGTERM'; readonly downMs: number },
  afterStart?: () => Promise<void>,
): Promise<void> {
  const { copies, sides, wait } = scene;
  const held = await Promise.all(sides.map((side) => holdersOf(scene, side)));
  await Promise.all(names.map((name) => copies.end(name, signal)));
  await wait(downMs);
  await Promise.all(names.map((name) => copies.start(name)));
  await afterStart?.();
  for (const [at, side] of sides.entries()) {
    for (const holder of held[at] ?? []) {
      if (holder.expire !== undefined || !names.includes(holder.client)) continue;
      const timeoutMs = Math.min(holder.ttlMs + TAKEOVER_SLACK_MS, TAKEOVER_MS_MAX);
      await awaitWrites(scene, side, { timeoutMs, fits: ({ key }) => holder.isOwnKey(key) });
    }
  }
}
