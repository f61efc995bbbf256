/** The conformance tests for leases beyond grant and revoke (S44, S46). */
import { fromUtf8, utf8 } from '../base/encoding/bytes';
import { NO_ID } from '../base/encoding/hex-id';
import type { Revision, TxnKv } from './kv';
import type { WithKv } from './test-support/with-kv';

const MINE = '00000000000000aa';
const NONE = 0 as Revision;

/** Runs the lease subtests, each on a fresh store. */
export async function leaseConformance(withKv: WithKv): Promise<void> {
  await withKv('a lease is granted under the id that the caller chose, once', async (t, kv) => {
    const granted = await kv.grantLease(60, { leaseId: MINE });
    t.same(granted, { revision: 1, leaseId: MINE, ttlSeconds: 60 });
    await t.rejects(kv.grantLease(60, { leaseId: MINE }), { code: 'STORE_LEASE_EXISTS' });
    await kv.revokeLease(MINE);
    t.equal((await kv.grantLease(30, { leaseId: MINE })).ttlSeconds, 30, 'free again');
    const malformed = { code: 'STORE_INVALID' };
    await t.rejects(kv.grantLease(60, { leaseId: 'mine' }), malformed);
    await t.rejects(kv.revokeLease('mine'), malformed);
    t.equal(await kv.currentRevision(), 1, 'and the store goes on');
  });

  await withKv('a lease tells what is left of it, and its keys if asked', async (t, kv) => {
    await kv.grantLease(60, { leaseId: MINE });
    for (const key of ['b', 'a', 'c']) await attach(kv, key, MINE);
    await kv.optimisticDelete(utf8('c'), 4 as Revision);
    const { keys, remainingSeconds, ...rest } = await kv.leaseTimeToLive(MINE);
    t.same(rest, { revision: 5, leaseId: MINE, ttlSeconds: 60 });
    t.ok(remainingSeconds > 50 && remainingSeconds <= 60, `${remainingSeconds} s left`);
    t.same(keys, []);
    const withKeys = await kv.leaseTimeToLive(MINE, { withKeys: true });
    t.same(withKeys.keys.map(fromUtf8), ['a', 'b']);
    const none = { revision: 5, leaseId: 'ffffffffffffffff', ttlSeconds: 0, remainingSeconds: -1 };
    t.same(await kv.leaseTimeToLive(none.leaseId, { withKeys: true }), { ...none, keys: [] });
  });

  await withKv('leases are listed, the first to end first', async (t, kv) => {
    t.same(await kv.leaseList(), { revision: 1, leaseIds: [] });
    const ids: string[] = [];
    for (const ttlSeconds of [300, 100, 200]) ids.push((await kv.grantLease(ttlSeconds)).leaseId);
    t.same((await kv.leaseList()).leaseIds, [ids[1], ids[2], ids[0]]);
  });

  await withKv('a client that lost a lock is rejected only by its fence (S47)', async (t, kv) => {
    const lock = utf8('lock');
    const take = async (): Promise<{ leaseId: string; fence: Revision }> => {
      const { leaseId } = await kv.grantLease(60);
      const { succeeded, revision } = await kv.optimisticPut(lock, utf8(''), NONE, { leaseId });
      t.ok(succeeded, 'the key did not exist');
      return { leaseId, fence: revision };
    };
    const put = {
      kind: 'put',
      key: utf8('guarded'),
      leaseId: NO_ID,
      withPrevious: false,
    } as const;
    const write = async (value: string, fence?: Revision): Promise<boolean> => {
      const isMine = {
        range: { key: lock },
        target: 'createRevision',
        operator: 'equal',
      } as const;
      const compare = fence === undefined ? [] : [{ ...isMine, number: fence }];
      const success = [{ ...put, value: utf8(value) }];
      return (await kv.txn({ compare, success, failure: [] })).succeeded;
    };
    const first = await take();
    t.notOk((await kv.optimisticPut(lock, utf8(''), NONE)).succeeded, 'taken');
    t.ok(await write('of the first', first.fence));
    // As if the lease expired while its holder was paused.
    await kv.revokeLease(first.leaseId);
    const second = await take();
    t.ok(await write('of the second', second.fence));
    t.notOk(await write('late', first.fence));
    t.equal(fromUtf8((await kv.get(put.key)).keyValue!.value), 'of the second');
    t.ok(await write('late'), 'nothing else holds it up');
  });
}

async function attach(kv: TxnKv, key: string, leaseId: string): Promise<void> {
  await kv.optimisticPut(utf8(key), utf8(''), 0 as Revision, { leaseId });
}
