/** The two records of a replica's directory, from its start to its stop. */
import { markIn, type LogMarks } from '../../../base/log-marks';
import type { PeerTransportOptions } from '../../../raft';
import { HINTS, openHints, type Hints } from '../../../raft/identity/hints';
import type { OpenRecord } from '../../../raft/identity/record';
import { logMark } from '../../../raft/service';
import type { ReplicaConfig, ReplicaOptions } from '../replica-options';
import { firstStartOf, openIdentity } from './identity';
import type { IdentityRecord } from './identity-record';

/** Nothing else writes these files while the replica runs. */
export interface MemberRecords {
  readonly identity: OpenRecord<IdentityRecord>;
  readonly hints: OpenRecord<Hints>;
}

/** Converts the files of an older release. Throws if the identity is damaged. */
export async function openRecords(
  site: Pick<ReplicaOptions, 'disk' | 'logger' | 'directory'>,
): Promise<MemberRecords> {
  return { identity: await openIdentity(site), hints: await openHints(HINTS, site) };
}

/**
 * Withdraws every permission to create a log, and must finish before the member sends its first
 * message. Resolves with the logs that were agreed on for the log `logId`.
 */
export async function noteLogOpened(
  { identity }: MemberRecords,
  { clusterId, memberId, name }: Pick<ReplicaConfig, 'clusterId' | 'memberId' | 'name'>,
  logId: string,
): Promise<LogMarks> {
  const { value } = identity;
  const first = firstStartOf(value, { clusterId, memberId });
  const logs = first?.logs ?? [];
  const running = {
    ...(value.memberId === undefined && { clusterId, memberId, name }),
    phase: 'running',
    firstStart: first && { clusterId, memberId, logs },
  } as const;
  const isPermitted =
    value.phase === 'restored' || first?.isHealing === true || first?.unusedLogId !== undefined;
  // Any other log has a random ID, so its peers would reject a second one.
  await (isPermitted ? identity.update(running) : identity.updateIfRoom(running));
  const agreed = markIn(logs, memberId);
  // The record may have outlasted the log that it was written for.
  return agreed === undefined || agreed === logMark({ memberId, logId }) ? logs : [];
}

/** The clusters that this one has replaced. An added member learns them from its peers (S62). */
export function formerClustersOf(
  { identity }: Pick<MemberRecords, 'identity'>,
  clusterId: string,
): NonNullable<PeerTransportOptions['formerClusters']> {
  const ids = (): readonly string[] => identity.value.formerClusterIds ?? [];
  const learn = (given: readonly string[]): void => {
    const all = new Set([...ids(), ...given.filter((id) => id !== clusterId)]);
    // Without news too, which repeats a write that has failed.
    if (all.size > 0) identity.note({ formerClusterIds: [...all] });
  };
  return { ids, learn };
}
