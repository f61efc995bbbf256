/** Runs the conformance suite on both engine sets, then tests what is specific to each. */
import { existsSync, mkdtempSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { HeldDirectory, RealClock, RealDisk } from '../../base/node';
import { SeededRandom } from '../../base/ports/random';
import { engineSetConformance } from './engine-set-conformance';
import { LevelEngineSet } from './level/level-engine-set';
import { POINTER_FILE } from './level/formats/pointer';
import { LevelSnapshots } from './level/read-write/snapshots';
import { MemoryEngineSet } from './memory-engine-set';

const root = mkdtempSync(join(tmpdir(), 'keelson-engines-'));
t.teardown(() => rm(root, { recursive: true, force: true }));
let places = 0;

function levelEngineSet(place = `${++places}`): LevelEngineSet {
  const directory = join(root, place);
  return new LevelEngineSet({ disk: new RealDisk(directory), root: directory });
}

function placeOf(engines: LevelEngineSet): string {
  return engines.location.split('/').at(-2) as string;
}

t.test('memory engine set', (t) =>
  engineSetConformance(t, {
    create: () => new MemoryEngineSet(),
    next: (engines) => Promise.resolve(engines.killed()),
    count: (engines) => Promise.resolve(engines.count),
  }),
);

t.test('LevelDB engine set', (t) =>
  engineSetConformance(t, {
    create: () => levelEngineSet(),
    next: async (engines) => {
      await engines.close();
      return levelEngineSet(placeOf(engines));
    },
    count: async (engines) => {
      const names = await readdir(engines.location);
      return names.filter((name) => name !== POINTER_FILE && name !== 'damaged').length;
    },
  }),
);

t.test('a power cut within a switch leaves the old engine or the new one (R43)', async (t) => {
  for (const operation of ['switch', 'syncSwitch', 'drop']) {
    const found = new Set<string>();
    for (let seed = 0; seed < 20; seed++) {
      const engines = new MemoryEngineSet();
      await engines.open();
      const old = engines.current;
      const received = await engines.create();
      const batch = received.batch();
      batch.put(utf8('key'), utf8('new'));
      await batch.write();
      await received.flush();
      let next: MemoryEngineSet | undefined;
      engines.beforeChange = (each) => {
        if (each === operation) next = engines.powerCut(new SeededRandom(String(seed)));
      };
      void engines.switchTo(received).then(() => engines.dropOthers());
      for (let turn = 0; turn < 10 && next === undefined; turn++) await Promise.resolve();
      const engine = await next?.open();
      found.add(engine?.getSync(utf8('key')) === undefined ? 'old' : 'new');
      t.equal(old.isClosed, true, 'nothing of the dead process goes on');
    }
    const possible = { switch: ['old'], syncSwitch: ['new', 'old'], drop: ['new'] }[operation];
    t.same([...found].sort(), possible, operation);
  }
});

t.test('an engine set with a missing or corrupt pointer fails to open', async (t) => {
  const engines = levelEngineSet();
  await engines.open();
  await engines.close();
  const pointer = join(engines.location, POINTER_FILE);
  const text = await readFile(pointer, 'utf8');
  await writeFile(pointer, text.replace('1', '2'));
  await t.rejects(levelEngineSet(placeOf(engines)).open(), {
    code: 'STORE_CORRUPT',
    message: /checksum mismatch/,
  });
  await rm(pointer);
  await t.rejects(levelEngineSet(placeOf(engines)).open(), {
    code: 'STORE_CORRUPT',
    message: /CURRENT-STATE is missing/,
  });
  t.same(await readdir(engines.location), ['1'], 'and nothing was removed');
});

t.test('an engine set whose pointer names a missing directory fails to open', async (t) => {
  const engines = levelEngineSet();
  await engines.open();
  await engines.switchTo(await engines.create());
  await engines.close();
  await rm(join(engines.location, '2'), { recursive: true });
  await t.rejects(levelEngineSet(placeOf(engines)).open(), {
    code: 'STORE_CORRUPT',
    message: /directory 2 is missing/,
  });
});

t.test('a failed write beside a damaged table does not end the engine (S7, S66)', async (t) => {
  const directory = join(root, `${++places}`);
  const clock = new RealClock();
  const engines = new LevelEngineSet({ disk: new RealDisk(directory), root: directory, clock });
  const engine = await engines.open();
  t.teardown(() => engines.close());
  const put = async (key: string): Promise<void> => {
    const batch = engine.batch();
    batch.put(utf8(key), new SeededRandom(key).bytes(1_000));
    await batch.write();
  };
  await put('a');
  await engine.flush();
  const table = (await readdir(engine.location)).find((name) => name.endsWith('.ldb'))!;
  const bytes = await readFile(join(engine.location, table));
  bytes[500] = bytes[500]! ^ 1;
  await writeFile(join(engine.location, table), bytes);
  engines.waitOnShortage({ clock, signal: new AbortController().signal, begin: () => () => null });
  const full = t.capture(LevelSnapshots.prototype, 'write', () => {
    full.restore();
    return Promise.reject(new Error('IO error: 000003.log: No space left on device'));
  });
  await put('b');
  t.match(engine.damage, { code: 'STORE_CORRUPT' });
  t.throws(() => engine.getSync(utf8('a')), { code: 'STORE_CORRUPT' });
});

t.test('a pre-release layout is rejected with a clear message', async (t) => {
  const engines = levelEngineSet();
  await mkdir(engines.location, { recursive: true });
  await writeFile(join(engines.location, 'CURRENT'), 'MANIFEST-000001\n');
  await t.rejects(engines.open(), {
    code: 'STORE_INVALID',
    message: /unsupported pre-release layout/,
  });
});

t.test('an open fails, and does not hang, if state/ is deleted at the last moment', async (t) => {
  const directory = join(root, 'deleted');
  const state = join(directory, 'state');
  await mkdir(directory);
  const held = HeldDirectory.hold(directory);
  t.teardown(() => held.close());
  // The probe is the last step before LevelDB opens.
  const probe = () => rm(state, { recursive: true }).then(() => undefined);
  const engines = new LevelEngineSet({ disk: RealDisk.on(held), root: directory, probe });
  await t.rejects(engines.open({ isSuspect: true }), { code: 'DIRECTORY_LOST' });
  t.notOk(existsSync(state));
});

t.test('the files beside an engine are those of transfers, links and damaged states', async (t) => {
  const directory = join(root, `${++places}`);
  const disk = new RealDisk(directory);
  const engines = new LevelEngineSet({ disk, root: directory });
  t.teardown(() => engines.close());
  await engines.open();
  const engine = await engines.replaceDamaged();
  await engines.switchTo(engine);
  await engines.putAside();
  const at = (name: string): string => join(engines.location, name);
  t.strictSame(await engines.otherFiles(engine.location), { temporary: [], kept: [at('damaged')] });
  await engines.linkFiles(engine, (capture) => capture());
  await engines.receiveFiles(1);
  await disk.makeDirectory('state/2/unverified');
  await disk.replaceFile('state/2/unverified/000005.ldb', utf8('table'));
  const { temporary } = await engines.otherFiles(engine.location);
  t.strictSame(temporary, ['3', '4', '2/unverified'].map(at));
});
