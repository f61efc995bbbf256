/** Which files `snapshot save` replaces. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createZipArchiveSync, gzipSync, ZipEntry } from 'node:zlib';
import t from 'tap';
import type { Link, LinkHandler, Network } from '../../base/ports/network';
import { ManualClock } from '../../base/test-support/manual-clock';
import { pollUntil } from '../../base/test-support/wait';
import { writeSnapshotFile } from '../file/snapshot-file';
import { startsOf, writeSnapshot } from '../test-support/small-backups';
import { writeEtcdFile } from '../etcd/etcd-file';
import { saveSnapshot } from './library-snapshot';
import { prepareTarget } from './snapshot-target';

const noise = createHash('shake256', { outputLength: 50_000 }).digest();
const withNoise = (start: string) => Buffer.concat([Buffer.from(start, 'latin1'), noise]);
const snapshot = withNoise('keelsnap');
const tarOf = (content: Buffer) =>
  Buffer.concat([Buffer.from(`${'\0'.repeat(257)}ustar`.padEnd(512, '\0')), content]);

const OTHER_LOG = '00000000000000b1';
const FORMATS = { keelson: writeSnapshotFile, etcd: writeEtcdFile };

type SaveOptions = NonNullable<Parameters<typeof writeSnapshot>[1]> & { force?: boolean };

/** Saves a small backup as the commands do, and returns the name of the file that it has kept. */
async function save(
  path: string,
  { force = false, write = writeSnapshotFile, ...rest }: SaveOptions = {},
): Promise<string | undefined> {
  const target = await prepareTarget(path, force);
  await writeSnapshot(path, { ...rest, write: target.keeping(write) });
  return target.kept().kept;
}

/** Replaces a file as a script does, which leaves its other names alone. */
function replace(path: string, content: Buffer): void {
  writeFileSync(`${path}.new`, content);
  renameSync(`${path}.new`, path);
}

for (const [format, write] of Object.entries(FORMATS)) {
  for (const isPacked of [false, true]) {
    const kind = `${format}'s format${isPacked ? ' in gzip' : ''}`;
    t.test(`a backup in ${kind} is replaced only by a later one of its store (S91)`, async (t) => {
      const folder = t.testdir({ backup: '' });
      const path = join(folder, 'backup');
      const night = async (options: Parameters<typeof save>[1]) => {
        const kept = await save(path, { write, ...options });
        if (isPacked) replace(path, gzipSync(readFileSync(path)));
        return kept;
      };
      for (const puts of [2, 2, 3]) t.equal(await night({ puts }), undefined);
      const precious = readFileSync(path);
      t.equal(await night({ puts: 2, force: true }), `${path}.replaced`, 'a lower revision');
      t.equal(await night({ puts: 4, logId: OTHER_LOG }), `${path}.replaced.2`, 'the same flags');
      t.equal(await night({ puts: 5, logId: OTHER_LOG }), undefined);
      t.equal(await night({ puts: 0 }), `${path}.replaced.3`, 'emptied again');
      t.ok(readFileSync(`${path}.replaced`).equals(precious));
      t.equal(await night({ puts: 10, keys: 10 }), undefined);
      t.equal(await night({ puts: 11, keys: 1 }), undefined, 'a queue that has drained');
      t.equal(await night({ puts: 20, starts: startsOf({ a1: 1, b: 15 }) }), undefined);
      const ofCopy = { puts: 30, starts: startsOf({ a1: 1, c: 15 }) };
      t.equal(await night(ofCopy), `${path}.replaced.4`, 'an old copy that has caught up');
      t.equal(await night({ puts: 31, starts: [] }), `${path}.replaced.5`, 'a member of 0.10.0');
      t.equal(await night(ofCopy), `${path}.replaced.6`, 'a file of 0.10.0');
      t.equal(readdirSync(folder).length, 7);
    });
  }
}

t.test('of saves to one name at once, none destroys that of another history', async (t) => {
  const folder = t.testdir();
  const path = join(folder, 'backup');
  const ids = ['a', 'b', 'c', 'd'];
  await Promise.all(ids.map((id) => save(path, { starts: startsOf({ [id]: 1 }) })));
  const files = readdirSync(folder).map((name) => readFileSync(join(folder, name), 'hex'));
  t.equal(new Set(files).size, ids.length);
});

t.test('a backup with a damaged lineage is kept', async (t) => {
  const path = join(t.testdir(), 'backup');
  await save(path);
  const bytes = readFileSync(path);
  bytes[bytes.length - 40]! ^= 1;
  replace(path, bytes);
  t.equal(await save(path, { puts: 2 }), `${path}.replaced`);
});

t.test('a better backup that appears during a save is kept too', async (t) => {
  const path = join(t.testdir(), 'backup');
  const target = await prepareTarget(path, false);
  await save(path, { puts: 2 });
  await writeSnapshot(path, { write: target.keeping(writeSnapshotFile) });
  t.same(target.kept(), { kept: `${path}.replaced` });
});

t.test('a damaged backup is kept, unless the save is forced', async (t) => {
  const files = {
    damaged: snapshot,
    damagedInGzip: gzipSync(snapshot),
    truncatedGzip: gzipSync(snapshot).subarray(0, 9000),
    damagedNote: Buffer.from(`${'\0'.repeat(512)}keelson backup {"clus\n`),
  };
  const folder = t.testdir(files);
  for (const [name, content] of Object.entries(files)) {
    const path = join(folder, name);
    t.equal(await save(path), `${path}.replaced`);
    t.ok(readFileSync(`${path}.replaced`).equals(content), name);
  }
  const path = join(folder, 'damaged');
  for (const number of [2, 3]) {
    replace(path, files.damaged);
    t.equal(await save(path), `${path}.replaced.${number}`);
  }
  replace(path, files.damaged);
  t.equal(await save(path, { force: true }), `${path}.replaced.4`);
});

t.test('any other file needs --force', async (t) => {
  const notes = Buffer.from('Die Größe der Sicherung. '.repeat(50), 'latin1');
  const folder = t.testdir({
    notes,
    key: noise.toString('base64'),
    gz: gzipSync(notes),
    tgz: gzipSync(tarOf(snapshot)),
    zip: Buffer.concat([...createZipArchiveSync([ZipEntry.createSync('backup', snapshot)])]),
    truncated: Buffer.from([0x1f, 0x8b, 0xff, 0xff]),
    openssl: withNoise('Salted__'),
    binaryKey: noise,
  });
  for (const name of readdirSync(folder)) {
    await t.rejects(prepareTarget(join(folder, name), false), /not a keelson snapshot/, name);
    t.equal(await save(join(folder, name), { force: true }), undefined);
  }
});

t.test("an embedded store's saves that hang do not pile up, even if aborted", async (t) => {
  const folder = t.testdir();
  const dialled: LinkHandler[] = [];
  const dial: Network['dial'] = (_address, _protocol, handler) => {
    dialled.push(handler);
    return { close: () => undefined, send: () => false } as unknown as Link;
  };
  const source = { network: { dial } as Network, clock: new ManualClock(), address: 'a:1' };
  const stop = new AbortController();
  const start = (name: string, signal?: AbortSignal) =>
    t.rejects(saveSnapshot(join(folder, name), source, signal));
  const aborted = ['a', 'b', 'c'].map((name) => start(name, stop.signal));
  await pollUntil(() => dialled.length >= 2);
  stop.abort();
  await Promise.all(aborted);
  const next = start('d');
  await prepareTarget(join(folder, 'd'), false);
  t.equal(dialled.length, 2);
  const fail = (at: number): void => dialled[at]!.onClose({ code: 1006, message: '' });
  fail(0);
  await pollUntil(() => dialled.length === 3);
  [1, 2].forEach(fail);
  await next;
});
