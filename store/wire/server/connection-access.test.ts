/** Who is shown the log IDs. `runtime/replica/joining.test.ts` has real members. */
import t from 'tap';
import { realCredentials } from '../../../base/node';
import { EMPTY_AUTH_TABLE } from '../../auth';
import type { MemberList } from '../../membership';
import type { ClientBody } from '../messages';
import { ConnectionAccess, type Authentication } from './connection-access';
import { ANY_ORIGIN } from './link-origin';
import type { ServedStore } from './watch-source';

t.test('a new member hides the log IDs until it can know whether there are users', (t) => {
  const store = { auth: () => EMPTY_AUTH_TABLE } as ServedStore;
  const authentication = { credentials: realCredentials() } as Authentication;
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

t.test('a member that has missed `auth enable` gives no log ID away', async (t) => {
  const asked: boolean[] = [];
  const openSnapshot = ({ serializable }: { serializable: boolean }) => {
    asked.push(serializable);
    return Promise.resolve({});
  };
  const store = { auth: () => EMPTY_AUTH_TABLE, openSnapshot } as unknown as ServedStore;
  const list = { memberId: 'a', members: [{ memberId: 'a', logId: 'aa' }] };
  const shown = [];
  for (const isBehind of [true, false]) {
    const members = { isBehindAuthentication: () => isBehind };
    const authentication = { credentials: realCredentials(), members };
    const access = new ConnectionAccess(store, ANY_ORIGIN, authentication as Authentication);
    shown.push(access.shownMembers(list as unknown as MemberList).members[0]?.logId);
    const body = { kind: 'openSnapshot', serializable: true } as Extract<
      ClientBody,
      { kind: 'openSnapshot' }
    >;
    await access.snapshotsFor(body).openSnapshot(body);
  }
  t.strictSame(shown, ['ffffffffffffffff', 'aa']);
  t.strictSame(asked, [false, true], 'it catches up before it sends a snapshot');
});
