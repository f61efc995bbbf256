/** A restored cluster that keeps its CA also keeps out the members that were removed (S89). */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { hasCode } from '../../../base/error';
import { pollUntil } from '../../../base/test-support/wait';
import { connectStore, openStore, restoreStore } from '../../store-entry';
import { freeMembers, memberOptions, newIssuer } from './test-support';

t.test('a member that was removed before the backup stays out', async (t) => {
  const root = t.testdir();
  const issue = await newIssuer();
  const members = await freeMembers('a', 'b');
  const ofA = await issue('a');
  const ofB = await issue('b');
  const backup = join(root, 'backup');
  {
    const opening = openStore({ ...memberOptions(root, 'b', members), tls: ofB });
    await using a = await openStore({ ...memberOptions(root, 'a', members), tls: ofA });
    await using b = await opening;
    await b.ready();
    await a.put('key', 'value');
    const { memberId } = await b.status();
    const remove = () =>
      a.memberRemove(memberId).then(
        () => true,
        (error: unknown) => {
          if (hasCode(error, 'STORE_MEMBER_BUSY')) return false;
          throw error;
        },
      );
    await pollUntil(remove, 'the leader is ready for a change');
    await a.saveSnapshot(backup);
  }
  const address = members['a']!;
  const own = memberOptions(join(root, 'restored'), 'a', { a: address });
  const options = { ...own, bootstrap: false, tls: ofA };
  await restoreStore(backup, options);
  await using restored = await openStore(options);
  await restored.ready();

  const readAs = async (name: string, tls: typeof ofA, requestTimeoutMs: number) => {
    mkdirSync(join(root, name));
    const [ca, cert, key] = (['ca', 'cert', 'key'] as const).map((file) => {
      writeFileSync(join(root, name, file), tls[file]);
      return join(root, name, file);
    }) as [string, string, string];
    const endpoints = [address];
    await using client = connectStore({
      endpoints,
      ca,
      cert,
      key,
      peerName: 'a',
      requestTimeoutMs,
    });
    return await client.get('key');
  };
  await t.resolves(readAs('guest', await issue('guest', false), 10_000));
  await t.rejects(readAs('removed', ofB, 1_000), /certificate of a removed member/);
});
