/** The caller that a `UserStore` names in the commands that it proposes. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { ANONYMOUS, EMPTY_AUTH_TABLE } from '../../auth';
import type { Revision } from '../../kv';
import type { WriteAttempt } from '../../write-id';
import { UserStore } from './user-store';

t.test('each command names the identified caller, whatever its attempt says (S51)', async (t) => {
  const callers: unknown[] = [];
  const note = (...given: unknown[]) => {
    callers.push((given.at(-1) as WriteAttempt).caller);
    return Promise.resolve();
  };
  const store = new Proxy(
    {},
    { get: (_, name) => (name === 'auth' ? () => EMPTY_AUTH_TABLE : note) },
  );
  const user = new UserStore(store as never, { identify: () => 'trusted' });
  const key = utf8('k');
  const revision = 1 as Revision;
  const attempt = { caller: { user: 'root', authRevision: 1 } };
  const success = [{ kind: 'deleteRange', range: { key }, withPrevious: false }] as const;
  await user.optimisticPut(key, key, revision, attempt);
  await user.optimisticDelete(key, revision, attempt);
  await user.txn({ compare: [], success, failure: [] }, attempt);
  await user.compact(revision, attempt);
  await user.grantLease(5, attempt);
  await user.revokeLease('0000000000000001', attempt);
  await user.setAlarm({ kind: 'noSpace', memberId: '0000000000000001' }, true);
  await user.changeAuth({ kind: 'roleAdd', role: 'r' });
  t.strictSame(callers, Array(8).fill(ANONYMOUS), 'authentication may be on when they are applied');
});
