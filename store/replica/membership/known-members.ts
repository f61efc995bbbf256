/** What the native server needs to recognize the other members. */
import type { PeerTransport } from '../../../raft';
import { SESSION_SCHEMA_VERSION } from '../../mvcc';
import { askEndpoint, type KnownMembers, type MemberKeys } from '../../wire';
import type { ReplicaOptions } from '../replica-options';

/** Well below the time that a rebuilding member waits for its snapshot. */
const STATUS_TIMEOUT_MS = 3_000;

export function knownMembers(
  options: Pick<ReplicaOptions, 'network' | 'clock'>,
  transport: PeerTransport,
  keys: MemberKeys,
): KnownMembers {
  return {
    keys,
    hasOldMember: () =>
      transport
        .peers()
        .some(
          ({ id, isConnected }) =>
            isConnected && (transport.storeSchemaMaxOf(id) ?? 0) <= SESSION_SCHEMA_VERSION,
        ),
    isAnyRebuilding: async () => {
      const answers = await Promise.all(
        transport.peers().map(({ address }) => askEndpoint(options, address, STATUS_TIMEOUT_MS)),
      );
      return answers.some((each) => each.reachable && each.status.role === 'rebuilding');
    },
  };
}
