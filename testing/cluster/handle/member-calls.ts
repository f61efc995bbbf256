/** The calls of a cluster's handle that disturb and repair its members. */
import { checkFields, DURATION, rejectExtra } from '../../../base/arguments/check-fields';
import type { StoreCluster } from '../cluster';
import type { ClusterHost } from '../cluster-host';
import type { Session } from './session';

type MemberCall = 'leader' | 'kill' | 'restart' | 'pause' | 'resume' | 'partition' | 'heal';

/** Checks the arguments of each call, and passes it to the thread. */
export function memberCalls(session: Session): Pick<StoreCluster, MemberCall> {
  const { thread, checkRunning } = session;
  const action =
    (name: Parameters<ClusterHost['act']>[0]) =>
    async (member: string, ...extra: unknown[]) => {
      checkRunning(name);
      rejectExtra(name, extra, 'Call it once for each member.');
      const victim = memberName(name, member);
      await session.during(() => thread.call('act', name, victim), name === 'resume' ? '' : victim);
    };
  return {
    leader: async (options = {}) => {
      checkRunning('leader');
      checkFields('leader', options, { timeoutMs: DURATION });
      return thread.call('leader', options.timeoutMs);
    },
    kill: action('kill'),
    restart: async (member, options = {}) => {
      checkRunning('restart');
      checkFields('restart', options, { timeoutMs: DURATION });
      const victim = memberName('restart', member);
      await session.during(() => thread.call('restart', victim, options.timeoutMs), victim);
    },
    pause: action('pause'),
    resume: action('resume'),
    partition: async (given, ...extra: unknown[]) => {
      checkRunning('partition');
      rejectExtra('partition', extra, 'Pass several members as one array.');
      const members = [given].flat().map((member) => memberName('partition', member));
      await session.during(() => thread.call('partition', members));
    },
    heal: async (...extra: unknown[]) => {
      checkRunning('heal');
      rejectExtra('heal', extra, 'It heals all members. For one, call restart() or resume().');
      await session.during(() => thread.call('heal'));
    },
  };
}

function memberName(method: string, member: unknown): string {
  if (typeof member === 'string') return member;
  throw new TypeError(`${method}: expected a member's name, such as \`await cluster.leader()\``);
}
