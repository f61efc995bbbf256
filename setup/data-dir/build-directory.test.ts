import { cpSync, readdirSync, writeFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import t from 'tap';
import { seal } from '../../base/encoding/sealed-json';
import { lockDirectory } from '../../base/node';
import { buildDirectory } from './build-directory';
import { buildingPath } from './unfinished-build';

const restore = (root: string): Promise<void> =>
  buildDirectory(root, 'restore', ({ cluster }) => writeFile(cluster, ''));

t.test('an interrupted build is replaced by the next, and a running one is not', async (t) => {
  const parent = t.testdir();
  const running = join(parent, 'running');
  const interrupted = join(parent, 'interrupted');
  await buildDirectory(running, 'restore', async ({ kubeconfig }) => {
    writeFileSync(kubeconfig, '');
    cpSync(buildingPath(running, 'restore'), buildingPath(interrupted, 'restore'), {
      recursive: true,
    });
    await t.rejects(restore(running), /in use by another restore/);
  });
  await restore(interrupted);
  t.same(readdirSync(parent, { recursive: true }).sort(), [
    'interrupted',
    'interrupted/cluster.json',
    'running',
    'running/kubeconfig',
  ]);
});

t.test("a user's directory of the same name is left alone", async (t) => {
  const parent = t.testdir({ 'data.restoring': { 'backup.snapshot': '' } });
  await t.rejects(restore(join(parent, 'data')), /holds other files/);
  t.same(readdirSync(join(parent, 'data.restoring')), ['backup.snapshot']);
});

t.test('an empty directory is filled in place, also through a link', async (t) => {
  const volume = { 'lost+found': {}, '.snapshot': {}, '.DS_Store': '', '.gitkeep': '' };
  const parent = t.testdir({ volume, link: t.fixture('symlink', 'volume') });
  await restore(join(parent, 'link'));
  t.same(
    readdirSync(join(parent, 'volume')).sort(),
    [...Object.keys(volume), 'cluster.json'].sort(),
  );
  await t.rejects(restore(join(parent, 'link')), /is not empty/);
});

t.test('a build replaces what a first start has left, unless that still runs', async (t) => {
  const left = {
    lock: 'process 1, started then\n',
    'member.json': Buffer.from(seal({ phase: 'empty' })),
  };
  const parent = t.testdir({
    killed: left,
    older: { lock: left.lock, 'first-start.json': '{}' },
    named: { 'member.json': Buffer.from(seal({ phase: 'new', memberId: '1' })) },
    running: { ...left },
    foreign: { lock: 'mine' },
    more: { ...left, notes: '' },
  });
  for (const name of ['killed', 'older']) {
    await restore(join(parent, name));
    t.same(readdirSync(join(parent, name)), ['cluster.json']);
  }
  const lock = await lockDirectory(join(parent, 'running'));
  await t.rejects(restore(join(parent, 'running')), /locked by a running replica/);
  if ('release' in lock) await lock.release();
  for (const name of ['foreign', 'more', 'named'])
    await t.rejects(restore(join(parent, name)), /not empty/);
  t.same(readdirSync(join(parent, 'more')).sort(), ['lock', 'member.json', 'notes']);
});

t.test('a build takes back what an interrupted one has moved, unless that was all', async (t) => {
  const marker = () => ({ '.keelson-unfinished': { replica: {} } });
  const parent = t.testdir({
    half: { replica: {}, 'keelson.restoring': { ...marker(), 'cluster.json': '' } },
    whole: { replica: {}, 'cluster.json': '', 'keelson.restoring': marker() },
  });
  await restore(join(parent, 'half'));
  t.same(readdirSync(join(parent, 'half')), ['cluster.json']);
  await t.rejects(restore(join(parent, 'whole')), /is not empty/);
});

t.test('an interrupted build is repeated in a directory that has since got files', async (t) => {
  const unfinished = { '.keelson-unfinished': {}, state: {} };
  const parent = t.testdir({ data: { 'notes.txt': 'mine' }, 'data.restoring': unfinished });
  const fill = ({ cluster }: { cluster: string }) => writeFile(cluster, '');
  await buildDirectory(join(parent, 'data'), 'restore', fill, () => undefined);
  t.same(readdirSync(parent, { recursive: true }).sort(), [
    'data',
    'data/cluster.json',
    'data/notes.txt',
  ]);
});
