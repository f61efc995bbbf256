/** The requests about members, as calls of the store. */
import type { MemberList, Membership } from '../../membership';
import type { ClientBody } from '../messages';

/** A request that lists or changes the members. */
export type MemberBody = Extract<ClientBody, { readonly kind: keyof Membership }>;

/** Serves a change. */
export function callMembership(
  membership: Membership,
  body: Exclude<MemberBody, { readonly kind: 'memberList' }>,
): Promise<MemberList> {
  switch (body.kind) {
    case 'memberAdd':
      return membership.memberAdd(body);
    case 'memberPromote':
      return membership.memberPromote(body.memberId);
    case 'memberRemove':
      return membership.memberRemove(body.memberId);
    case 'memberMove':
      return membership.memberMove(body.memberId, body.address);
  }
}
