/** The forms of layers and configurations that containerd accepts. GNU tar and zstd write most. */
import { execFileSync, spawnSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { gzipSync } from 'node:zlib';
import t, { type Test } from 'tap';
import { FileTree } from './file-tree';
import { cacheArchive } from './image-cache';
import { PLATFORM } from './platform';
import { hexOf, link, ociEntries, savedEntries, tarOf, type Entries } from './test-support';

const skip = process.platform !== 'linux' && 'it needs GNU tar';
const noZstd = spawnSync('zstd', ['--version']).status !== 0 && 'not on PATH: zstd';

function setUp(t: Test) {
  const cwd = t.testdir();
  let count = 0;
  const unpack = async (...layers: Buffer[]) => {
    const root = join(cwd, `root-${++count}`);
    const tree = new FileTree(root);
    let digest = '';
    for (const layer of layers) {
      fs.writeFileSync(join(cwd, 'layer'), layer);
      digest = await tree.add(join(cwd, 'layer'));
    }
    const owners = tree.finish();
    const read = (path: string) => fs.readFileSync(join(root, path), 'latin1');
    return {
      root,
      digest,
      owners,
      read,
      paths: owners
        .map(({ path }) => path)
        .sort()
        .join(' '),
    };
  };
  const sh = (script: string, input?: Buffer) =>
    execFileSync('sh', ['-c', script], { cwd, maxBuffer: 2 ** 26, ...(input && { input }) });
  const load = async (entries: Entries) => {
    fs.writeFileSync(join(cwd, 'a.tar'), tarOf(entries));
    return (await cacheArchive('b=a.tar', { cwd, env: { XDG_CACHE_HOME: cwd } }))[0]!;
  };
  return { cwd, unpack, sh, load };
}

void t.test('a layer may end anywhere after the content of an entry', async (t) => {
  const { unpack } = setUp(t);
  const whole = tarOf({ f: 'hello' });
  for (const length of [517, 600, 1024, 1030, 1536, 2048]) {
    const { read, digest } = await unpack(whole.subarray(0, length));
    t.same([read('f'), digest], ['hello', `sha256:${hexOf(whole.subarray(0, length))}`]);
  }
  const empty = [Buffer.alloc(0), gzipSync(''), Buffer.alloc(10_240)];
  const junk = Buffer.concat([whole, Buffer.from('after the end')]);
  t.equal((await unpack(junk, ...empty)).paths, '/ /f');
  await t.rejects(unpack(whole.subarray(0, 516)), /unexpected end of file/);
  await t.rejects(unpack(whole.subarray(0, 300)), /header is incomplete/);
});

void t.test('odd entries mean what they mean to containerd', async (t) => {
  const { unpack } = setUp(t);
  const { paths, owners, read } = await unpack(
    tarOf({ a: '', b: '', 'was-file': '', 'was-folder/x': '', null: 'old' }),
    tarOf({
      './': { mode: 0o700, uid: 5 },
      '.wh.a': { linkpath: 'left-over' },
      '.wh.b': { type: 'Link', linkpath: '.wh.a' },
      '.wh.absent': 'content',
      'was-file/x': '',
      'was-folder': '',
      'was-folder/.wh.x': '',
      'opaque/.wh..wh..opq': '',
      null: { type: 'CharacterDevice' },
      'null-2': { type: 'Link', linkpath: 'null' },
      '../up': 'U',
      sized: { ...link('up'), size: 512 },
      hard: { type: 'Link', linkpath: '/up', size: 1, mode: 0o640, uid: 7 },
      global: { type: 'GlobalExtendedHeader', content: '8 uid=9\n' },
      last: '',
    }),
  );
  t.equal(paths, '/ /hard /last /opaque /up /was-file /was-file/x /was-folder');
  t.equal(read('sized'), 'U');
  const ownerOf = (path: string) => owners.find((each) => each.path === path);
  t.match(['/', '/up', '/last'].map(ownerOf), [
    { mode: 0o755, uid: 0 },
    { mode: 0o640, uid: 7 },
    { uid: 0 },
  ]);
  const bad: [Entries, RegExp][] = [
    [{ 'a/.wh...': '' }, /names no file/],
    [{ a: '', 'a/b': '' }, /a\/b lies below a file/],
    [{ a: { type: 'Link', linkpath: 'b' } }, /hard link a leads to b, which is no file/],
    [{ a: { type: 'TapeVolumeHeader' } }, /unknown type "V"/],
    [{ a: { type: 'ExtendedHeader', content: '0 a=b\n' } }, /PAX header is damaged/],
    [{ a: { type: 'ExtendedHeader', size: 2 ** 21 } }, /larger than 1 MiB/],
    [{ a: { type: 'ExtendedHeader', content: '11 size=-1\n' }, b: '' }, /out of range/],
    [{ a: { type: 'ExtendedHeader', content: '21 GNU.sparse.size=9\n' }, b: 'B' }, /sparse map/],
  ];
  for (const [entries, problem] of bad) await t.rejects(unpack(tarOf(entries)), problem);
});

void t.test('unnamed parents count as files, and an absurd time is 1970', async (t) => {
  const { cwd, unpack } = setUp(t);
  const time = { type: 'ExtendedHeader', content: '14 mtime=1e30\n' } as const;
  const { root } = await unpack(tarOf({ time, 'a/b/c': '' }));
  t.equal(fs.statSync(join(root, 'a/b/c')).mtimeMs, 0);
  const small = new FileTree(join(cwd, 'small'), { bytesMax: 2 ** 20, entriesMax: 2 });
  await t.rejects(small.add(join(cwd, 'layer')), /more than 2 files/);
});

void t.test("each of GNU tar's formats keeps holes, long names and times", { skip }, async (t) => {
  const { cwd, unpack, sh } = setUp(t);
  const long = `${'d'.repeat(97)}/é\n${'n'.repeat(150)}`;
  const source = join(cwd, 'source');
  fs.mkdirSync(join(source, 'd'.repeat(97)), { recursive: true });
  fs.writeFileSync(join(source, long), 'L');
  fs.utimesSync(join(source, long), 1e9, 1e9);
  fs.symlinkSync(long, join(source, 'link'));
  // More parts than fit into a header, and than fit into one block of a map.
  const descriptor = fs.openSync(join(source, 'sparse'), 'w');
  for (let part = 1; part <= 60; part++) fs.writeSync(descriptor, `part ${part}`, part * 2 ** 15);
  fs.closeSync(descriptor);
  sh('truncate -s 3M source/sparse source/hole');
  const expected = ['sparse', 'hole'].map((name) => hexOf(fs.readFileSync(join(source, name))));
  for (const format of [
    'gnu',
    ...['0.0', '0.1', '1.0'].map((v) => `posix --sparse-version=${v}`),
  ]) {
    const layer = sh(`tar -c --sparse --owner=:3000000 --format=${format} -C source .`);
    const { root, read, owners } = await unpack(layer);
    const found = ['sparse', 'hole'].map((name) => hexOf(fs.readFileSync(join(root, name))));
    t.same([...found, read('link'), owners.length], [...expected, 'L', 5], format);
    t.same([fs.statSync(join(root, long)).mtimeMs, owners.at(-1)?.uid], [1e12, 3_000_000]);
  }
});

void t.test('compressed layers may have many frames or members', { skip: noZstd }, async (t) => {
  const { unpack, sh } = setUp(t);
  const noise = Array.from({ length: 9000 }, (_, index) => hexOf(String(index))).join('');
  const plain = tarOf({ noise, zeros: Buffer.alloc(2 ** 19) });
  const parts = [0, 0, 100, 512, 70_000].map((at, index, all) =>
    plain.subarray(at, all[index + 1]),
  );
  const skippable = Buffer.from('5e2a4d1802000000ffff', 'hex');
  const flags = ['', '--no-check', '--long=28', '-19', ''];
  const frames = parts.map((part, index) =>
    sh(index % 2 === 0 ? `zstd ${flags[index]}` : `cat > part; zstd ${flags[index]} -c part`, part),
  );
  const zstd = Buffer.concat([skippable, ...frames.flatMap((each) => [each, skippable])]);
  for (const layer of [zstd, Buffer.concat(parts.map((part) => gzipSync(part)))]) {
    const { digest, read } = await unpack(layer);
    t.same([digest, read('noise') === noise], [`sha256:${hexOf(plain)}`, true]);
  }
  await t.rejects(unpack(zstd.subarray(0, -12)), /unexpected end of file/);
  await t.rejects(unpack(Buffer.concat([zstd, Buffer.from('junk')])), /other data/);
  await t.rejects(unpack(gzipSync(zstd)), /compressed twice/);
});

void t.test('a layer that is compressed twice, or in another way, is refused unread', async (t) => {
  const { unpack } = setUp(t);
  // Members of 16 MiB each, 16 GiB in all.
  const inner = Buffer.concat(Array<Buffer>(1024).fill(gzipSync(Buffer.alloc(2 ** 24))));
  await t.rejects(unpack(gzipSync(inner, { level: 1 })), /compressed twice/);
  await t.rejects(unpack(Buffer.from('fd377a585a000004', 'hex')), /compressed with xz/);
  await t.rejects(unpack(Buffer.from('BZh91AY&SY')), /compressed with bzip2/);
});

void t.test('empty, absent and oddly spelled values of a configuration', async (t) => {
  const { load } = setUp(t);
  const configOf = async (config: object) => (await load(savedEntries({ config }))).config;
  const empty = { entryPoint: [], cmd: [], env: [], volumes: [], user: '' };
  const none = { ...empty, workingDir: '', stopSignal: '' };
  t.strictSame(await configOf({ Entrypoint: null, Env: null, Volumes: null, User: null }), none);
  t.strictSame(await configOf({ Entrypoint: [''], cmd: ['a', ''], User: '7:8' }), {
    ...none,
    cmd: ['a', ''],
    user: '7',
  });
  const layers = (name: string) => [{ [name]: '' }];
  const filesOf = async (entries: Entries) => fs.readdirSync((await load(entries)).root);
  t.same(await filesOf(savedEntries({ architecture: '', layers: layers('any') })), ['any']);
  const older = { 'linux/amd64': '386', 'linux/arm64': 'arm' }[PLATFORM] ?? '';
  const platforms = [
    { architecture: older, layers: layers('older') },
    { layers: layers('variant'), platform: { os: 'linux', variant: 'v9' } },
    { layers: layers('attestation'), platform: { os: 'unknown', architecture: 'unknown' } },
    { layers: layers('best'), architecture: 'mips', platform: { os: 'linux' } },
    { layers: layers('second') },
  ];
  t.same(await filesOf(ociEntries('a:1', platforms)), ['best']);
  t.same(await filesOf(ociEntries('a:1', platforms.slice(0, 1))), ['older']);
});
