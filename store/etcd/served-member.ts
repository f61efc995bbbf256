/** What the services of this face need of the replica that they speak for. */
import type { Clock } from '../../base/ports/clock';
import type { Credentials } from '../../base/ports/credentials';
import type { Random } from '../../base/ports/random';
import type { Revision } from '../kv';
import type { Membership } from '../membership';
import type { LeaderHealth, ServedStore } from '../wire';
import type { WebPages } from './gateway/gateway';
import type { Call } from './grpc';
import type { Of, ResponseHeader } from './proto';
import { refusal } from './refusals';

/** The version of etcd whose API this is: clients look whether a server can do what they want. */
export const ETCD_VERSION = '3.6.0';

/** The replica, as it is assembled by its owner. */
export interface ServedMember {
  readonly store: ServedStore;
  readonly clusterId: string;
  readonly memberId: string;
  readonly health: LeaderHealth;
  readonly term: () => number;
  readonly quotaBytes: number;
  /** Of the addresses of members: `http` or `https`. */
  readonly scheme: string;
  /** The members as this one knows them; changes go to whoever leads. */
  readonly membership: Membership;
  /** A snapshot in the form that `keelson snapshot restore` takes. */
  readonly snapshotFile: () => AsyncIterable<Uint8Array>;
  /** What the member shows on this port beside etcd's own pages. */
  readonly pages: WebPages;
  readonly clock: Clock;
  readonly random: Random;
  readonly credentials: Credentials;
  /** The name in the certificate of the store's own client, who may do everything. */
  readonly ownClient?: string;
}

/** The header of an answer: without a revision, that of now. */
export function headerOf(
  { store, clusterId, memberId, term }: ServedMember,
  revision: Revision = store.localRevision(),
): Of<typeof ResponseHeader> {
  return { clusterId, memberId, revision, raftTerm: term() };
}

/** Refuses callers who only want a member that has a leader, while there is none (S53). */
export function requireLeader({ health }: ServedMember, { metadata }: Call<never>): void {
  if (metadata['hasleader'] === 'true' && !health.hasLeader()) throw refusal('noLeader');
}
