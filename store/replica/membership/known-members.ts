/** What the native server needs to recognize the other members. */
import type { PeerTransport } from '../../../raft';
import { askEndpoint, withLogin, type KnownMembers } from '../../wire';
import type { ReplicaOptions } from '../replica-options';

/** The timeout of a status request; well below a rebuilding member's wait for its snapshot. */
const STATUS_TIMEOUT_MS = 3_000;

export function knownMembers(
  { network, clock, config }: Pick<ReplicaOptions, 'network' | 'clock' | 'config'>,
  transport: PeerTransport,
  own: Pick<KnownMembers, 'keys' | 'isBehindAuthentication' | 'outsiders'>,
): KnownMembers {
  return {
    ...own,
    isRebuilder: (password) =>
      new Promise((resolve, reject) => {
        const login = { isMember: true, password };
        const edges = { network: withLogin(network, login, config.clusterId), clock };
        const questions = transport.peers().map(async ({ address }) => {
          const answer = await askEndpoint(edges, address, STATUS_TIMEOUT_MS);
          if (answer.reachable && answer.status.role === 'rebuilding') resolve(true);
        });
        Promise.all(questions).then(() => resolve(false), reject);
      }),
  };
}
