/** A founder of `openStore` whose `members` has a wrong address for a peer. */
import t from 'tap';
import { deferred } from '../../../base/async/deferred';
import { nullLogger, type Logger } from '../../../base/ports/logger';
import { openStore } from '../../store-entry';
import { freeMembers, memberOptions, warningLog } from './test-support';

t.test('it tolerates a failure, and names the remedy, which works', async (t) => {
  const root = t.testdir();
  const { typo, ...members } = await freeMembers('a', 'b', 'c', 'typo');
  await using b = await openStore(memberOptions(root, 'b', members));
  await using c = await openStore(memberOptions(root, 'c', members));
  await b.put('key', '1');
  const { memberId } = await c.status();

  const warned = deferred<unknown>();
  const warn: Logger['warn'] = (message, fields) => {
    if (/responds at another address.*memberMove/.test(message)) warned.resolve(fields);
  };
  const mistyped = memberOptions(root, 'a', { ...members, c: typo! });
  await using first = await openStore({ ...mistyped, logger: { ...nullLogger, warn } });
  await b.close();
  await first.put('key', '2');
  t.has(await warned.promise, { peer: 'c', id: memberId, address: members['c'], stored: typo });
  await first.close();

  const { lines, logger } = warningLog();
  await using a = await openStore({ ...memberOptions(root, 'a', members), logger });
  t.match(lines.join('\n'), /"members" differs .* call memberMove/);
  await c.ready();
  await c.memberMove(memberId, members['c']!);
  await a.get('key');
  const listed = (await a.memberList()).members;
  t.same(Object.fromEntries(listed.map((it) => [it.name, it.address])), members);
});
