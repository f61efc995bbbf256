/** What a write does if the cluster gives its client no session (S54). */
import t from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { storeError } from '../../errors';
import type { Revision } from '../../kv';
import { double, World } from '../../test-support/wire-world';

const KEY = utf8('k');

t.test('a write fails with the rejection of its session, and is not sent without', async (t) => {
  for (const code of ['STORE_OVERLOADED', 'STORE_AUTH_REFUSED'] as const) {
    const world = new World(code);
    const { kv } = await world.store();
    let isRejecting = true;
    const openSession = () =>
      isRejecting ? Promise.reject(storeError(code, 'No session')) : kv.openSession();
    await world.serve('a', double(kv, { openSession }));
    const client = world.client(['a']);
    const put = () => world.run(client.optimisticPut(KEY, KEY, 0 as Revision), 1_000);
    await t.rejects(put(), { code, outcome: 'none' });
    isRejecting = false;
    t.ok((await put()).succeeded, 'the first had no effect');
  }
});
