/** Who is shown the log IDs. `runtime/replica/joining.test.ts` has real members. */
import t from 'tap';
import { realCredentials } from '../../../base/node';
import { EMPTY_AUTH_TABLE } from '../../auth';
import type { MemberList } from '../../membership';
import { ConnectionAccess, type Authentication } from './connection-access';
import { ANY_ORIGIN } from './link-origin';
import type { ServedStore } from './watch-source';

t.test('a new member hides the log IDs until it can know whether there are users', (t) => {
  const store = { auth: () => EMPTY_AUTH_TABLE } as ServedStore;
  const authentication = { credentials: realCredentials(), unnamed: store } as Authentication;
  const access = new ConnectionAccess(store, ANY_ORIGIN, authentication);
  const shown = (...own: readonly object[]) => {
    const members = [{ memberId: 'founder', logId: 'aa' }, ...own];
    return access.shownMembers({ memberId: 'new', members } as unknown as MemberList).members[0];
  };
  t.match(shown(), { logId: 'ffffffffffffffff' }, 'before its addition');
  t.match(shown({ memberId: 'new' }), { logId: 'ffffffffffffffff' }, 'before its first contact');
  t.match(shown({ memberId: 'new', logId: 'bb' }), { logId: 'aa' });
  t.end();
});
