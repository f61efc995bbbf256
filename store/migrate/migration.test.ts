/** Copying a cluster's objects from store to store. */
import t, { type Test } from 'tap';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import { NO_ID } from '../../base/encoding/hex-id';
import { RealClock } from '../../base/node';
import { SeededRandom } from '../../base/ports/random';
import type { Revision, TxnKv } from '..';
import { MemoryEngine } from '../engine';
import { storeError } from '../errors';
import { openLocalStore } from '../replica';
import { migrate, type Migrated, type MigrationStep } from './migration';

const NEW = 0 as Revision;

async function openStore(t: Test, name: string): Promise<TxnKv> {
  const clock = new RealClock();
  const random = new SeededRandom(name);
  const store = await openLocalStore({ engine: new MemoryEngine(), clock, random });
  t.teardown(() => store.close());
  return store.kv;
}

async function put(kv: TxnKv, key: string, value: string, leaseId = NO_ID): Promise<void> {
  await kv.optimisticPut(utf8(key), utf8(value), NEW, { leaseId });
}

/** Fills a source with 2,000 objects, deletes some, and attaches one to a lease. */
async function fill(source: TxnKv): Promise<string> {
  for (let i = 0; i < 2_000; i++) await put(source, `/registry/pods/ns/p${i}`, `pod ${i}`);
  for (let i = 0; i < 50; i++) {
    await source.optimisticDelete(utf8(`/registry/pods/ns/p${i}`), (i + 2) as Revision);
  }
  const { leaseId } = await source.grantLease(600);
  await put(source, '/registry/events/ns/e', 'event', leaseId);
  await put(source, 'elsewhere', 'not of the registry');
  return leaseId;
}

function run(
  source: TxnKv,
  target: TxnKv,
  options: { discardsPartial?: boolean; onStep?: (step: MigrationStep) => void } = {},
): Promise<Migrated> {
  return migrate({ source, target, discardsPartial: false, onStep: () => undefined, ...options });
}

t.test('a copy has all objects, at revisions above all that clients have seen', async (t) => {
  const source = await openStore(t, 'source');
  const target = await openStore(t, 'target');
  await fill(source);
  const steps = new Set<string>();
  const done = await run(source, target, { onStep: ({ name }) => steps.add(name) });
  t.same([...steps], ['raising the revision', 'copying', 'comparing']);
  const before = await source.currentRevision();
  t.same([done.keys, done.sourceRevision], [1_951, before]);
  const { keyValues } = await target.list({ start: new Uint8Array(0), end: undefined });
  t.equal(keyValues.length, 1_951, 'and nothing else');
  t.ok(keyValues.every(({ modRevision }) => modRevision > before));
  const [event] = keyValues;
  t.equal(fromUtf8(event!.value), 'event');
  const { remainingSeconds } = await target.leaseTimeToLive(event!.leaseId);
  t.ok(remainingSeconds > 590 && remainingSeconds <= 660, `${remainingSeconds} s left`);
  const old = target.list({ start: utf8('/'), end: undefined }, { revision: before });
  await t.rejects(old, { code: 'STORE_COMPACTED' }, 'who knows the old one is told to read anew');
});

t.test(
  'a non-empty target is rejected; an interrupted copy is restarted only on request',
  async (t) => {
    const source = await openStore(t, 'source');
    const target = await openStore(t, 'target');
    await fill(source);
    const interrupt = ({ name, done }: MigrationStep): void => {
      if (name === 'copying' && done > 0) throw new Error('interrupted');
    };
    await t.rejects(run(source, target, { onStep: interrupt }), /interrupted/);
    await t.rejects(run(source, target), /interrupted migration left 1000 keys.*--begin-anew/);
    target.compact = () => Promise.reject(new Error('no answer at the very end'));
    await t.rejects(run(source, target, { discardsPartial: true }), /no answer/);
    delete (target as Partial<TxnKv>).compact;
    t.equal((await run(source, target, { discardsPartial: true })).keys, 1_951);
    await t.rejects(
      run(source, target, { discardsPartial: true }),
      /has 1951 keys under \/registry/,
    );
  },
);

t.test('a write to the source fails the migration, but a lease expiry does not', async (t) => {
  const source = await openStore(t, 'source');
  const target = await openStore(t, 'target');
  const leaseId = await fill(source);
  let change: (() => Promise<unknown>) | undefined = () => source.revokeLease(leaseId);
  const onStep = ({ name, done }: MigrationStep): void => {
    if (name !== 'copying' || done === 0) return;
    void change?.();
    change = undefined;
  };
  t.equal((await run(source, target, { onStep })).keys, 1_950, 'what it took is not copied');
  change = () => put(source, '/registry/pods/ns/new', '');
  const other = await openStore(t, 'other');
  await t.rejects(run(source, other, { onStep }), /\/registry\/pods\/ns\/new was changed/);
  const last = await openStore(t, 'last');
  const atTheEnd = ({ name }: MigrationStep): void => {
    if (name === 'comparing') void put(source, '/registry/pods/ns/late', '');
  };
  const late = run(source, last, { onStep: atTheEnd });
  await t.rejects(late, /\/registry\/pods\/ns\/late was changed/, 'also while it is compared');
});

t.test('a write to the target fails the migration', async (t) => {
  const source = await openStore(t, 'source');
  await put(source, '/registry/pods/ns/a', 'original');
  for (const [key, message] of [
    ['/registry/pods/ns/a', /another client wrote \/registry\/pods\/ns\/a/],
    ['/registry/pods/ns/b', /differ in pods \(1 keys in the source, 2 in the target/],
  ] as const) {
    const target = await openStore(t, 'target');
    const onStep = ({ name }: MigrationStep): void => {
      if (name === 'copying') void put(target, key, 'foreign');
    };
    await t.rejects(run(source, target, { onStep }), message);
    await t.rejects(run(source, target), /interrupted migration/, 'it does not pass for complete');
  }
});

t.test('a copy whose response is lost is attempted up to five times', async (t) => {
  const source = await openStore(t, 'source');
  await put(source, '/registry/pods/ns/a', 'original');
  const losing = async (losses: number): Promise<TxnKv> => {
    const target = await openStore(t, 'target');
    const optimisticPut = target.optimisticPut.bind(target);
    let attempts = 0;
    target.optimisticPut = async (...given) => {
      const result = await optimisticPut(...given);
      if (++attempts > losses) return result;
      throw storeError('STORE_CONNECTION_LOST', 'the response is lost');
    };
    return target;
  };
  t.equal((await run(source, await losing(4))).keys, 1);
  await t.rejects(run(source, await losing(5)), { code: 'STORE_CONNECTION_LOST' });
});
