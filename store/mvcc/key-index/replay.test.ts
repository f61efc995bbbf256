/** Which changes a replay must find, and which may be gone (S7). */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { ALL_KEYS } from '../../key-range';
import type { Revision } from '../../kv';
import type { StoredChange } from '../change-record';
import type { HistoryStart } from '../change-sequence';
import type { KeyIndex } from './key-index';
import { Replay } from './replay';
import { firstPut } from './test-support';

const place = (main: number, sub = 0, isLast = true) => ({ main: main as Revision, sub, isLast });
const put = (key: string, version: number, ...at: Parameters<typeof place>): StoredChange => ({
  kind: 'put',
  ...place(...at),
  keyValue: { ...firstPut(utf8(key), at[0]), version },
});
const remove = (key: string, ...at: Parameters<typeof place>): StoredChange => ({
  kind: 'delete',
  ...place(...at),
  key: utf8(key),
});
const removeAll = (count: number, ...at: Parameters<typeof place>): StoredChange => ({
  kind: 'deleteRange',
  ...place(...at),
  range: ALL_KEYS,
  leaseId: NO_ID,
  count,
});

function replay(changes: StoredChange[], end: number, start: Partial<HistoryStart> = {}): KeyIndex {
  const each = new Replay({ location: 'here', compactDone: 0, baseRevision: 1, ...start });
  for (const change of changes) each.add(change, 10);
  each.end(end);
  return each.index;
}

const corrupt = (message: RegExp) => ({ code: 'STORE_CORRUPT', message });

t.test('a gap in the revisions or the subs is corruption', (t) => {
  const whole = [put('a', 1, 2, 0, false), put('b', 1, 2, 1, false), put('c', 1, 2, 2)];
  whole.push(put('d', 1, 3), put('e', 1, 4, 0, false), put('f', 1, 4, 1));
  t.equal(replay(whole, 4).keys, 6);
  for (const lost of whole) {
    const rest = whole.filter((each) => each !== lost);
    t.throws(() => replay(rest, 4), corrupt(new RegExp(`change of revision ${lost.main} is miss`)));
  }
  t.throws(() => replay(whole, 3), corrupt(/is missing/), 'beyond the state');
  t.throws(() => replay(whole.slice(0, -1), 3), corrupt(/is missing/), 'partly beyond it');
  t.throws(() => replay([whole[0]!, ...whole], 4), corrupt(/revision 2 is missing/), 'twice');
  t.equal(replay([...whole, removeAll(6, 5, 0, false), put('a', 1, 5, 6)], 5).keys, 1);
  t.end();
});

t.test('a change needs the version before it, unless that may be gone', (t) => {
  const changes = [
    [put('a', 2, 5), /a version of the key "a" is missing/],
    [remove('a', 5), /a version of the key "a" is missing/],
    [removeAll(2, 5), /revision 5 deleted 2 keys, but 1 were found/],
  ] as const;
  for (const [change, message] of changes) {
    const all = [put('b', 7, 3, 4, false), change];
    t.throws(() => replay(all, 5, { compactDone: 5 }), corrupt(message));
    t.doesNotThrow(() => replay(all, 5, { compactDone: 6 }), 'removal has touched it');
    t.doesNotThrow(() => replay(all, 5, { baseRevision: 4 }), "etcd's compact revision");
    const later = [all[0]!, put('b', 8, 4), change];
    t.throws(() => replay(later, 5, { baseRevision: 3 }), corrupt(message));
  }
  t.throws(() => replay([put('a', 2, 2)], 2), corrupt(/key "a"/), 'a new store has all versions');
  const tooMany = [put('a', 1, 2), put('b', 1, 3), removeAll(1, 4)];
  t.throws(() => replay(tooMany, 4, { compactDone: 5 }), corrupt(/1 keys, but 2 were found/));
  t.end();
});

t.test('a delete without its version is removed like any other, and names none', (t) => {
  const changes = [remove('a', 5, 0, false), removeAll(3, 5, 1)];
  const { history } = replay(changes, 5, { baseRevision: 4 });
  t.same(history.oldest(2).records, [
    { main: 5, sub: 0 },
    { main: 5, sub: 3 },
  ]);
  t.same([history.endedBy(5, 0), history.bytesFrom(5)], [undefined, 20]);
  t.end();
});
