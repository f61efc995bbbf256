/** Summarizes the members' own reports. */
import type { Member } from '../../apiserver/control/inspection/contract';
import { plural } from './format';

/** The content of a badge. */
interface Problem {
  readonly text: string;
  readonly tone: 'warn' | 'bad';
}

/** The reachable leader of the newest term. A member that was cut off leads an outdated one. */
export function currentLeader(members: readonly Member[]): Member | undefined {
  const reachable = members.filter((member) => member.reachable);
  const newestTerm = Math.max(...reachable.map(({ term }) => term));
  return reachable.find(({ role, term }) => role === 'leader' && term === newestTerm);
}

/** What is wrong, in a few words; undefined if nothing is. A slow member may be well, and lead. */
export function clusterProblem(members: readonly Member[]): Problem | undefined {
  const reachable = members.filter((member) => member.reachable);
  const slow = members.filter((member) => !member.reachable && member.slow).length;
  const up = reachable.length + slow;
  const down = members.length - up;
  const bad = (text: string): Problem => ({ text, tone: 'bad' });
  if (down > 0 && up === 0) return bad('No member responds');
  // Through a tunnel to one follower, the leader is out of reach but well.
  const isLed = currentLeader(members) !== undefined || reachable.some((it) => it.hasLeader);
  if (!isLed && down > 0 && down >= up) return bad('No quorum');
  if (!isLed && reachable.length > 0 && slow === 0) return bad('No leader');
  const [alarm] = reachable.flatMap(({ alarms = [] }) => alarms);
  if (alarm !== undefined) return bad(`Alarm: ${alarm.toUpperCase()}`);
  if (down > 0) return bad(`${plural(down, 'member')} down`);
  return slow === 0 ? undefined : { text: `${plural(slow, 'member')} slow`, tone: 'warn' };
}

/** The entries after `appliedIndex` that some member knows to be committed. */
export function lagOf(appliedIndex: number, members: readonly Member[]): number {
  return Math.max(0, ...members.map((it) => (it.reachable ? it.commitIndex - appliedIndex : 0)));
}
