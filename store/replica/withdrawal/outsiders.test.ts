/** The place that a healing holds between its two calls (S89). */
import t from 'tap';
import { initialMemberTable } from '../../../raft/service/member-table';
import type { AuthChange } from '../../auth';
import type { MemberAddress } from '../../membership';
import type { ServedMembership } from '../../wire';
import { HealingOutsiders } from './outsiders';

const REFUSED = { code: 'STORE_MEMBER_REFUSED' };
const at = (address: string): MemberAddress => ({ memberId: 'new', name: 'c', address });

/** A leader with an earlier removal, whose member `c` is silent. */
function setUp() {
  let members = [{ ...at('c:1'), memberId: 'old' }];
  const roles = new Set<string>();
  const list = () => Promise.resolve({ memberId: 'a', leaderId: 'a', members });
  const membership = {
    memberList: list,
    memberAdd: (member: MemberAddress) => ((members = [member]), list()),
    memberRemove: () => ((members = []), list()),
  } as unknown as ServedMembership;
  const withdrawals = {
    generation: 1,
    change: (change: AuthChange) => {
      if (change.kind === 'roleAdd') roles.add(change.role);
      if (change.kind === 'roleDelete') roles.delete(change.role);
      return Promise.resolve();
    },
  };
  const outsiders = new HealingOutsiders({
    withdrawals,
    membership: () => membership,
    table: () => initialMemberTable(members),
    roles: () => roles,
  });
  return { outsiders, withdrawals, roles };
}

t.test('only the address of the silent member can be taken', async (t) => {
  const { outsiders, roles } = setUp();
  await outsiders.memberRemove('old');
  await t.rejects(outsiders.memberAdd(at('d:1')), REFUSED);
  await t.rejects(outsiders.memberAdd(at('https://c:1,https://d:1')), REFUSED);
  await outsiders.memberAdd(at('https://c:1'));
  t.equal(roles.size, 0);
  await t.resolves(outsiders.memberAdd(at('https://c:1')), 'the call can be repeated');
});

t.test("an administrator's removal voids the place of an interrupted healing", async (t) => {
  const { outsiders, withdrawals } = setUp();
  await outsiders.memberRemove('old');
  withdrawals.generation += 1;
  await t.rejects(outsiders.memberAdd(at('c:1')), REFUSED);
});
