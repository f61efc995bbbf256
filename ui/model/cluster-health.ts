/** Summarizes the members' own reports. */
import type { Member } from '../../apiserver/control/inspection/contract';
import { plural } from './format';

/** The reachable leader of the newest term. A member that was cut off leads an outdated one. */
export function currentLeader(members: readonly Member[]): Member | undefined {
  const reachable = members.filter((member) => member.reachable);
  const newestTerm = Math.max(...reachable.map(({ term }) => term));
  return reachable.find(({ role, term }) => role === 'leader' && term === newestTerm);
}

/** What is wrong, in a few words; undefined if nothing is. */
export function clusterProblem(members: readonly Member[]): string | undefined {
  const reachable = members.filter((member) => member.reachable);
  const down = members.length - reachable.length;
  if (down > 0 && reachable.length === 0) return 'No member responds';
  // Through a tunnel to one follower, the leader is out of reach but well.
  const isLed = currentLeader(members) !== undefined || reachable.some((it) => it.hasLeader);
  if (members.length > 0 && !isLed) return down >= reachable.length ? 'No quorum' : 'No leader';
  const [alarm] = reachable.flatMap(({ alarms = [] }) => alarms);
  if (alarm !== undefined) return `Alarm: ${alarm.toUpperCase()}`;
  return down === 0 ? undefined : `${plural(down, 'member')} down`;
}

/** The entries after `appliedIndex` that some member knows to be committed. */
export function lagOf(appliedIndex: number, members: readonly Member[]): number {
  return Math.max(0, ...members.map((it) => (it.reachable ? it.commitIndex - appliedIndex : 0)));
}
