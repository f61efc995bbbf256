/**
 * Which certificates the removal of a member has withdrawn (S89).
 *
 * A record is the name of a role without permissions. So it is replicated and in memory, only root
 * can change it, and a release that does not know it keeps it.
 *
 *   keelson-withdrawn:MEMBER_ID:name=c,id=…,serial=…
 *
 * It counts once that member is gone, also after a restore. It can thus precede the removal, and
 * no crash between the two leaves a removed member with access. A member that heals removes its ID
 * without a record.
 *
 * A restore that keeps the CA withdraws the earlier machines that it knows. Its record has the new
 * cluster's ID, which no member has, so it counts at once. `isOfOtherMachine` covers the rest.
 *
 *   keelson-withdrawn:CLUSTER_ID:id=…,serial=…
 */
import type { CertifiedNames } from '../../../base/tls';
import type { MemberTable } from '../../../raft/service';

export const PREFIX = 'keelson-withdrawn:';
const ID_NAME = /^member\.([0-9a-f]{16})$/;
const CLUSTER_NAME = /^(peer|client)\.([0-9a-f]{16})$/;

/** What a removed member's certificates are known by. */
export interface Withdrawal {
  readonly memberId: string;
  readonly name: string;
  /** The IDs that the name had before. A member that has healed keeps its certificates. */
  readonly earlierIds?: readonly string[];
  /** The serial numbers of certificates that name neither the member nor an ID. */
  readonly serialNumbers?: readonly string[];
}

/** The clusters whose CA a restored one has kept, and their machines as far as they are known. */
export interface Predecessors {
  /** The restored members name these too, for the clients that verify such a name. */
  readonly clusterIds: readonly string[];
  /** Marks of these IDs make API servers require a record of each token. 0.10.0 reads them. */
  readonly memberIds: readonly string[];
  /** The serial numbers of certificates that do not show that they are a machine's. */
  readonly serialNumbers: readonly string[];
}

/** What is checked of a certificate. */
export type Shown = Pick<CertifiedNames, 'dnsNames' | 'serialNumber'>;

/** The DNS name that ties a certificate to one member, and not to later ones of the same name. */
export function memberIdName(memberId: string): string {
  return `member.${memberId}`;
}

/** The member ID among a certificate's DNS names. */
export function memberIdIn(dnsNames: readonly string[]): string | undefined {
  return dnsNames.map((name) => ID_NAME.exec(name.toLowerCase())?.[1]).find(Boolean);
}

/** The role that records a withdrawal. */
export function recordOf(withdrawal: Withdrawal): string {
  const { memberId, name, earlierIds = [], serialNumbers = [] } = withdrawal;
  const marks = [
    `name=${name.toLowerCase()}`,
    ...[...new Set([memberId, ...earlierIds])].sort().map((id) => `id=${id}`),
    ...serialNumbers.map((serial) => `serial=${serial}`),
  ];
  return `${PREFIX}${memberId}:${marks.join()}`;
}

/** The role with which the restored cluster `clusterId` begins. */
export function restoreRecordOf(clusterId: string, predecessors: Predecessors): string {
  const marks = [
    ...predecessors.memberIds.map((id) => `id=${id}`),
    ...predecessors.serialNumbers.map((serial) => `serial=${serial}`),
  ];
  return `${PREFIX}${clusterId}:${marks.join()}`;
}

/** The marks of all records whose member is removed. */
export function marksOf(
  roles: Iterable<string>,
  isRemoved: (memberId: string) => boolean,
): ReadonlySet<string> {
  const marks = [...roles].flatMap((role) => {
    if (!role.startsWith(PREFIX)) return [];
    const [memberId = '', list = ''] = role.slice(PREFIX.length).split(':');
    return isRemoved(memberId) ? list.split(',') : [];
  });
  return new Set(marks);
}

/** Whether the marks cover a certificate. One that remaining members share with others stays. */
export function isWithdrawn(
  { dnsNames, serialNumber }: Shown,
  marks: ReadonlySet<string>,
  { members }: Pick<MemberTable, 'members'>,
): boolean {
  if (serialNumber !== undefined && marks.has(`serial=${serialNumber}`)) return true;
  const names = [...new Set(dnsNames.map((name) => name.toLowerCase()))];
  const remaining = [...members.values()].map(({ name }) => name.toLowerCase());
  const withdrawn = names.filter((name) => marks.has(`name=${name}`));
  const inUse = names.filter((name) => remaining.includes(name));
  const ids = names.flatMap((name) => ID_NAME.exec(name)?.[1] ?? []);
  const namedMembers = inUse.length > 0 ? new Set([...withdrawn, ...inUse]).size : 0;
  if (ids.length > 0) {
    // Two names do not show sharing here: a member's own also has its host, which may be a name.
    const isOfAll =
      remaining.every((name) => inUse.includes(name)) &&
      inUse.some((name) => !withdrawn.includes(name));
    return !isOfAll && namedMembers <= 2 && ids.every((id) => marks.has(`id=${id}`));
  }
  return withdrawn.length > 0 && namedMembers <= 1;
}

/**
 * Whether a certificate is that of a machine of another cluster, to which a restore has given the
 * same CA. A restored member also names the former clusters, so only the first name counts.
 */
export function isOfOtherMachine({ dnsNames }: Shown, clusterId: string): boolean {
  const [, kind, id] =
    dnsNames.map((name) => CLUSTER_NAME.exec(name.toLowerCase())).find(Boolean) ?? [];
  const isMachine = kind === 'peer' || memberIdIn(dnsNames) !== undefined;
  return isMachine && id !== undefined && id !== clusterId;
}
