/** The conformance suite for `engine-home.ts` (R43, R46). */
import type { Test } from 'tap';
import { fromUtf8, utf8 } from '../../base/encoding/bytes';
import type { KvEngine } from './engine';
import type { EngineHome } from './engine-home';

/** Makes homes for the suite. */
export interface HomeFactory<Home extends EngineHome> {
  /** Creates a home at an empty location. */
  readonly create: () => Home;
  /** The home as the next process finds it at the same location. */
  readonly next: (home: Home) => Promise<Home>;
  /** How many engines take up space there. */
  readonly count: (home: Home) => Promise<number>;
}

/** Runs the suite as subtests of `t`. */
export async function homeConformance<Home extends EngineHome>(
  t: Test,
  { create, next, count }: HomeFactory<Home>,
): Promise<void> {
  await t.test('the first start opens an empty engine, later ones its data', async (t) => {
    const home = create();
    const engine = await home.open();
    t.equal(read(engine), undefined);
    await write(engine, 'first');
    await engine.flush();
    const after = await next(home);
    t.equal(read(await after.open()), 'first');
    await after.close();
    await after.close();
  });

  await t.test(
    'an engine that was never switched to is removed at the next start (R46)',
    async (t) => {
      let home = create();
      await write(await home.open(), 'old');
      for (let i = 0; i < 10; i++) {
        const received = await home.create();
        t.equal(read(received), undefined);
        await write(received, `half ${i}`);
        await received.flush();
        home = await next(home);
        t.equal(read(await home.open()), 'old');
        t.equal(await count(home), 1, 'one copy remains');
      }
      await home.close();
    },
  );

  await t.test(
    'a switch survives a restart, and the previous engine is dropped (R43)',
    async (t) => {
      const home = create();
      const old = await home.open();
      await write(old, 'old');
      const received = await home.create();
      await write(received, 'new');
      await received.flush();
      await home.switchTo(received);
      t.equal(read(old), 'old', 'readers of the old engine are not disturbed');
      t.equal(await count(home), 2);
      const later = await home.create();
      await home.dropOthers();
      t.equal(await count(home), 2, 'what is being received since then stays');
      t.equal(read(received), 'new');
      await home.discard(later);
      t.equal(await count(home), 1);
      const after = await next(home);
      t.equal(read(await after.open()), 'new');
      t.equal(await count(after), 1);
      await after.close();
    },
  );

  await t.test('the old engine that was not dropped is gone at the next start', async (t) => {
    const home = create();
    await write(await home.open(), 'old');
    const received = await home.create();
    await write(received, 'new');
    await received.flush();
    await home.switchTo(received);
    const after = await next(home);
    t.equal(read(await after.open()), 'new');
    t.equal(await count(after), 1);
    await after.close();
  });

  await t.test('a corrupt engine is kept until its replacement is active (S7)', async (t) => {
    let home = create();
    await write(await home.open(), 'damaged');
    for (let i = 0; i < 3; i++) {
      const fresh = await home.replaceDamaged();
      t.equal(read(fresh), undefined);
      await write(fresh, 'half');
      home = await next(home);
      t.equal(read(await home.open()), 'damaged', 'as long as nothing else is whole');
    }
    for (const value of ['new', 'newer']) {
      const fresh = await home.replaceDamaged();
      await write(fresh, value);
      await fresh.flush();
      await home.switchTo(fresh);
      await home.putAside();
      t.equal(read(fresh), value);
      t.equal(await count(home), 1, 'what was put aside is none of its engines');
      home = await next(home);
      t.equal(read(await home.open()), value);
    }
    await home.close();
  });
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
