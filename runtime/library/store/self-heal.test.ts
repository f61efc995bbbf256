/** The option `selfHeal`. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { openStore } from '../../store-entry';
import { freeMembers, memberOptions } from './test-support';

t.setTimeout(200_000);

t.test('members found a cluster, and heal in turn with the same options', async (t) => {
  const root = t.testdir();
  const members = await freeMembers('a', 'b', 'c');
  const open = (id: string, selfHeal = true) =>
    openStore({ ...memberOptions(root, id, members), selfHeal });
  const ids = Object.keys(members);
  const stores = await Promise.all(ids.map((id) => open(id)));
  try {
    await stores[0]!.put('key', 'kept');
    const before = (await stores[0]!.memberList()).members.map(({ memberId }) => memberId);
    // The second keeps its member.json, which alone must not bring the old ID back.
    for (const [i, lost] of [['a'], ['b/wal', 'b/state']].entries()) {
      await stores[i]!.close();
      for (const path of lost) rmSync(join(root, path), { recursive: true });
      stores[i] = await open(ids[i]!);
    }
    await stores[0]!.close();
    stores[0] = await open('a', false);
    await stores[2]!.close();
    t.equal((await stores[0].count({ prefix: 'key' })).count, 1, 'the healed two are a quorum');
    const after = (await stores[0].memberList()).members;
    t.strictSame(
      after.flatMap((it) => (before.includes(it.memberId) ? it.name : [])),
      ['c'],
    );
  } finally {
    await Promise.all(stores.map((store) => store.close()));
  }
});

t.test('it needs other members, and its wait can be cancelled', async (t) => {
  const directory = t.testdir();
  await t.rejects(openStore({ directory, selfHeal: true }), /"selfHeal" requires "members"/);
  const alone = memberOptions(directory, 'a', await freeMembers('a'));
  await t.rejects(openStore({ ...alone, selfHeal: true }), /list no other member/);
  const options = memberOptions(directory, 'a', await freeMembers('a', 'b', 'c'));
  const signal = AbortSignal.timeout(300);
  await t.rejects(openStore({ ...options, selfHeal: true, signal }), { name: 'TimeoutError' });
});
