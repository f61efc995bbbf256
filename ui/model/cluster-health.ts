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
  if (members.length > 0 && currentLeader(members) === undefined) return 'No leader';
  const down = members.filter((member) => !member.reachable).length;
  return down === 0 ? undefined : `${plural(down, 'member')} down`;
}
