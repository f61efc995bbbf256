/** What the etcd services need from the replica that they serve. */
import type { WebPages } from '../../base/pages/pages';
import type { Clock } from '../../base/ports/clock';
import type { Credentials, JwtKey } from '../../base/ports/credentials';
import type { Logger } from '../../base/ports/logger';
import type { Random } from '../../base/ports/random';
import type { ClientMemory } from '../client-memory';
import type { Revision } from '../kv';
import { STORE_LIMITS } from '../limits';
import type { Membership } from '../membership';
import type {
  CertificateRule,
  LeaderHealth,
  MemberKeys,
  ServedStore,
  SnapshotReading,
  Taps,
} from '../wire';
import type { MeterCall } from './grpc';
import type { Of, ResponseHeader } from './proto';
import type { TraceSink } from '../load/request-trace';

/** The etcd version to report. Clients check it to decide which features they can use. */
export const ETCD_VERSION = '3.6.0';

/** A caller's request for a backup. */
export interface SnapshotDownload {
  /** Opens the member's state, if the caller may read it. */
  readonly open: () => Promise<SnapshotReading>;
  readonly signal: AbortSignal;
}

/** A part of a backup, and how much follows it. */
export interface SnapshotPiece {
  readonly blob: Uint8Array;
  readonly remainingBytes: number;
}

/** How a member issues JWTs. */
export interface JwtOptions {
  readonly key: JwtKey;
  readonly ttlMs: number;
}

/** The replica, as it is assembled by its owner. */
export interface ServedMember {
  readonly store: ServedStore;
  readonly clusterId: string;
  readonly memberId: string;
  readonly health: LeaderHealth;
  /** Unlike `health`, this turns false as soon as an election starts. */
  readonly knowsLeader: () => boolean;
  /** False while it knows that its state is incomplete. */
  readonly mayServe: () => boolean;
  readonly term: () => number;
  readonly quotaBytes: number;
  readonly logger?: Pick<Logger, 'warn'> | undefined;
  /** The budget that etcd's clients share with those of the native protocol. */
  readonly memory: ClientMemory;
  /** The member's own limits, if it has any. */
  readonly requestBytesMax?: number | undefined;
  readonly operationsPerTxnMax?: number | undefined;
  /** The scheme of member URLs: `http` or `https`. */
  readonly scheme: string;
  /** The URLs that a member's address stands for. Absent if peers and clients share a port. */
  readonly peerUrlsOf?: ((address: string) => readonly string[]) | undefined;
  /** The members as this one knows them. Changes are forwarded to the leader. */
  readonly membership: Membership;
  /** The file of `etcdctl snapshot save`. */
  readonly snapshotFile: (download: SnapshotDownload) => AsyncIterable<SnapshotPiece>;
  /** The member's own pages on this port, besides etcd's. */
  readonly pages: WebPages;
  readonly meterCall?: MeterCall | undefined;
  readonly load?: TraceSink | undefined;
  /** Absent unless faults are enabled. */
  readonly taps?: Taps | undefined;
  readonly clock: Clock;
  readonly random: Random;
  readonly credentials: Credentials;
  /** Default: a key that no other member knows. */
  readonly keys?: MemberKeys | undefined;
  /** How long an unused auth token stays valid. Default 300 s. */
  readonly tokenTtlMs?: number | undefined;
  /** Replaces the member's own tokens. */
  readonly jwt?: JwtOptions | undefined;
  /** Default: a certificate's common name is the user. */
  readonly holderOf?: CertificateRule | undefined;
}

/** The largest request, and fragment of a watch. As in etcd, it leaves 512 KiB for the encoding. */
export function messageBytesMaxOf(member: ServedMember): number {
  return (member.requestBytesMax ?? STORE_LIMITS.requestBytesMax) + 512 * 1024;
}

/** Builds a response header, by default with the current local revision. */
export function headerOf(
  { store, clusterId, memberId, term }: ServedMember,
  revision: Revision = store.localRevision(),
): Of<typeof ResponseHeader> {
  return { clusterId, memberId, revision, raftTerm: term() };
}
