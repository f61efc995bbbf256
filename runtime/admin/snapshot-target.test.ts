/** Which files `snapshot save` replaces. */
import { createHash } from 'node:crypto';
import { readdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import { zipSync } from 'fflate';
import t from 'tap';
import type { Link, LinkHandler, Network } from '../../base/ports/network';
import { ManualClock } from '../../base/test-support/manual-clock';
import { pollUntil } from '../../base/test-support/wait';
import { saveSnapshot } from './library-snapshot';
import { prepareTarget } from './snapshot-target';

const noise = createHash('shake256', { outputLength: 50_000 }).digest();
const withNoise = (start: string) => Buffer.concat([Buffer.from(start, 'latin1'), noise]);
const snapshot = withNoise('keelsnap');
const tarOf = (content: Buffer) =>
  Buffer.concat([Buffer.from(`${'\0'.repeat(257)}ustar`.padEnd(512, '\0')), content]);

t.test('a snapshot is replaced, also in gzip', async (t) => {
  const folder = t.testdir({ plain: snapshot, packed: gzipSync(snapshot), empty: '' });
  const names = readdirSync(folder);
  for (const name of names) t.equal(await prepareTarget(join(folder, name), false), undefined);
  t.strictSame(readdirSync(folder), names);
});

t.test('of the files that may hold a snapshot, the first and the latest are kept', async (t) => {
  const files = {
    xz: Buffer.from('\xfd7zXZ\0\0', 'latin1'),
    openssl: withNoise('Salted__'),
    age: withNoise('age-encryption.org/v1\n'),
    cipher: noise,
    tgz: gzipSync(tarOf(snapshot)),
    zip: Buffer.from(zipSync({ backup: snapshot })),
  };
  const folder = t.testdir(files);
  for (const [name, content] of Object.entries(files)) {
    const path = join(folder, name);
    t.equal(await prepareTarget(path, false), `${path}.replaced`);
    for (const later of [withNoise('Salted__second'), withNoise('Salted__third')]) {
      writeFileSync(`${path}.new`, later);
      renameSync(`${path}.new`, path);
      t.equal(await prepareTarget(path, false), `${path}.replaced.last`);
      t.ok(readFileSync(`${path}.replaced.last`).equals(later));
    }
    t.ok(readFileSync(`${path}.replaced`).equals(content), name);
  }
});

t.test('any other file needs --force', async (t) => {
  const notes = Buffer.from('Die Größe der Sicherung. '.repeat(50), 'latin1');
  const folder = t.testdir({
    notes,
    key: noise.toString('base64'),
    gz: gzipSync(notes),
    tgz: gzipSync(tarOf(noise)),
    zip: Buffer.from(zipSync({ notes })),
    truncated: 'PK\x03\x04',
    png: withNoise('\x89PNG\r\n\x1a\n\0\0\0\rIHDR\0\0\x01\0\0\0\x01\0\x08\x02\0\0\0'),
  });
  for (const name of readdirSync(folder)) {
    await t.rejects(prepareTarget(join(folder, name), false), /not a keelson snapshot/, name);
    t.equal(await prepareTarget(join(folder, name), true), undefined);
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
  const save = (name: string, signal?: AbortSignal) =>
    t.rejects(saveSnapshot(join(folder, name), source, signal));
  const aborted = ['a', 'b', 'c'].map((name) => save(name, stop.signal));
  await pollUntil(() => dialled.length >= 2);
  stop.abort();
  await Promise.all(aborted);
  const next = save('d');
  await prepareTarget(join(folder, 'd'), false);
  t.equal(dialled.length, 2);
  const fail = (at: number): void => dialled[at]!.onClose({ code: 1006, message: '' });
  fail(0);
  await pollUntil(() => dialled.length === 3);
  [1, 2].forEach(fail);
  await next;
});
