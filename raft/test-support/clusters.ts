/** Clusters that many scripts begin with. */
import type { RaftSettings } from '../core';
import { CoreNetwork } from './core-network';
import { change, memberId, memberIds } from './scenarios';

/** The election timeout of these clusters. */
export const ELECTION_TICKS = 20;

/** A cluster whose first member leads; a heartbeat has gone round. */
export function elected(count: number, settings: Partial<RaftSettings> = {}): CoreNetwork {
  const timing = { electionTimeoutTicks: ELECTION_TICKS, heartbeatTicks: 3 };
  const network = new CoreNetwork({ ids: memberIds(count), settings: { ...timing, ...settings } });
  network.campaign(memberId(1));
  network.tickAll(4);
  return network;
}

/** Three voters, and the fourth member as a learner that has the whole log. */
export function withLearner(settings: Partial<RaftSettings> = {}): CoreNetwork {
  const network = elected(3, settings);
  network.add(memberId(4));
  network.change(memberId(1), change(['addLearner', memberId(4)]));
  network.tickAll(4);
  return network;
}
