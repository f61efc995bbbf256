/** Derives the periods of leadership from the members' status samples. */
import type { Sighting } from '../harness/time-line';

/** A period with one leader, or with none. */
export interface Leadership {
  /** Empty if no reachable member was the leader. */
  readonly name: string;
  readonly term: number;
  readonly startMs: number;
  readonly endMs: number;
}

/** Merges consecutive samples with the same leader. A deposed leader may still claim the role. */
export function leaderships(sightings: readonly Sighting[], endMs: number): readonly Leadership[] {
  const found: { -readonly [K in keyof Leadership]: Leadership[K] }[] = [];
  for (const { atMs, members } of sightings) {
    const leader = members
      .filter(({ role }) => role === 'leader')
      .reduce((most, each) => (each.term > most.term ? each : most), { name: '', term: 0 });
    const last = found.at(-1);
    if (last !== undefined) last.endMs = atMs;
    if (last?.name === leader.name && last.term === leader.term) continue;
    found.push({ name: leader.name, term: leader.term, startMs: atMs, endMs });
  }
  const last = found.at(-1);
  if (last !== undefined) last.endMs = endMs;
  return found;
}
