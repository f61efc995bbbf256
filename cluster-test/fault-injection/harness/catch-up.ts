/** Applies the check of catching up to real processes. */
import { setTimeout as pause } from 'node:timers/promises';
import { CatchUpCheck, SNAPSHOT_BEGUN, type MemberPosition } from '../check/catch-up-check';
import { countLogged } from './member-log';
import type { Observer } from './observer';
import type { TestCluster } from './test-cluster';

/** A transfer's progress is logged as "still receiving a snapshot", which begins nothing. */
const BEGUN = new RegExp(`(?<!still )${SNAPSHOT_BEGUN}|the state is corrupt: rebuilding it`);
const LOOK_MS = 250;
const LAG_MS = 2_000;

/** How many snapshots and rebuilds a replica has begun, according to its log. */
export function snapshotsOf(cluster: TestCluster, name: string): number {
  return countLogged(cluster, name, BEGUN);
}

/**
 * Brings a member back, and resolves when all have caught up. Rejects if that is not within
 * `withinMs` from the call, or if a member begins a second snapshot. The caller keeps writing.
 */
export async function catchUp(
  { cluster, observer }: { readonly cluster: TestCluster; readonly observer: Observer },
  withinMs: number,
  bringBack: () => unknown,
): Promise<void> {
  const sample = (): MemberPosition[] =>
    observer.now.members.map((each) => ({ ...each, snapshots: snapshotsOf(cluster, each.name) }));
  const bounds = { withinMs, lagMs: LAG_MS, snapshotsMax: 1 };
  const check = new CatchUpCheck(bounds, performance.now(), sample());
  await bringBack();
  for (;;) {
    await pause(LOOK_MS);
    const verdict = check.see(performance.now(), sample());
    if (verdict?.kind === 'caughtUp') return;
    if (verdict !== undefined) throw new Error(`${verdict.rule}: ${verdict.what}`);
  }
}
