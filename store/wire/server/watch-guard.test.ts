/** A watch delivers only while its user may read, and goes on when its connection has room. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { storeError } from '../../errors';
import type { Revision } from '../../kv';
import type { UserStore } from '../access/user-store';
import { WatchGuard } from './watch-guard';

const BATCH = { kind: 'progress', revision: 2 as Revision } as const;

function guarded() {
  const calls: string[] = [];
  const rights = { mayRead: true, denial: storeError('STORE_AUTH_REFUSED', 'denied') };
  const user = {
    mayRead: () => rights.mayRead,
    hidesPrevious: () => false,
    lastingReader: () => () => (rights.mayRead ? undefined : 'permissionDenied'),
    requireReading: () => (rights.mayRead ? Promise.resolve() : Promise.reject(rights.denial)),
  } as unknown as UserStore;
  const note = (call: string) => (): boolean => calls.push(call) > 0;
  const guard = new WatchGuard(user, {
    range: { start: utf8('a'), end: undefined },
    startRevision: 1 as Revision,
    sink: { offer: note('offer'), end: note('end') },
    open: () => ({
      startRevision: 1 as Revision,
      resume: note('resume'),
      progressAt: note('progressAt'),
      close: note('close'),
    }),
    onUndecided: note('undecided'),
  });
  return { guard, calls, rights };
}

t.test('a permitted watch passes every call on', (t) => {
  const { guard, calls } = guarded();
  t.ok(guard.offer(BATCH));
  guard.resume();
  guard.progressAt(BATCH.revision);
  guard.close();
  t.same(calls, ['offer', 'resume', 'progressAt', 'close']);
  t.end();
});

t.test('nothing is delivered during or after a failed check of the permission (S51)', async (t) => {
  for (const [code, last] of [
    ['STORE_AUTH_REFUSED', 'end'],
    ['STORE_TIMEOUT', 'undecided'],
  ] as const) {
    const { guard, calls, rights } = guarded();
    rights.mayRead = false;
    rights.denial = storeError(code, 'failed');
    t.same([guard.offer(BATCH), guard.offer(BATCH)], [false, false]);
    await nextTurn();
    t.notOk(guard.offer(BATCH));
    t.same(calls, ['close', last]);
  }
});
