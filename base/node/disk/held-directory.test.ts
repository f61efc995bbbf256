import fs from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { utf8 } from '../../encoding/bytes';
import { ManualClock } from '../../test-support/manual-clock';
import { HeldDirectory } from './held-directory';
import { RealDisk } from './real-disk';

const ANCHORED = { skip: process.platform !== 'linux' && 'it needs /proc' };
const LOST = { code: 'DIRECTORY_LOST' };

/** Holds `own`, beside the directory `other`. */
function setUp(t: Test, path = 'own') {
  const root = fs.realpathSync(
    t.testdir({ own: { wal: {} }, other: { wal: {} }, link: t.fixture('symlink', 'own') }),
  );
  const at = (name: string): string => join(root, name);
  const held = HeldDirectory.hold(at(path));
  t.teardown(() => held.close());
  const swap = (name = ''): void => {
    fs.renameSync(join(at('own'), name), at('aside'));
    fs.renameSync(join(at('other'), name), join(at('own'), name));
  };
  return { at, held, swap, disk: RealDisk.on(held) };
}

t.test('a renamed directory keeps its writes, and says where it is (S70)', ANCHORED, async (t) => {
  const { at, held, swap, disk } = setUp(t);
  held.confirm();
  swap();
  await disk.replaceFile('wal/file', utf8('text'));
  t.same(fs.readdirSync(at('aside/wal')), ['file']);
  t.same(fs.readdirSync(at('own/wal')), []);
  t.throws(() => held.useSync(() => t.fail('it ran')), {
    ...LOST,
    message: `The directory ${at('own')} is at ${at('aside')},`,
  });
  fs.renameSync(at('own'), at('other'));
  fs.renameSync(at('aside'), at('own'));
  t.throws(() => held.confirm(), LOST, 'a loss is final');
});

t.test('the WAL is held too, but not a folder that users may delete', ANCHORED, async (t) => {
  const { at, held, swap, disk } = setUp(t);
  await disk.makeDirectory('wal.damaged-1');
  await disk.list('wal.damaged-1');
  fs.rmdirSync(at('own/wal.damaged-1'));
  await disk.list('wal');
  await disk.remove('wal');
  await disk.makeDirectory('wal');
  await disk.list('wal');
  t.equal(held.loss(), undefined);
  swap('wal');
  await disk.replaceFile('wal/file', utf8('text'));
  t.same(fs.readdirSync(at('own/wal')), []);
  await t.rejects(disk.remove('wal'), { ...LOST, message: `${at('own/wal')} is at` });
});

t.test('nothing is created again below a deleted directory', ANCHORED, async (t) => {
  const { at, disk } = setUp(t);
  fs.rmSync(at('own'), { recursive: true });
  await t.rejects(disk.makeDirectory('state/1'), { ...LOST, message: /was deleted/ });
  t.notOk(fs.existsSync(at('own')));
});

t.test('a changed link is reported once, and not after the close', (t) => {
  const { at, held } = setUp(t, 'link');
  const closed = HeldDirectory.hold(at('link'));
  const clock = new ManualClock();
  const losses: string[] = [];
  for (const each of [held, closed]) each.watch(clock, ({ code }) => losses.push(code));
  clock.advance(1_000);
  t.same(losses, []);
  closed.retain();
  closed.close();
  fs.rmSync(at('link'));
  fs.symlinkSync('other', at('link'));
  clock.advance(1_000);
  t.same(losses, ['DIRECTORY_LOST']);
  t.end();
});

t.test('a second holder must find the directory of the first', (t) => {
  const { at, held, swap } = setUp(t);
  HeldDirectory.hold(at('link'), held.id).close();
  swap();
  t.throws(() => HeldDirectory.hold(at('own'), held.id), LOST);
  t.throws(() => HeldDirectory.hold(at('other'), held.id), LOST);
  t.end();
});

t.test("errors name the user's path, and a use outlasts the close", async (t) => {
  const { at, held, disk } = setUp(t);
  const missing = { code: 'ENOENT', message: at('own/wal/missing'), path: at('own/wal/missing') };
  await t.rejects(disk.open('wal/missing', { create: false }), missing);
  const listed = held.use(async (anchored) => {
    await Promise.resolve();
    return fs.readdirSync(anchored);
  });
  held.close();
  t.same(await listed, ['wal']);
  t.throws(() => held.anchored, /used before it is closed/);
});

t.test('without /proc, each call checks the path first', async (t) => {
  const { restore } = t.intercept(process, 'platform', { value: 'darwin' });
  const { at, held, swap, disk } = setUp(t);
  await disk.replaceFile('wal/first', utf8('text'));
  restore();
  t.equal(held.anchored, at('own'));
  swap();
  await t.rejects(disk.replaceFile('wal/second', utf8('text')), LOST);
  await t.rejects(disk.remove('wal'), LOST);
  t.same(fs.readdirSync(at('own'), { recursive: true }), ['wal']);
});

t.test('a stale descriptor means a deletion, and another failure means nothing', (t) => {
  for (const code of ['ESTALE', 'ENOENT', 'EIO']) {
    const held = HeldDirectory.hold(__dirname);
    // Only a network file system fails like this.
    const { restore } = t.capture(fs, 'fstatSync', () => {
      throw Object.assign(new Error(code), { code, syscall: 'fstat' });
    });
    const loss = held.loss();
    restore();
    held.close();
    if (code === 'EIO') t.equal(loss, undefined);
    else t.match(loss, { ...LOST, details: { isDeleted: true } }, code);
  }
  t.end();
});
