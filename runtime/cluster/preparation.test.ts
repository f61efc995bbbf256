/** What `keelson up` says of the directory that it is given. */
import { existsSync } from 'node:fs';
import t from 'tap';
import { dataPaths } from '../data-dir/data-directory';
import type { ClusterOptions } from './options';
import { ensureClusterFile } from './preparation';

t.test("a cluster in a single member's directory warns at every start", async (t) => {
  const root = t.testdir({ member: { 'member.json': '{}' }, empty: {} });
  const lines: string[] = [];
  for (const name of ['empty', 'member', 'member']) {
    const paths = dataPaths(`${root}/${name}`);
    await ensureClusterFile({ replicas: 1 } as ClusterOptions, paths, (line) => lines.push(line));
  }
  t.equal(lines.length, 2);
  for (const line of lines) t.match(line, /^warning: .*member also holds a single member's data/);
});

t.test('no new cluster is created beside the backups of an earlier one (S68)', async (t) => {
  const named = (owner: string) => ({ [`keelson-${owner}-20260131T120000Z.snapshot`]: 'damaged' });
  const id = '00000000000000c1';
  const ofMoved = named(`${id}-00000000000000d2`);
  const root = t.testdir({ data: {}, ofUp: named(id), ofMoved, ofServe: named(`${id}-a`) });
  const paths = dataPaths(`${root}/data`);
  const ensure = (backups: string) =>
    ensureClusterFile({ replicas: 1, backupDir: `${root}/${backups}` } as ClusterOptions, paths);
  await t.rejects(ensure('ofUp'), /has no cluster, but .*ofUp.* is the backup of one.* mount it/);
  await t.rejects(ensure('ofMoved'), /is the backup of one/);
  t.notOk(existsSync(paths.cluster));
  await t.resolves(ensure('ofServe'));
  await t.resolves(ensure('ofUp'), 'a cluster that exists starts');
});
