/** What `keelson kv list` prints, on a store in this process. */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { SeededRandom } from '../../../base/ports/random';
import { Simulator } from '../../../base/test-support/simulator';
import type { Revision } from '../../../store';
import { MemoryEngine } from '../../../store/engine';
import { openLocalStore } from '../../../store/replica';
import { runKvGet } from './kv';
import { printList, type ListFlags } from './kv-list';

const ALL = { start: new Uint8Array(0), end: undefined };

t.test('kv list sorts, counts, limits and reads the past', async (t) => {
  const { clock } = new Simulator('kv list').process('store');
  const random = new SeededRandom('kv list');
  const store = await openLocalStore({ engine: new MemoryEngine(), clock, random });
  t.teardown(() => store.close());
  const { kv } = store;
  const put = async (key: string, value: Uint8Array, expected = 0): Promise<void> => {
    await kv.optimisticPut(utf8(key), value, expected as Revision);
  };
  await put('a', utf8('2'));
  await put('b', utf8('3'));
  await put('c', utf8('1'));
  await put('a', utf8('2'), 2);
  const printed = async (flags: Partial<ListFlags>): Promise<string> => {
    const lines: string[] = [];
    const print = (line: Uint8Array | string) => lines.push(Buffer.from(line).toString());
    await printList(kv, ALL, { output: 'text', ...flags }, { print, printValue: print });
    return lines.join(' ');
  };
  const keysOnly = true;
  t.equal(await printed({}), 'a 2 b 3 c 1');
  t.equal(await printed({ keysOnly, sortBy: 'value' }), 'c a b');
  t.equal(await printed({ keysOnly, sortBy: 'modRevision', order: 'descending' }), 'a c b');
  t.equal(await printed({ keysOnly, order: 'descending', limit: 2 }), 'c b');
  t.equal(await printed({ keysOnly, revision: 3 }), 'a b');
  t.equal(await printed({ countOnly: true }), '3');
  t.equal(
    await printed({ countOnly: true, revision: 3, output: 'json' }),
    '{"revision":5,"count":2}',
  );
  const first = JSON.parse(await printed({ output: 'json', sortBy: 'value', limit: 1 })) as object;
  t.match(first, { revision: 5, keyValues: [{ key: 'c', value: '1' }], more: true });

  for (const key of ['d', 'e', 'f', 'g']) await put(key, new Uint8Array(1_500_000));
  const refused = printed({ order: 'descending' });
  await t.rejects(refused, /only 3 keys.*--limit of at most 3.*--keys-only/);
  t.equal(await printed({ keysOnly, order: 'descending' }), 'g f e d c b a');
});

t.test('get requires exactly one key or prefix', async (t) => {
  const flags = { dataDir: t.testdir(), output: 'text' } as const;
  await t.rejects(runKvGet(undefined, flags), /Specify a key/);
  await t.rejects(runKvGet('a', { ...flags, prefix: 'b' }), /not both/);
});
