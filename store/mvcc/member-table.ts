/** What the store adds to the member table of `raft/service`: roles and moves. All pure (S2). */
import { assert } from '../../base/assert';
import {
  afterConfChange,
  type MemberTable,
  type PeerAddress,
} from '../../raft/service/member-table';
import type { Configuration } from './meta';

/** The configuration of a new cluster, in which all members are voters. */
export function initialConfiguration(members: readonly PeerAddress[]): Configuration {
  const voters = members.map(({ memberId }) => memberId);
  return { voters, votersOutgoing: [], learners: [], learnersNext: [], autoLeave: false };
}

/** The table after a configuration takes effect. New members get their records from `offered`. */
export function afterConfiguration(
  table: MemberTable,
  { voters, votersOutgoing, learners, learnersNext }: Configuration,
  offered: readonly PeerAddress[],
): MemberTable {
  const ids = [...voters, ...votersOutgoing, ...learners, ...learnersNext];
  const records = ids.map((memberId) => {
    assert(!table.removed.has(memberId), 'the id of a removed member is never used again (R56)', {
      memberId,
    });
    // A member without an offered record is unreachable until its address is set.
    const record = offered.find((each) => each.memberId === memberId);
    return record ?? { memberId, name: memberId, address: '' };
  });
  return afterConfChange(table, ids, records);
}

/** Changes a member's address, but not its role (R58). */
export function afterMove(table: MemberTable, memberId: string, address: string): MemberTable {
  const member = table.members.get(memberId);
  if (member === undefined || member.address === address) return table;
  return { ...table, members: new Map(table.members).set(memberId, { ...member, address }) };
}
