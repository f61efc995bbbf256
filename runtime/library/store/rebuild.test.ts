/** A member of `openStore` whose state is corrupt (S7). */
import { existsSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { nullLogger } from '../../../base/ports/logger';
import { pollUntil, withTimeout } from '../../../base/test-support/wait';
import { readKnownPeers } from '../../../setup/data-dir/known-peers';
import { openStore } from '../../store-entry';
import { freeMembers, memberOptions } from './test-support';

t.test('it rebuilds from a member that only its hints list, unless it is aborted', async (t) => {
  const root = t.testdir();
  const members = await freeMembers('a', 'b');
  const a = { ...memberOptions(root, 'a', { a: members['a']! }), profile: 'up' } as const;
  const b = { ...memberOptions(root, 'b', members), profile: 'up', bootstrap: false } as const;
  {
    await using founder = await openStore(a);
    await founder.put('key', 'kept');
    await using added = await openStore({ ...b, join: true });
    await added.get('key');
    await pollUntil(() => readKnownPeers(a.directory).length === 2);
  }
  rmSync(join(a.directory, 'state'), { recursive: true });

  const controller = new AbortController();
  const warn = (message: string): void => {
    if (message.startsWith('waiting for a healthy peer')) controller.abort();
  };
  const { signal } = controller;
  const opening = openStore({ ...a, bootstrap: false, signal, logger: { ...nullLogger, warn } });
  const ending = withTimeout(opening, () => 'the opening ends');
  await t.rejects(ending, { name: 'AbortError' });
  t.notOk(existsSync(join(a.directory, 'lock')));

  const [rebuilt, peer] = await Promise.all([openStore({ ...a, bootstrap: false }), openStore(b)]);
  t.ok((await rebuilt.status()).rebuiltMs > 0);
  t.equal(String((await rebuilt.get('key')).keyValue?.value), 'kept');
  await Promise.all([rebuilt.close(), peer.close()]);
});
