/** Keeps the admin directory and the bundles in step with the cluster's membership. */
import { isDeepStrictEqual } from 'node:util';
import type { Logger } from '../../base/ports/logger';
import type { MemberList } from '../../store';
import { requireClusterFile, updateClusterFile, type DataPaths } from '../data-dir/data-directory';
import { createBundle, issueCredentials, moveBundle, writeAddresses } from './admin-directory';
import { withMembers } from './plan';

/** A change that the cluster has applied. */
export interface MembershipChange {
  readonly kind: 'add' | 'move' | 'remove';
  readonly name: string;
  readonly list: MemberList;
}

/** Updates an admin directory; `cluster.json` last, so an interrupted command can be repeated. */
export async function recordChange(
  paths: DataPaths,
  { kind, name, list }: MembershipChange,
  nowMs: number,
): Promise<void> {
  const cluster = withMembers(requireClusterFile(paths), list.members);
  // A bundle is updated by its replica.
  if (cluster.bundleOf !== undefined) return;
  const member = cluster.members.find((each) => each.name === name);
  if (member === undefined) {
    writeAddresses(paths, cluster);
  } else {
    if (kind === 'add') await createBundle(paths, cluster, { ...member, joins: true });
    if (kind === 'move') moveBundle(paths, member);
    await issueCredentials(paths, cluster, { nowMs, members: [member] });
  }
  updateClusterFile(paths, (current) => withMembers(current, list.members));
}

/**
 * Returns a function that records each new membership in a bundle, so that commands and state
 * rebuilds on its machine still find the peers after those were replaced.
 */
export function followMembership(paths: DataPaths, logger: Logger): (list: MemberList) => void {
  let known = requireClusterFile(paths);
  let hasFailed = false;
  return ({ members, memberId: ownId }) => {
    // Not yet joined, or removed.
    if (!members.some(({ memberId }) => memberId === ownId)) return;
    if (isDeepStrictEqual(withMembers(known, members), known)) return;
    try {
      known = updateClusterFile(paths, (cluster) => withMembers(cluster, members));
      hasFailed = false;
    } catch (error) {
      if (!hasFailed) logger.warn('failed to update cluster.json', { error: String(error) });
      hasFailed = true;
    }
  };
}
