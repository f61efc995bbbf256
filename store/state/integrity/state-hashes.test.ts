/** The state hashes that members compare, and the marker that a corrupt member leaves. */
import t from 'tap';
import { corrupt, emptyApplied, SweepQueue } from '../../mvcc';
import { Bench, put, remove } from '../test-support';
import { StateHashes } from './state-hashes';

t.test('members keep the same hashes, however they batch the log', async (t) => {
  const bodies = Array.from({ length: 700 }, (_, i) =>
    i % 5 === 4 ? remove(`k${i % 7}`) : put(`k${i % 7}`, String(i)),
  );
  const members: Bench[] = [];
  for (const size of [700, 1, 255, 256, 300]) {
    const bench = await Bench.open();
    for (let at = 0; at < bodies.length; at += size) {
      await bench.apply(...bodies.slice(at, at + size));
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

t.test('1,024 hashes are kept', (t) => {
  const position = { applied: emptyApplied(), sweeps: SweepQueue.EMPTY };
  const hashes = new StateHashes(() => position, 256);
  for (let i = 1; i <= 1_025; i++) hashes.add(256 * i, position.applied.stateHash, position.sweeps);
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
