/** No command or function takes `~` or a URL for the name of a folder. */
import { readdirSync } from 'node:fs';
import t from 'tap';
import { startRaftNode } from '../../runtime/raft-entry';
import { openStore, restoreStore } from '../../runtime/store-entry';
import { startCluster } from '../../testing';
import { memberOptionsOf } from '../commands/etcd/member-options';
import { readSettings } from '../commands/etcd/sources';
import { buildProgram } from '../program';

t.test('each path of a command line is checked, and nothing else', async (t) => {
  const parse = (line: string) => {
    const program = buildProgram().hook('preAction', () => {
      throw new Error('accepted');
    });
    return program.parseAsync(line.split(' '), { from: 'user' });
  };
  for (const line of [
    'up --data-dir P',
    'up --backup-dir P',
    'up --audit-log-path P',
    'serve --data-dir P',
    'run --data-dir P true',
    'replica --name a --member-dir P',
    'snapshot save P --endpoints a:1',
    'snapshot convert a P',
    'snapshot salvage P a',
    'snapshot restore a --data-dir P',
    'kubeconfig alice P',
    'wal repair a --from b P',
    'envtest --dir P',
    'cluster-test --directory P',
  ]) {
    await t.rejects(parse(line.replace('P', '~/a')), /Invalid .* "~.a". No shell/, line);
    await t.rejects(parse(line.replace('P', 's3://a')), /Must be a local path/, line);
    await t.rejects(parse(line.replace('P', './~/a')), /accepted/, line);
  }
  await t.rejects(parse('kv put ~/a s3://a --endpoints http://a:1'), /accepted/);
  await t.rejects(parse('run -- ~/a $HOME'), /accepted/);
});

t.test('keelson etcd checks its data directory, also from a variable', (t) => {
  const read = (ETCD_DATA_DIR: string) => memberOptionsOf(readSettings([], { ETCD_DATA_DIR }));
  t.throws(() => read('~/etcd'), /Invalid --data-dir "~.etcd". No shell/);
  t.equal(read('./~/etcd').options.bootstrap.dataDir, './~/etcd');
  t.end();
});

t.test('the libraries check their paths before they write', async (t) => {
  t.chdir(t.testdir());
  const directory = '$HOME/data';
  await using store = await openStore();
  for (const call of [
    () => openStore({ directory }),
    () => openStore({ directory, shared: true }),
    () => store.saveSnapshot(directory),
    () => restoreStore('backup', { directory }),
    () => restoreStore(directory, { directory: 'data' }),
    () => startRaftNode({ id: 'a', directory, members: { a: '127.0.0.1:1' } } as never),
    () => startCluster({ dataDir: directory }),
  ]) {
    const expected = { name: 'TypeError', message: /No shell has expanded .HOME/ };
    await t.rejects(Promise.try<unknown, []>(call), expected, String(call));
  }
  t.strictSame(readdirSync('.'), []);
});
