/** Joins a replica to the hub in its supervisor. Only a replica with faults loads this. */
import type { Clock } from '../../base/ports/clock';
import type { Logger } from '../../base/ports/logger';
import { peerNameOf, STORE_CLIENT } from '../../setup/pki/pki';
import { HubLine } from '../../store/faults/member/hub-line';
import { MemberTap, type TappedMember } from '../../store/faults/member/member-tap';
import type { HubMessage, MemberMessage } from '../../store/faults/messages';
import type { TapClient, Taps } from '../../store/wire';
import type { Defer } from '../service';
import { dialHub, messagesOn } from './socket';

/** The programs that serve users, among those that have the data directory's own certificate. */
const USERS_PROGRAMS: readonly (string | undefined)[] = ['library', 'command'];

/** Where a replica runs. */
export interface TappedReplica {
  readonly dataDir: string;
  readonly clusterId: string;
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'warn'>;
  readonly defer: Defer;
}

/** Connects to the hub. The result makes the taps, once the replica has its store. */
export function joinHub(replica: TappedReplica): (store: TappedMember['store']) => Taps {
  const { dataDir, clusterId, clock, logger, defer } = replica;
  const socket = dialHub(dataDir);
  const line = new HubLine((message) => pipe.send(message));
  const pipe = messagesOn<MemberMessage, HubMessage>(socket, (message) => line.receive(message));
  socket.on('error', ({ message: error }) => logger.warn('store faults have ended', { error }));
  socket.on('close', () => line.close());
  defer(() => socket.destroy());
  return (store) => (client) => {
    const name = nameOf(client, clusterId);
    return name === undefined ? undefined : new MemberTap({ line, store, clock }, client, name);
  };
}

/** Undefined for members, API servers and keelson's tools, none of which uses etcd's protocol. */
export function nameOf(client: TapClient, clusterId: string): string | undefined {
  const { protocol, program, certificate: { commonName, dnsNames = [] } = {} } = client;
  const isNative = protocol === 'native';
  if (isNative && dnsNames.includes(peerNameOf(clusterId))) return undefined;
  if (commonName !== STORE_CLIENT) return commonName ?? 'anonymous';
  return isNative && !USERS_PROGRAMS.includes(program) ? undefined : 'local';
}
