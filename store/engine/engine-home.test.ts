/** Runs the conformance suite on both homes, then tests what is specific to each. */
import { mkdtempSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import t from 'tap';
import { utf8 } from '../../base/encoding/bytes';
import { RealDisk } from '../../base/node';
import { SeededRandom } from '../../base/ports/random';
import { homeConformance } from './home-conformance';
import { LevelHome, POINTER_FILE } from './level-home';
import { MemoryHome } from './memory-home';

const root = mkdtempSync(join(tmpdir(), 'keelson-home-'));
t.teardown(() => rm(root, { recursive: true, force: true }));
let places = 0;

function levelHome(place = `${++places}`): LevelHome {
  const directory = join(root, place);
  return new LevelHome({ disk: new RealDisk(directory), root: directory });
}

function placeOf(home: LevelHome): string {
  return home.location.split('/').at(-2) as string;
}

t.test('memory home', (t) =>
  homeConformance(t, {
    create: () => new MemoryHome(),
    next: (home) => Promise.resolve(home.killed()),
    count: (home) => Promise.resolve(home.count),
  }),
);

t.test('LevelDB home', (t) =>
  homeConformance(t, {
    create: () => levelHome(),
    next: async (home) => {
      await home.close();
      return levelHome(placeOf(home));
    },
    count: async (home) => {
      const names = await readdir(home.location);
      return names.filter((name) => name !== POINTER_FILE && name !== 'damaged').length;
    },
  }),
);

t.test('a power cut within a switch leaves the old engine or the new one (R43)', async (t) => {
  for (const operation of ['switch', 'syncSwitch', 'drop']) {
    const found = new Set<string>();
    for (let seed = 0; seed < 20; seed++) {
      const home = new MemoryHome();
      await home.open();
      const old = home.current;
      const received = await home.create();
      const batch = received.batch();
      batch.put(utf8('key'), utf8('new'));
      await batch.write();
      await received.flush();
      let next: MemoryHome | undefined;
      home.beforeChange = (each) => {
        if (each === operation) next = home.powerCut(new SeededRandom(String(seed)));
      };
      void home.switchTo(received).then(() => home.dropOthers());
      for (let turn = 0; turn < 10 && next === undefined; turn++) await Promise.resolve();
      const engine = await next?.open();
      found.add(engine?.getSync(utf8('key')) === undefined ? 'old' : 'new');
      t.equal(old.isClosed, true, 'nothing of the dead process goes on');
    }
    const possible = { switch: ['old'], syncSwitch: ['new', 'old'], drop: ['new'] }[operation];
    t.same([...found].sort(), possible, operation);
  }
});

t.test('a home with a missing or corrupt pointer fails to open', async (t) => {
  const home = levelHome();
  await home.open();
  await home.close();
  const pointer = join(home.location, POINTER_FILE);
  const text = await readFile(pointer, 'utf8');
  await writeFile(pointer, text.replace('1', '2'));
  await t.rejects(levelHome(placeOf(home)).open(), {
    code: 'STORE_CORRUPT',
    message: /checksum mismatch/,
  });
  await rm(pointer);
  await t.rejects(levelHome(placeOf(home)).open(), {
    code: 'STORE_CORRUPT',
    message: /CURRENT-STATE is missing/,
  });
  t.same(await readdir(home.location), ['1'], 'and nothing was removed');
});

t.test('a home whose pointer names a missing directory fails to open', async (t) => {
  const home = levelHome();
  await home.open();
  await home.switchTo(await home.create());
  await home.close();
  await rm(join(home.location, '2'), { recursive: true });
  await t.rejects(levelHome(placeOf(home)).open(), {
    code: 'STORE_CORRUPT',
    message: /directory 2 is missing/,
  });
});

t.test('a pre-release layout is rejected with a clear message', async (t) => {
  const home = levelHome();
  await mkdir(home.location, { recursive: true });
  await writeFile(join(home.location, 'CURRENT'), 'MANIFEST-000001\n');
  await t.rejects(home.open(), {
    code: 'STORE_INVALID',
    message: /unsupported pre-release layout/,
  });
});
