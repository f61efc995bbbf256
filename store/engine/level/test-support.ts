/** LevelDB engines in a test's temporary directory. */
import { mkdtempSync } from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Test } from 'tap';
import { utf8 } from '../../../base/encoding/bytes';
import { RealDisk } from '../../../base/node';
import type { Disk } from '../../../base/ports/disk';
import type { KvEngine } from '../engine';
import { openLevelEngine } from './level-engine';
import { LevelFiles } from './level-files';

/** A `directory` is below `root`. */
export interface LevelDirectories {
  readonly root: string;
  readonly disk: Disk;
  readonly filesIn: (directory: string, on?: Disk) => LevelFiles;
  readonly open: (directory: string) => Promise<KvEngine>;
  readonly namesIn: (directory: string, what: RegExp) => Promise<string[]>;
}

/** The directories are removed when the test ends. */
export function levelDirectories(t: Pick<Test, 'teardown'>): LevelDirectories {
  const root = mkdtempSync(join(tmpdir(), 'keelson-files-'));
  t.teardown(() => rm(root, { recursive: true, force: true }));
  const disk = new RealDisk(root);
  const filesIn = (directory: string, on: Disk = disk): LevelFiles =>
    new LevelFiles({ disk: on, directory, location: join(root, directory) });
  return {
    root,
    disk,
    filesIn,
    open: (directory) =>
      openLevelEngine({ directory: join(root, directory), files: filesIn(directory) }),
    namesIn: async (directory, what) =>
      (await readdir(join(root, directory))).filter((name) => what.test(name)),
  };
}

/** A check's pause that does not wait. */
export function noPause(): Promise<void> {
  return Promise.resolve();
}

/** Writes the pairs into a table of their own. */
export async function write(
  engine: KvEngine,
  pairs: Iterable<readonly [string, Uint8Array]>,
): Promise<void> {
  const batch = engine.batch();
  for (const [key, value] of pairs) batch.put(utf8(key), value);
  await batch.write();
  await engine.flush();
}
