/** The conformance suite for `engine-set.ts` (R43, R46). */
import type { Test } from 'tap';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import type { KvEngine } from './engine';
import { FileStreamParser, FileStreamReader, type OutgoingFiles } from './engine-files';
import type { EngineSet } from './engine-set';

/** Makes engine sets for the suite. */
export interface EngineSetFactory<Engines extends EngineSet> {
  /** Creates an engine set at an empty location. */
  readonly create: () => Engines;
  /** The engine set as the next process finds it at the same location. */
  readonly next: (engines: Engines) => Promise<Engines>;
  /** How many engines take up space there. */
  readonly count: (engines: Engines) => Promise<number>;
}

/** Runs the suite as subtests of `t`. */
export async function engineSetConformance<Engines extends EngineSet>(
  t: Test,
  { create, next, count }: EngineSetFactory<Engines>,
): Promise<void> {
  await t.test('the first start opens an empty engine, later ones its data', async (t) => {
    const engines = create();
    const engine = await engines.open();
    t.equal(read(engine), undefined);
    await write(engine, 'first');
    await engine.flush();
    const after = await next(engines);
    t.equal(read(await after.open()), 'first');
    await after.close();
    await after.close();
  });

  await t.test(
    'an engine that was never switched to is removed at the next start (R46)',
    async (t) => {
      let engines = create();
      await write(await engines.open(), 'old');
      for (let i = 0; i < 10; i++) {
        const received = await engines.create();
        t.equal(read(received), undefined);
        await write(received, `half ${i}`);
        await received.flush();
        engines = await next(engines);
        t.equal(read(await engines.open()), 'old');
        t.equal(await count(engines), 1, 'one copy remains');
      }
      await engines.close();
    },
  );

  await t.test(
    'a switch survives a restart, and the previous engine is dropped (R43)',
    async (t) => {
      const engines = create();
      const old = await engines.open();
      await write(old, 'old');
      const received = await engines.create();
      await write(received, 'new');
      await received.flush();
      await engines.switchTo(received);
      t.equal(read(old), 'old', 'readers of the old engine are not disturbed');
      t.equal(await count(engines), 2);
      const later = await engines.create();
      await engines.dropOthers();
      t.equal(await count(engines), 2, 'what is being received since then stays');
      t.equal(read(received), 'new');
      await engines.discard(later);
      t.equal(await count(engines), 1);
      const after = await next(engines);
      t.equal(read(await after.open()), 'new');
      t.equal(await count(after), 1);
      await after.close();
    },
  );

  await t.test('the old engine that was not dropped is gone at the next start', async (t) => {
    const engines = create();
    await write(await engines.open(), 'old');
    const received = await engines.create();
    await write(received, 'new');
    await received.flush();
    await engines.switchTo(received);
    const after = await next(engines);
    t.equal(read(await after.open()), 'new');
    t.equal(await count(after), 1);
    await after.close();
  });

  await t.test(
    'outgoing files hold the writes up to their capture, and no more (S74)',
    async (t) => {
      const source = create();
      const engine = await source.open();
      await write(engine, 'flushed');
      await engine.flush();
      const outgoing = await source.linkFiles(engine, async (capture) => {
        await write(engine, 'captured');
        await capture();
      });
      await write(engine, 'later');
      await engine.reclaim({ start: new Uint8Array(0) });
      const target = create();
      await write(await target.open(), 'old');
      const received = await transferFiles(outgoing, target);
      t.equal(read(received), 'captured');
      await target.switchTo(received);
      const after = await next(target);
      t.equal(read(await after.open()), 'captured');
      t.equal(await count(source), 2);
      outgoing.close();
      await source.close();
      t.equal(await count(source), 1, 'the links are gone');
      await after.close();
    },
  );

  await t.test('a restart removes outgoing files and partly received ones (S74)', async (t) => {
    const engines = create();
    const engine = await engines.open();
    await write(engine, 'own');
    await engine.flush();
    await engines.linkFiles(engine, (capture) => capture());
    await engines.receiveFiles(1);
    const discarded = await engines.receiveFiles(1);
    await t.rejects(discarded.open(), /files are missing/);
    await discarded.discard();
    t.equal(await count(engines), 3);
    const after = await next(engines);
    t.equal(read(await after.open()), 'own');
    t.equal(await count(after), 1);
    await after.close();
  });

  await t.test('a corrupt engine is kept until its replacement is active (S7)', async (t) => {
    let engines = create();
    await write(await engines.open(), 'damaged');
    for (let i = 0; i < 3; i++) {
      const fresh = await engines.replaceDamaged();
      t.equal(read(fresh), undefined);
      await write(fresh, 'half');
      engines = await next(engines);
      t.equal(read(await engines.open()), 'damaged', 'as long as nothing else is whole');
    }
    for (const value of ['new', 'newer']) {
      const fresh = await engines.replaceDamaged();
      await write(fresh, value);
      await fresh.flush();
      await engines.switchTo(fresh);
      await engines.putAside();
      t.equal(read(fresh), value);
      t.equal(await count(engines), 1, 'what was put aside is none of its engines');
      engines = await next(engines);
      t.equal(read(await engines.open()), value);
    }
    await engines.close();
  });
}

/** Streams the files to an open engine set, which discards them if that fails. */
export async function transferFiles(outgoing: OutgoingFiles, to: EngineSet): Promise<KvEngine> {
  const reader = new FileStreamReader(outgoing);
  const parser = new FileStreamParser(reader.bytes);
  const incoming = await to.receiveFiles(reader.bytes);
  try {
    for (let piece = await reader.next(100_000); piece; piece = await reader.next(100_000)) {
      for (const { file, offset, bytes } of parser.take(piece)) {
        await incoming.write(file, offset, bytes);
      }
    }
    return await incoming.open();
  } catch (error) {
    await incoming.discard();
    throw error;
  }
}

const KEY = utf8('key');

function read(engine: KvEngine): string | undefined {
  const value = engine.getSync(KEY);
  return value === undefined ? undefined : fromUtf8(value);
}

async function write(engine: KvEngine, value: string): Promise<void> {
  const batch = engine.batch();
  batch.put(KEY, utf8(value));
  await batch.write();
}
