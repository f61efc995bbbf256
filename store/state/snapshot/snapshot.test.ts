/** Export and import of a state: nothing is lost, and corruption is never accepted. */
import t from 'tap';
import { concatBytes, copyBytes, equalBytes, utf8 } from '../../../base/encoding/bytes';
import { NO_ID } from '../../../base/encoding/hex-id';
import { SeededRandom, type Random } from '../../../base/ports/random';
import { hasCode } from '../../../base/error';
import type { AuthChange } from '../../auth';
import { MemoryEngine, readAll, type EngineEntry, type EngineIterator } from '../../engine';
import { changeBounds, changeKey, META_KEYS, NAMESPACE, namespaceBounds } from '../../mvcc';
import { snapshotMetaKeys, TABLE_NAMESPACES } from '../../mvcc';
import type { CommandBody } from '../../command';
import { PieceWriter } from './piece-writer';
import { SnapshotStreamParser } from './snapshot-format';
import { StateImport } from './state-import';
import { StateStore } from '../state-store';
import { ALL, at, Bench, CLUSTER, CONF, put, remove, settle, plainAuth } from '../test-support';

const LEASES = ['00000000000000a1', '00000000000000a2', '00000000000000a3'];
const MEMBERS = ['1', '2'].map((n) => ({
  memberId: `000000000000000${n}`,
  name: `r${n}`,
  address: `r${n}:1`,
}));

const USERS: readonly AuthChange[] = [
  { kind: 'userAdd', user: 'root', passwordHash: 'hash' },
  { kind: 'userGrantRole', user: 'root', role: 'root' },
  { kind: 'roleAdd', role: 'some' },
  {
    kind: 'roleGrantPermission',
    role: 'some',
    permission: { kind: 'write', range: { start: utf8('a'), end: undefined } },
  },
  { kind: 'enable', tokenSecret: 'secret' },
];

/** A random state with records in every namespace. */
async function randomState(random: Random, changes = 120): Promise<Bench> {
  const bench = await Bench.open(new MemoryEngine(), { initialMembers: MEMBERS });
  const key = (): string => random.pick(['a', 'b\0', 'b\0\x01', 'c', 'd', 'e', 'f']);
  for (const leaseId of LEASES) await bench.one({ kind: 'leaseGrant', leaseId, ttlSeconds: 60 });
  await bench.one({ kind: 'openSession', token: 1, sessionsMax: 1 });
  for (const change of USERS) await bench.one({ kind: 'auth', change });
  for (let i = 0; i < changes; i++) {
    const value = 'v'.repeat(random.below(200));
    const change: readonly CommandBody[] = [
      put(key(), value, random.pick([NO_ID, NO_ID, ...LEASES])),
      put(key(), value),
      remove(key()),
      { kind: 'leaseRevoke', leaseId: random.pick(LEASES) },
      { kind: 'leaseGrant', leaseId: random.pick(LEASES), ttlSeconds: 60 },
      { kind: 'compact', revision: at(bench.store.revision() - random.below(20)) },
    ];
    const chosen = change[[0, 0, 0, 1, 1, 2, 3, 4, 5][random.below(9)] as number] as CommandBody;
    await bench.apply(chosen, put(key(), String(i)));
    if (random.below(4) === 0) await bench.store.compactSlice(1 + random.below(5));
    if (random.below(20) === 0) await bench.store.flush();
  }
  return bench;
}

/** All pieces of a state, of random sizes. */
async function pieces(store: StateStore, random: Random): Promise<Uint8Array[]> {
  const source = store.export();
  const all: Uint8Array[] = [];
  for (;;) {
    const bytesMax = 1 + random.below(2000);
    const piece = await source.next(bytesMax);
    if (piece === undefined) break;
    if (piece.length > bytesMax) throw new Error('a piece is larger than what was asked for');
    all.push(piece);
  }
  source.close();
  return all;
}

async function headerOf(store: StateStore): Promise<Uint8Array> {
  const source = store.export();
  const { header } = await source.meta();
  source.close();
  return header;
}

async function receive(
  header: Uint8Array,
  parts: readonly Uint8Array[],
  engine = new MemoryEngine(),
): Promise<MemoryEngine> {
  const sink = new StateImport({ engine, clusterId: CLUSTER, header });
  for (const part of parts) await sink.write(part);
  await sink.finish();
  return engine;
}

t.test('a write that fails in the background fails the import', async (t) => {
  const { store } = await randomState(new SeededRandom('full disk'));
  const parts = await pieces(store, new SeededRandom('pieces'));
  for (const sent of [parts, [Buffer.concat(parts)]]) {
    const engine = new MemoryEngine();
    const batch = engine.batch.bind(engine);
    engine.batch = () => {
      engine.batch = batch;
      return Object.assign(batch(), { write: () => Promise.reject(new Error('disk is full')) });
    };
    await t.rejects(receive(await headerOf(store), sent, engine), /disk is full/);
  }
});

async function contents(engine: MemoryEngine, namespace: number): Promise<string[]> {
  const entries = await readAll(engine, namespaceBounds(namespace));
  return entries.map(({ key, value }) => `${String(key)}=${String(value)}`);
}

/** Like LevelDB, skips an unreadable block and reports the error only at the end of the range. */
class UnreadableBlock extends MemoryEngine {
  hidden: Uint8Array | undefined;

  override iterate(...args: Parameters<MemoryEngine['iterate']>): EngineIterator {
    const { hidden } = this;
    const iterator = super.iterate(...args);
    let isMet = false;
    const isRead = ({ key }: EngineEntry): boolean => {
      const isHidden = hidden !== undefined && equalBytes(key, hidden);
      isMet ||= isHidden;
      return !isHidden;
    };
    return {
      next: async (count) => {
        const entries = await iterator.next(count);
        if (entries.length === 0 && isMet) throw new Error('a block cannot be read');
        return entries.filter(isRead);
      },
      close: () => iterator.close(),
    };
  }
}

t.test('an unreadable block fails the export instead of leaving a gap', async (t) => {
  const engine = new UnreadableBlock();
  const { store } = await manyKeys(engine, 1_000);
  await t.resolves(pieces(store, new SeededRandom('whole')));
  engine.hidden = changeKey(100, 0);
  await t.rejects(pieces(store, new SeededRandom('hole')), { code: 'STORE_CORRUPT' });
});

async function manyKeys(engine: MemoryEngine, count: number): Promise<Bench> {
  const bench = await Bench.open(engine);
  const keys = Array.from({ length: count }, (_, i) => `key ${String(i).padStart(4, '0')}`);
  await bench.apply(...keys.map((key) => put(key, 'value')));
  return bench;
}

t.test('a received state equals its source in every namespace', async (t) => {
  const seen = new Map<string, number>();
  for (let seed = 0; seed < 12; seed++) {
    const random = new SeededRandom(`snapshot ${seed}`);
    const source = await randomState(random);
    const alarm = { kind: 'noSpace', memberId: CLUSTER } as const;
    await source.apply({ kind: 'alarm', isRaised: true, alarm });
    const stream = await pieces(source.store, random);
    const engine = await receive(await headerOf(source.store), stream);
    await settle(source.store);
    for (const [name, namespace] of Object.entries(NAMESPACE)) {
      if (['meta', 'journal', 'index'].includes(name)) continue;
      const expected = await contents(source.engine, namespace);
      t.same(await contents(engine, namespace), expected, `${name} of seed ${seed}`);
      seen.set(name, (seen.get(name) ?? 0) + expected.length);
    }
    for (const key of [META_KEYS.schema, META_KEYS.clusterId]) {
      t.same(engine.getSync(key), source.engine.getSync(key));
    }
    t.equal((await contents(engine, NAMESPACE.journal)).length, 1, 'the journal begins anew');

    // The received state is fully synced, so it opens intact after a power cut.
    const store = await StateStore.open({ engine: engine.crash(0), clusterId: CLUSTER });
    t.equal(store.stateHash(), source.store.stateHash());
    t.same(store.applied(), source.store.applied());
    t.equal(store.compactRevision(), source.store.compactRevision());
    t.same(store.members(), source.store.members());
    t.same(store.alarms(), [alarm]);
    t.same(plainAuth(store.auth()), plainAuth(source.store.auth()));
    const leases = (of: StateStore) =>
      new Map([...of.leases()].map((each) => [each.leaseId, each]));
    t.same(leases(store), leases(source.store));
    t.equal(store.durableAppliedIndex(), store.applied().index, 'all of it is durable (R40)');
    t.same(store.installedSnapshot(), source.store.applied(), 'it names its snapshot (R44)');
  }
  for (const [name, count] of seen) {
    if (name !== 'removedMember') t.ok(count > 0, `${name} was not empty`);
  }
});

t.test('a new namespace or meta record has its row in the table', (t) => {
  const carried = [...TABLE_NAMESPACES, NAMESPACE.change];
  const all = Object.values(NAMESPACE);
  t.same(
    all.filter((namespace) => !carried.includes(namespace)),
    [NAMESPACE.meta, NAMESPACE.journal, NAMESPACE.index],
    'all but these are carried',
  );
  const local = Object.values(META_KEYS).filter((key) => !snapshotMetaKeys().includes(key));
  const { flushed, installed, damaged, retention, unchecked, index } = META_KEYS;
  const ofOneEngine = [flushed, installed, damaged, retention, unchecked, index];
  const ofOneMember = [META_KEYS.grants, META_KEYS.newGrants, META_KEYS.untimed, META_KEYS.walId];
  t.same(local, [...ofOneEngine, ...ofOneMember], 'what is about one engine stays there');
  t.end();
});

t.test('a received state applies later entries exactly like its source', async (t) => {
  for (let seed = 0; seed < 6; seed++) {
    const random = new SeededRandom(`goes on ${seed}`);
    const source = await randomState(random, 40);
    const engine = await receive(await headerOf(source.store), await pieces(source.store, random));
    const copy = await Bench.open(engine);
    const both = [source, copy];
    for (let i = 0; i < 30; i++) {
      const change = random.pick<CommandBody>([
        put('a', String(i)),
        remove('b', 'd'),
        { kind: 'compact', revision: at(source.store.revision() - 3) },
        { kind: 'leaseRevoke', leaseId: random.pick(LEASES) },
      ]);
      const results = [];
      for (const bench of both) results.push((await bench.apply(change)).results);
      t.same(results[0], results[1]);
    }
    for (const bench of both) while (await bench.store.compactSlice(7));
    t.equal(copy.store.stateHash(), source.store.stateHash());
    t.same(await copy.store.ranges.list(ALL), await source.store.ranges.list(ALL));
    const from = source.store.compactRevision();
    t.same(await copy.store.events.read(from), await source.store.events.read(from));
    const again = await Bench.open(engine.fork());
    t.same(again.store.applied(), copy.store.applied(), 'and opens after it');
  }
});

t.test('a snapshot is unaffected by concurrent applies', async (t) => {
  const random = new SeededRandom('one moment');
  const source = await randomState(random);
  const before = source.store.stateHash();
  const position = source.store.applied();
  const each = source.store.export();
  const stream: Uint8Array[] = [];
  for (;;) {
    const piece = await each.next(100);
    if (piece === undefined) break;
    stream.push(piece);
    await source.apply(put('a', 'later'), remove('c'));
    await source.store.compactSlice(3);
  }
  const { header } = await each.meta();
  each.close();
  const store = await StateStore.open({
    engine: await receive(header, stream),
    clusterId: CLUSTER,
  });
  t.equal(store.stateHash(), before);
  t.same(store.applied(), position);
});

t.test('any corrupt byte or missing part is rejected', async (t) => {
  const random = new SeededRandom('damage');
  const source = await randomState(random, 25);
  const header = await headerOf(source.store);
  const whole = Buffer.concat(await pieces(source.store, random));
  await receive(header, [whole]);
  const refused = async (parts: readonly Uint8Array[], what: string, head = header) => {
    const error = await receive(head, parts).then(
      () => undefined,
      (error: unknown) => error,
    );
    const isRefusal = hasCode(error, 'STORE_CORRUPT') || hasCode(error, 'STORE_INVALID');
    if (!isRefusal) t.fail(what, { error: String(error) });
  };
  for (let i = 0; i < whole.length; i++) {
    const damaged = copyBytes(whole);
    damaged[i] = (damaged[i] as number) ^ (1 << random.below(8));
    await refused([damaged], `byte ${i} of ${whole.length}`);
  }
  for (let i = 0; i < whole.length; i += 7) await refused([whole.subarray(0, i)], `cut at ${i}`);
  await refused([whole, Uint8Array.of(0)], 'bytes behind the end');
  for (let i = 0; i < header.length; i++) {
    const damaged = copyBytes(header);
    damaged[i] = (damaged[i] as number) ^ 1;
    await refused([whole], `byte ${i} of the header`, damaged);
  }
  t.pass('all were refused');
});

t.test('a valid stream of another state or cluster is rejected', async (t) => {
  const random = new SeededRandom('other');
  const source = await randomState(random, 20);
  const header = await headerOf(source.store);
  await source.apply(put('a', 'one more'));
  const later = await pieces(source.store, random);
  await t.rejects(receive(header, later), { code: 'STORE_CORRUPT', message: /snapshot/ });
  t.throws(
    () => new StateImport({ engine: new MemoryEngine(), clusterId: LEASES[0] as string, header }),
    { code: 'STORE_INVALID', message: /got cluster 00000000000000c1/ },
  );
});

t.test('a stream of the same content at another index is rejected', async (t) => {
  const source = await Bench.open();
  await source.apply(put('a', '1'));
  const header = await headerOf(source.store);
  await source.apply(remove('absent'));
  const later = await pieces(source.store, new SeededRandom('later'));
  await t.rejects(receive(header, later), /applied position does not match/);
});

t.test('an import that has ended no longer has its check, with that index', async (t) => {
  const { store } = await Bench.open();
  const header = await headerOf(store);
  const sink = new StateImport({ engine: new MemoryEngine(), clusterId: CLUSTER, header });
  for (const part of await pieces(store, new SeededRandom('ended'))) await sink.write(part);
  await sink.finish();
  await t.rejects(sink.write(new Uint8Array(1)), /no piece follows the end/);
});

t.test('a record that was replaced at the source is detected', async (t) => {
  const source = await Bench.open();
  const other = await Bench.open();
  await source.apply(put('a', 'present'));
  await other.apply(put('a', 'not what it was'));
  source.engine.corrupt(changeKey(2, 0), other.engine.getSync(changeKey(2, 0)));
  const stream = await pieces(source.store, new SeededRandom('replaced'));
  await t.rejects(receive(await headerOf(source.store), stream), {
    code: 'STORE_CORRUPT',
    message: /state hash mismatch/,
  });
});

t.test('corruption at the source fails the export', async (t) => {
  const source = await randomState(new SeededRandom('rot'), 20);
  const entry = (await readAll(source.engine, changeBounds(0))).at(-1);
  source.engine.corrupt(entry!.key, Uint8Array.of(1, 2, 3, 4, 5));
  await t.rejects(pieces(source.store, new SeededRandom('rot')), { code: 'STORE_CORRUPT' });
});

t.test(
  'retiring a state lets reads finish, fails exports, and then releases the engine',
  async (t) => {
    const source = await randomState(new SeededRandom('retire'), 20);
    const each = source.store.export();
    await each.next(10);
    const list = source.store.ranges.list(ALL);
    const retired = source.store.retire();
    t.ok((await list).keyValues.length > 0);
    await retired;
    await t.rejects(each.next(10), { code: 'STORE_STOPPED' });
    each.close();
  },
);

t.test('a scrub stops if its state is replaced during the file check', async (t) => {
  const engine = new MemoryEngine();
  const { store } = await Bench.open(engine);
  for (const failure of [undefined, new Error('no such file')]) {
    engine.checkFiles = async () => {
      await store.retire();
      if (failure !== undefined) throw failure;
      return 0;
    };
    const scrubbed = store.checks.scrub(() => Promise.resolve());
    await t.rejects(scrubbed, { code: 'STORE_STOPPED' });
  }
});

t.test('a state remembers its snapshot until the Raft log has the mark (R44)', async (t) => {
  const source = await randomState(new SeededRandom('mark'), 5);
  const random = new SeededRandom('mark');
  const engine = await receive(await headerOf(source.store), await pieces(source.store, random));
  const store = await StateStore.open({ engine, clusterId: CLUSTER });
  t.same(store.installedSnapshot()?.confState, CONF);
  await store.forgetInstalled();
  t.equal(store.installedSnapshot(), undefined);
  const again = await StateStore.open({ engine: engine.fork(), clusterId: CLUSTER });
  t.equal(again.installedSnapshot(), undefined);
});

t.test('the pieces of a large record are joined once, when the last one arrives', (t) => {
  const record = { key: utf8('k'), value: new SeededRandom('large').bytes(100_000) };
  const writer = new PieceWriter();
  writer.add(record);
  const stream = concatBytes(...writer.finish());
  const parser = new SnapshotStreamParser();
  const joins = t.capture(Buffer, 'concat', Buffer.concat.bind(Buffer));
  const found: boolean[] = [];
  for (let start = 0; start < stream.length; start += 1_000) {
    const piece = stream.subarray(start, start + 1_000);
    parser.take(piece, ({ value }) => found.push(equalBytes(value, record.value)));
  }
  t.same([joins().length, found, parser.counts], [1, [true], new Map([[record.key[0], 1]])]);
  t.end();
});
