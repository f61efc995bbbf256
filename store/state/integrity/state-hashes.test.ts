/** The state hashes that members compare, and the marker that a corrupt member leaves. */
import t from 'tap';
import type { CommandBody } from '../../command';
import { corrupt, emptyApplied } from '../../mvcc';
import { tuningWith } from '../../tuning';
import { at, Bench, compact, LEASE, put, remove, times, txnOf } from '../test-support';
import { StateHashes } from './state-hashes';

t.test('members keep the same hashes, however they batch the log', async (t) => {
  const bodies = Array.from({ length: 700 }, (_, i) =>
    i % 5 === 4 ? remove(`k${i % 7}`) : put(`k${i % 7}`, String(i)),
  );
  const members: Bench[] = [];
  for (const size of [700, 1, 255, 256, 300]) {
    const bench = await Bench.open();
    for (let done = 0; done < bodies.length; done += size) {
      await bench.apply(...bodies.slice(done, done + size));
      const { index } = bench.store.applied();
      t.same(bench.store.hashes.at(index), { index, hash: bench.store.stateHash() });
    }
    members.push(bench);
  }
  const [first] = members as [Bench];
  t.not(first.store.hashes.at(256)?.hash, first.store.hashes.at(512)?.hash);
  for (const { store } of members) {
    for (const index of [256, 512, 700])
      t.same(store.hashes.at(index), first.store.hashes.at(index));
    t.equal(store.hashes.at(257), undefined);
    t.same(store.hashes.newest(), [store.hashes.at(512), store.hashes.at(700)]);
  }
  await first.apply(...bodies.slice(0, 68));
  t.same(first.store.hashes.newest(), [first.store.hashes.at(768)], 'the same one is said once');
});

/** Commands, and then 0.9.0's state hash, and its HashKV at the last revision and the one before. */
const KNOWN: readonly (readonly [CommandBody[], string, number, number])[] = [
  [[put('a', '1'), put('\0é', '')], '241961bd3d1b3fa0045003565cc2213e', 74838982, 2967572074],
  [
    [
      { kind: 'leaseGrant', leaseId: LEASE, ttlSeconds: 5 },
      txnOf(times(200, (i) => put(`k${i}`, 'v'.repeat(i), LEASE))),
    ],
    'ab6d38332fb1c9608585a011fdfa64fd',
    2564345950,
    74838982,
  ],
  [
    [put('a', 'x'.repeat(70_000)), remove('k1', 'k2'), put('k1', 'again')],
    '7769d34b19e8ea3f879cf4a3ed49020c',
    646567196,
    449435229,
  ],
  [
    [
      compact(6),
      { kind: 'openSession', token: 7, sessionsMax: 4 },
      { kind: 'auth', change: { kind: 'roleAdd', role: 'r' } },
    ],
    '3194359b696bf8ef3d7610a667e46286',
    4234266413,
    4037134446,
  ],
  [
    [{ kind: 'leaseRevoke', leaseId: LEASE }],
    '9d5a5ee4b5c8767445006dd327ae6f06',
    3169256731,
    4234266413,
  ],
];

t.test('the hashes equal those of 0.9.0, as in every release (S60)', async (t) => {
  for (const keysMax of [10, 1_000]) {
    const tuning = tuningWith({ batchLimits: { keysMax, bytesMax: 1e6 } });
    const bench = await Bench.open(undefined, { tuning });
    const { store } = bench;
    const hashAt = async (revision: number): Promise<number> =>
      (await store.events.historyHash(at(revision))).hash;
    for (const [commands, ...hashes] of KNOWN) {
      await bench.apply(...commands);
      t.same([store.stateHash(), await hashAt(0), await hashAt(store.revision() - 1)], hashes);
    }
  }
});

t.test('1,024 hashes are kept', (t) => {
  const applied = emptyApplied();
  const hashes = new StateHashes(() => applied, 256);
  for (let i = 1; i <= 1_025; i++) hashes.add(256 * i, applied.stateHash);
  t.same([hashes.isAhead(0), hashes.isAhead(1)], [false, true]);
  t.equal(hashes.at(256), undefined);
  t.ok(hashes.at(512));
  t.end();
});

t.test('a state that was found corrupt is rejected at every later start (S7)', async (t) => {
  for (const hasFailed of [false, true]) {
    const bench = await Bench.open();
    await bench.apply(put('a', '1'));
    if (hasFailed)
      await t.rejects(async () => bench.store.apply([], bench.store.applied().confState));
    await bench.store.checks.markCorrupt(corrupt('memory', 'its hash is not that of a majority'));
    const engine = bench.engine.crash(0);
    for (let start = 0; start < 2; start++) {
      await t.rejects(Bench.open(engine), {
        code: 'STORE_CORRUPT',
        message: /^The store in memory is corrupt: .*its hash is not that of a majority/,
      });
    }
  }
});
