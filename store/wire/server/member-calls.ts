/** The requests about members, as calls of the store. */
import type { MemberList, Membership } from '../../membership';
import type { ClientBody } from '../messages';
import type { ServerContext } from './server-context';

/** A request that lists or changes the members. */
export type MemberBody = Extract<ClientBody, { readonly kind: keyof Membership }>;

/** The membership as a server calls it. */
export interface ServedMembership extends Membership {
  /** `askedBy` has the names of the peer that asks, if one does. */
  memberRemove(memberId: string, askedBy?: readonly string[]): Promise<MemberList>;
}

/** Serves a change. */
export function callMembership(
  membership: ServedMembership,
  body: Exclude<MemberBody, { readonly kind: 'memberList' }>,
  { origin, access }: Pick<ServerContext, 'origin' | 'access'>,
): Promise<MemberList> {
  const outsiders = access.outsiders(body);
  switch (body.kind) {
    case 'memberAdd':
      return (outsiders ?? membership).memberAdd(body);
    case 'memberPromote':
      return membership.memberPromote(body.memberId);
    case 'memberRemove':
      if (outsiders !== undefined) return outsiders.memberRemove(body.memberId);
      return membership.memberRemove(body.memberId, origin.peerNames);
    case 'memberMove':
      return membership.memberMove(body.memberId, body.address);
  }
}
