/**
 * The first leader of restored members raises their revision (S97). Meanwhile, clients call members
 * that have no leader yet, and members crash before an election or just after it.
 */
import { readRevision, write } from './data-checks';
import type { Machine } from './machine';
import type { Site } from './site';

const CRASH_ROUNDS_MAX = 3;
const ELECTED_WITHIN_MS = 10_000;
const POLL_MS = 2;
const CALL_EVERY_MS = 200;
/** Less than an election timeout. */
const START_MS = 500;
/** A raise takes a round trip and a few syncs. */
const RAISE_MS = 16;

/** The members have just started at the revision `provisional`. Ends with no faults. */
export async function disturbRaise(
  site: Site,
  restored: readonly Machine[],
  provisional: number,
): Promise<void> {
  const isRaised = ({ running }: Machine): boolean =>
    (running?.replica?.figures().revision ?? 0) > provisional;
  for (let rounds = site.random.below(CRASH_ROUNDS_MAX + 1); rounds > 0; rounds--) {
    const isEarly = site.chance(0.25);
    if (!isEarly) await callUntilElected(site, restored);
    await site.sleep(site.random.below(isEarly ? START_MS : RAISE_MS));
    const raised = restored.filter(isRaised).length;
    if (raised === 0) site.count('crashBeforeRaise');
    else site.count(raised < restored.length ? 'crashDuringRaise' : 'crashAfterRaise');
    const isOfAll = isEarly || site.chance(0.5);
    site.hasFaults = true;
    for (const seat of restored) if (isOfAll || site.chance(0.5)) seat.crash();
    site.hasFaults = false;
  }
  await callUntilElected(site, restored);
}

async function callUntilElected(site: Site, restored: readonly Machine[]): Promise<void> {
  const isElected = ({ running }: Machine): boolean => running?.replica?.knowsLeader === true;
  for (let ms = 0; ms < ELECTED_WITHIN_MS && !restored.some(isElected); ms += POLL_MS) {
    await site.sleep(POLL_MS);
    if (ms % CALL_EVERY_MS !== 0) continue;
    const { running } = site.random.pick(restored);
    if (running) site.spawn(site.random.pick([write, readRevision])(site, running));
  }
}
