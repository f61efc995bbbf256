/**
 * Decides whether an entry may move the cluster to a newer storage format (S57, S60). Each member
 * announces in its handshake the newest format that it accepts.
 */
import type { MemberId, PeerTransport } from '../../raft';
import { LATEST_SCHEMA_VERSION } from '../mvcc';
import type { MemberKeys } from '../wire';
import type { ReplicaConfig } from './replica-options';
import type { ServedState } from './replica-state';

/**
 * Why the cluster must stay below `format`, or undefined if every member accepts it. A decision
 * that moves no format asks only whether the `connected` members' releases are new enough, which a
 * hold does not change. Under a hold it also asks those that have disconnected. The last
 * announcement counts for a member that is `moving`, since it may be unreachable until it has its
 * new address.
 */
export type FormatGate = (
  format: number,
  asked?: 'all' | 'connected',
  moving?: string,
) => string | undefined;

/** What the gate consults. */
export interface FormatGateParts {
  readonly config: Pick<ReplicaConfig, 'memberId' | 'holdFormat'>;
  readonly state: ServedState;
  readonly transport: Pick<PeerTransport, 'peers' | 'storeSchemaMaxOf'>;
  /** A peer with a key runs 0.5.0 or newer, whatever format it holds. */
  readonly keys?: Pick<MemberKeys, 'signingPeers'> | undefined;
}

/** The newest format that a member accepts. */
export function announcedFormat(
  { holdFormat }: FormatGateParts['config'],
  state: FormatGateParts['state'],
): number {
  return holdFormat === true ? state.current.schema() : LATEST_SCHEMA_VERSION;
}

/**
 * Learners count too: they apply the same log. An announcement counts only while its member is
 * connected, because the member may since have restarted with a hold or an older release.
 */
export function formatGate({ config, state, transport, keys }: FormatGateParts): FormatGate {
  return (format, asked = 'all', moving) => {
    const { members } = state.current.members();
    if (members.size === 0) return 'this member has not joined yet';
    const connected = transport.peers().flatMap(({ id, isConnected }) => (isConnected ? id : []));
    const moved = moving as MemberId | undefined;
    if (moved && transport.storeSchemaMaxOf(moved) !== undefined) connected.push(moved);
    for (const [id, { name }] of members) {
      const isOwn = id === config.memberId;
      if (asked === 'connected' && (isOwn || keys?.signingPeers.includes(id) === true)) continue;
      if (!isOwn && !connected.includes(id as MemberId)) {
        if (asked === 'all') return `${name} is not connected`;
        // A hold promises that an old member that is down can return as it is.
        const isKnown = transport.storeSchemaMaxOf(id as MemberId) !== undefined;
        if (config.holdFormat !== true || !isKnown) continue;
      }
      const accepted = isOwn
        ? announcedFormat(config, state)
        : (transport.storeSchemaMaxOf(id as MemberId) ?? 0);
      if (accepted < format) return `${name} runs with --hold-format or is an older release`;
    }
    return undefined;
  };
}
