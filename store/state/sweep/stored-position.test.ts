/** A stored state of an earlier layout opens as it is, and its first batch raises it (S60). */
import t from 'tap';
import type { CommandBody } from '../../command';
import type { MemoryEngine } from '../../engine';
import type { Operation } from '../../kv';
import {
  decodeMetaCounter,
  META_KEYS,
  putMetaCounter,
  putSweeping,
  RecordWriter,
} from '../../mvcc';
import { tuningWith } from '../../tuning';
import { openState } from '../open';
import { Bench, CLUSTER, put, remove } from '../test-support';

function schemaOf(engine: MemoryEngine): number {
  return decodeMetaCounter('', META_KEYS.schema, engine.getSync(META_KEYS.schema)!);
}

t.test('a state keeps its layout until it applies a batch, even amid a sweep', async (t) => {
  const tuning = tuningWith({ batchLimits: { keysMax: 8, bytesMax: 8_000 } });
  const bench = await Bench.open(undefined, { tuning });
  for (let i = 100; i < 200; i++) await bench.apply(put(`k${i}`, 'v'));
  await bench.apply({ ...remove('k', 'l'), withPrevious: false } as CommandBody);
  t.ok(bench.store.sweeper.isDue);

  // As stored by releases up to 0.9.0: layout 3 during a sweep, and layout 1 after it.
  const engine = bench.engine.fork();
  const { sweeps } = await openState(engine, CLUSTER, []);
  const batch = engine.batch();
  putMetaCounter(new RecordWriter(), batch, META_KEYS.schema, 3);
  putSweeping(new RecordWriter(), batch, sweeps, 1);
  await batch.write({ sync: true });

  const reopened = await Bench.open(engine);
  await reopened.store.sweeper.finish();
  t.equal(schemaOf(engine), 3);
  t.equal(reopened.store.hashes.newest().length, 1);
  await reopened.apply(put('a', '1'));
  t.equal(schemaOf(engine), 3);

  await bench.store.sweeper.finish();
  await bench.apply(put('a', '1'));
  t.equal(reopened.store.stateHash(), bench.store.stateHash());
});

t.test('a batch raises the layout to 3, and a large transaction to 4 for good', async (t) => {
  const { engine } = await Bench.open();
  const batch = engine.batch();
  putMetaCounter(new RecordWriter(), batch, META_KEYS.schema, 1);
  await batch.write({ sync: true });
  const bench = await Bench.open(engine);
  t.equal(schemaOf(engine), 1);

  await bench.apply(put('a', '1'));
  t.equal(schemaOf(engine), 3);
  const txn = { compare: [], success: [put('a', '2') as Operation], failure: [] };
  await bench.apply({ kind: 'txn', txn, isLarge: true });
  t.equal(schemaOf(engine), 4);
  await bench.apply(put('a', '3'));
  t.equal(schemaOf(engine), 4);
});
