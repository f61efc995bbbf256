/** A founder of `openStore` whose `members` has a wrong address for a peer. */
import t from 'tap';
import { openStore } from '../../store-entry';
import { freeMembers, memberOptions } from './test-support';

t.test('it names that address, and stores nothing until it is corrected', async (t) => {
  const root = t.testdir();
  const { typo, ...members } = await freeMembers('a', 'b', 'c', 'typo');
  await using b = await openStore(memberOptions(root, 'b', members));
  await using c = await openStore(memberOptions(root, 'c', members));
  const mistyped = memberOptions(root, 'a', { ...members, c: typo! });
  await using first = await openStore({ ...mistyped, requestTimeoutMs: 500 });
  await t.rejects(first.put('key', '1'), new RegExp(`c at ${typo} does not respond.* addresses`));
  await first.close();

  await using a = await openStore(memberOptions(root, 'a', members));
  for (const store of [a, b, c]) {
    await store.ready();
    const listed = (await store.memberList()).members;
    t.same(Object.fromEntries(listed.map((it) => [it.name, it.address])), members);
  }
});
