/** Reading archives into the cache. Nothing runs here. */
import * as fs from 'node:fs';
import { dirname, join } from 'node:path';
import { gzipSync } from 'node:zlib';
import t, { type Test } from 'tap';
import { Catalog } from '../catalog';
import { describeCaller } from '../environment';
import { mappingOf } from '../mappings';
import { FileTree } from './file-tree';
import { cacheArchive, readOwners } from './image-cache';
import { ImageDir, loadArchive } from './image-dir';
import { link, ociEntries, savedEntries, tarOf, type Entries } from './test-support';

function setUp(t: Test) {
  const cwd = t.testdir({ outside: { secret: 'S' } });
  const options = { cwd, env: { XDG_CACHE_HOME: cwd } };
  const load = (content: Entries | Buffer, prefix = '') => {
    fs.writeFileSync(join(cwd, 'a.tar'), Buffer.isBuffer(content) ? content : tarOf(content));
    return cacheArchive(`${prefix}a.tar`, options);
  };
  const loadLayers = async (...layers: Entries[]) =>
    (await load(savedEntries({ name: 'a:1', layers })))[0]!;
  const cached = () => fs.readdirSync(join(cwd, 'keelson/images-2'));
  return { cwd, options, load, loadLayers, cached };
}

void t.test('layers replace, hide and link to the files of earlier ones', async (t) => {
  const image = await setUp(t).loadLayers(
    { 'a/old': '', 'a/sub/old': '', gone: '', 'dir/x': '', file: '', 'usr/lib/': { mode: 0o555 } },
    {},
    {
      lib: link('/usr/lib'),
      su: { content: '1', mode: 0o4750, uid: 7 },
      'dev/x': { type: 'FIFO' },
    },
    { 'a/sub/new': '', 'a/.wh..wh..opq': '', '.wh.gone': '', dir: '', 'file/': '', 'lib/é': '' },
    { hard: { type: 'Link', linkpath: 'su', mode: 0o4750, uid: 7 }, su: '2', '.wh.su': '' },
  );
  t.equal(
    readOwners(image)
      .map(({ path }) => path)
      .sort()
      .join(' '),
    '/ /a /a/sub /a/sub/new /dev /dir /file /hard /su /usr /usr/lib /usr/lib/é',
  );
  t.same(
    ['hard', 'su'].map((name) => fs.readFileSync(join(image.root, name), 'utf8')),
    ['1', '2'],
  );
  t.has(
    readOwners(image).find(({ path }) => path === '/hard'),
    { mode: 0o4750, uid: 7 },
  );
  t.equal(fs.statSync(join(image.root, 'hard')).mode & 0o7777, 0o750);
});

void t.test('no entry, link or whiteout reaches outside the root', async (t) => {
  const { cwd, load, loadLayers } = setUp(t);
  const outside = join(cwd, 'outside');
  const up = '../../../../../outside';
  const links = { up: link(up), secret: link(`${up}/secret`), made: link(`${up}/made`) };
  const before = fs.statSync(outside).mode;
  const { root } = await loadLayers(
    { ...links, 'up/x': '' },
    { 'up/.wh.secret': '', secret: 'new', made: '', 'up/': { mode: 0o700 }, '/x': '' },
  );
  t.same(fs.readdirSync(join(root, 'outside')), ['x']);
  await loadLayers(links, { 'up/.wh..wh..opq': '' });
  t.same(fs.readdirSync((await loadLayers({ [`a/../${up}/x`]: '' })).root), ['outside']);
  await t.rejects(loadLayers({ x: { type: 'Link', linkpath: `${up}/secret` } }), /is no file/);
  await t.rejects(loadLayers(links, { x: { type: 'Link', linkpath: 'up/secret' } }), /is no file/);
  await t.rejects(loadLayers({ loop: link('loop'), 'loop/x': '' }), /too many levels/);
  await t.rejects(
    load({ 'manifest.json': `[{"Config":"${up.slice(3)}/secret"}]` }),
    /lacks the file/,
  );
  t.same([fs.readdirSync(outside), fs.statSync(outside).mode], [['secret'], before]);
  t.equal(fs.readFileSync(join(outside, 'secret'), 'utf8'), 'S');
});

void t.test('a bad archive is refused with its cause, and leaves nothing', async (t) => {
  const { cwd, load, cached } = setUp(t);
  const good = savedEntries({ name: 'a:1', layers: [{ a: 'A'.repeat(9000), b: '' }] });
  const config = Object.keys(good)[1]!;
  const problems: [Entries | Buffer, RegExp][] = [
    [{ ...good, '0/layer.tar': tarOf({ a: 'B' }) }, /layer 0\/layer.tar does not match its digest/],
    [{ ...good, [config]: '{}' }, /json does not match its digest/],
    [{ ...good, 'manifest.json': '[' }, /manifest.json is not JSON/],
    [{ 'manifest.json': 'null', 'index.json': '{}' }, /it has no image/],
    [{ 'bin/sh': '' }, /no index.json or manifest.json/],
    [tarOf(good).subarray(0, 2000), /unexpected end of file/],
    [gzipSync(tarOf(good)).subarray(0, 200), /unexpected end of file/],
    [Buffer.from('FROM scratch\n'.repeat(99)), /invalid tar data/],
    [Buffer.alloc(0), /no index.json or manifest.json/],
    [savedEntries({ name: 'a:1', architecture: 'mips' }), /a:1 was built for linux\/mips/],
    [savedEntries({ name: 'a:1', config: { Env: ['A=\0--bind'] } }), /NUL/],
    [ociEntries('latest', [{}]), /no name. Load it as NAME=FILE/],
  ];
  for (const [content, problem] of problems) await t.rejects(load(content), problem);
  await t.rejects(load(good, 'A B='), /"A B" is not the name of an image/);
  t.same(cached(), []);
  const add = (bytesMax: number, entriesMax: number) =>
    new FileTree(join(cwd, 'tree'), { bytesMax, entriesMax }).add(join(cwd, 'a.tar'));
  await t.rejects(add(9000, 9), /unpacks to more than/);
  await t.rejects(add(90_000, 2), /more than 2 files/);
});

void t.test('both formats share one cached copy, until it is unused for long', async (t) => {
  const { load, loadLayers, cached, options } = setUp(t);
  const layers = [{ a: 'A' }];
  const archive = ociEntries('example.com/b:2', [{ architecture: 'mips' }, { layers }]);
  const both = await Promise.all([
    load(gzipSync(gzipSync(tarOf(archive)))),
    cacheArchive('c=a.tar', options),
  ]);
  const { root } = await loadLayers(...layers);
  t.match(both.flat(), [
    { name: 'example.com/b:2', root },
    { name: 'docker.io/library/c:latest', root },
  ]);
  fs.truncateSync(join(root, 'a'));
  await loadLayers(...layers);
  t.equal(fs.readFileSync(join(root, 'a'), 'utf8'), 'A', 'a damaged copy is replaced');
  fs.utimesSync(dirname(root), 0, 0);
  await loadLayers({ b: '' });
  t.equal(cached().length, 2);
  for (let count = 0; count < 20; count++) fs.mkdirSync(`${dirname(root)}-${count}`);
  await loadLayers({ b: '' });
  t.same([cached().length, fs.existsSync(root)], [21, false]);
});

void t.test('a name leads to the most specific mapping, or to the latest load', async (t) => {
  const { cwd, load, options } = setUp(t);
  const imageDir = join(cwd, 'images');
  await t.rejects(loadArchive('a.tar', { imageDir }), /No server was started with --image-dir/);
  const keys = ['op#ext', 'op:2', 'op', 'o*', 'two#/a'];
  const mappings = keys.map((key) => mappingOf(key, ['sh', key], describeCaller({})));
  const dir = new ImageDir(imageDir);
  const catalog = new Catalog({ mappings, dir, failsUnknown: false, expectsArchives: true });
  const found = (image: string, program?: string) => {
    const origin = catalog.originOf(image, program);
    return origin.kind === 'mapped' ? origin.mapping.words[1] : origin.image.id;
  };
  t.same(
    [found('op:2', '/bin/ext'), found('op:2'), found('op:1', '/m'), found('old')],
    keys.slice(0, 4),
  );
  t.throws(() => found('two', '/b'), /Add a mapping for two#\/b/);
  for (const content of ['1', '2']) {
    await load(ociEntries('localhost/old:latest', [{ layers: [{ content }] }]));
    const { id, digests } = (await loadArchive('a.tar', { ...options, imageDir }))[0]!;
    for (const name of ['old', 'docker.io/old:latest', 'localhost/old', `old:9@${digests[0]}`]) {
      t.equal(found(name), id, name);
    }
  }
  t.notOk(catalog.runs('example.com/old'));
  t.same(new ImageDir(imageDir).readNew(), [], 'a later server inherits nothing');
  t.throws(() => mappingOf('*#a', 'sh', describeCaller({})), /cannot have/);
  fs.chmodSync(imageDir, 0o777);
  t.throws(() => new ImageDir(imageDir), /other users can write to it/);
});
