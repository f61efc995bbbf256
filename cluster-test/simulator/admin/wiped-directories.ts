/** Members restart without their directories, while one that has its data is stopped (S68). */
import type { Machine } from './machine';
import type { Site } from './site';

/** Wipes one seat, a majority, or all but the stopped one. The volumes may return later. */
export async function wipeDirectories(
  site: Site,
  seats: readonly Machine[],
  episodeMs: number,
): Promise<void> {
  const keepers = seats.filter(({ mounted }) => mounted.appliedIndex > 0);
  if (keepers.length === 0) return;
  const keeper = site.random.pick(keepers);
  const others = seats.filter((seat) => seat !== keeper);
  const [kind, count] = site.random.pick([
    ['oneWiped', 1],
    ['majorityWiped', Math.floor(seats.length / 2) + 1],
    ['allButOneWiped', others.length],
  ] as const);
  site.count(keeper.settings.isSelfHealing ? kind : `${kind}WithoutHealing`, keeper.name);
  keeper.stop();
  const wiped = others.slice(0, count);
  for (const seat of wiped) {
    seat.stop();
    seat.mount();
    seat.start();
  }
  await site.sleep(episodeMs);
  checkNoSecondFounding(site, wiped);
  keeper.start();
  await site.sleep(episodeMs / 2);
  checkNoSecondFounding(site, wiped);
}

/** An emptied member may heal, but only into a founding that has an older volume. */
function checkNoSecondFounding({ complaints }: Site, wiped: readonly Machine[]): void {
  const fresh = wiped.map(({ mounted }) => mounted);
  for (const { name, isEstablished, founding } of fresh) {
    if (!isEstablished || [...founding].some((each) => !fresh.includes(each))) continue;
    complaints.add('no cluster is founded while a listed member has data', { volume: name });
  }
}
