/** What `keelson up` says of the directory that it is given. */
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
