/**
 * Runs seeds in a tap test. `KEELSON_SEEDS=from..to` chooses other seeds, and
 * `KEELSON_SHRINK_SECONDS` limits how long a failure is shrunk.
 */
import type { Test } from 'tap';
import { Campaign } from './campaign';
import { drawPlan } from './plan/draw-plan';

const SHRINK_MS = Number(process.env['KEELSON_SHRINK_SECONDS'] ?? 60) * 1_000;
const CHOSEN = process.env['KEELSON_SEEDS']?.split('..').map(Number);

export interface Seeds {
  readonly from: number;
  readonly to: number;
  /** Further seeds run until every mark is reached, and the test fails if it gets to this one. */
  readonly marksBefore?: number;
}

/** Ends at the first seed that fails. */
export async function testSeeds(t: Test, seeds: Seeds): Promise<void> {
  const [from = seeds.from, to = seeds.to] = CHOSEN ?? [];
  const marksBefore = CHOSEN === undefined ? seeds.marksBefore : undefined;
  const campaign = new Campaign();
  t.teardown(() => campaign.close());
  const needsMore = (seed: number): boolean =>
    seed < to || (seed < (marksBefore ?? 0) && campaign.unreached.length > 0);
  for (let seed = from; needsMore(seed); seed++) {
    const failure = await campaign.run(drawPlan(String(seed)), SHRINK_MS);
    if (failure !== undefined) t.comment(failure);
    if (!t.ok(failure === undefined, `seed ${seed}`)) return;
  }
  if (marksBefore !== undefined) t.same(campaign.unreached, [], 'every rare path was taken');
}
