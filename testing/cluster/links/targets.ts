/** Which replica each endpoint of a link leads to, while the membership changes. */
import { assert } from '../../../base/assert';
import type { ClusterMember } from '../../../setup/data-dir/data-directory';

type Member = Pick<ClusterMember, 'name' | 'address' | 'hasStarted'>;

/**
 * The address for the endpoint that was opened for `name`, one of `original`. It stays with that
 * member, even if that is down. After its removal it leads to a member that has no endpoint, or
 * else to one that has.
 */
export function targetOf(
  name: string,
  original: readonly string[],
  members: readonly Member[],
): string {
  const own = members.find((member) => member.name === name);
  if (own !== undefined) return own.address;
  const started = members.filter(({ hasStarted }) => hasStarted);
  const candidates = [
    ...started.filter((member) => !original.includes(member.name)),
    ...started.filter((member) => original.includes(member.name)),
  ];
  const removed = original.filter((each) => !members.some((member) => member.name === each));
  const target = candidates[removed.indexOf(name) % candidates.length];
  assert(target !== undefined, 'a cluster has a member that has started');
  return target.address;
}
