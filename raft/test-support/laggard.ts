/**
 * The starting point of the snapshot tests: a cluster led by ONE, in which one member needs entries
 * that the others have released.
 */
import { observeMarks } from '../../base/mark';
import type { MemberId, MessageKind, ProgressStatus } from '../core';
import { CoreNetwork } from './core-network';
import { memberIds, ofKind } from './scenarios';

const [ONE, TWO, THREE] = memberIds(3) as [MemberId, MemberId, MemberId];

/** Small, so that scripts take few ticks. */
export const LAGGARD_TIMING = {
  heartbeatTicks: 3,
  electionTimeoutTicks: 20,
  snapshotRetryTicks: 100,
};

/** ONE leads; THREE misses all but the first entry, and the others have released them. */
export function withLaggard(settings: object = {}): CoreNetwork {
  const network = new CoreNetwork({
    ids: memberIds(3),
    settings: { ...LAGGARD_TIMING, ...settings },
  });
  network.campaign(ONE);
  network.tickAll(3);
  network.isolate(THREE);
  for (const text of ['a', 'b', 'c', 'd']) network.propose(ONE, text);
  network.tickAll(3);
  for (const id of [ONE, TWO]) network.member(id).release(1);
  return network;
}

/** Like {@link withLaggard}, with a snapshot for THREE held in flight until `arrive`. */
export function withSnapshotInFlight(): {
  readonly network: CoreNetwork;
  readonly arrive: () => void;
} {
  const network = withLaggard();
  network.heal();
  const held = network.hold(ofKind('installSnapshot'));
  network.tickAll(4);
  return {
    network,
    arrive: () => {
      for (const message of held.splice(0)) network.stepInto(message);
    },
  };
}

/** How ONE, which leads, sees a member. */
export function progressOf(network: CoreNetwork, id: MemberId): ProgressStatus {
  const progress = network.status(ONE).progress.find((each) => each.id === id);
  if (progress === undefined) throw new Error(`Cannot find a progress: received ${id}`);
  return progress;
}

/** How many messages of a kind were sent. */
export function countOf(network: CoreNetwork, kind: MessageKind): number {
  return network.sent.filter(ofKind(kind)).length;
}

/** The coverage marks that `run` reaches. */
export function marksOf(run: () => void): ReadonlySet<string> {
  const seen = new Set<string>();
  const before = observeMarks((name) => seen.add(name));
  try {
    run();
  } finally {
    observeMarks(before);
  }
  return seen;
}
