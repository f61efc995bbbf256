/** A restore keeps the number of replicas. */
import { join } from 'node:path';
import t from 'tap';
import { writeEtcdFile } from '../etcd/etcd-file';
import { writeSnapshot } from '../test-support/small-backups';
import { replicasFor } from './replica-count';
import { restoreCluster, type RestoreOptions } from './restore';

t.test('any number of members gives an allowed size', (t) => {
  t.strictSame([0, 1, 2, 3, 4, 5, 6, 7, 9].map(replicasFor), [3, 1, 3, 3, 3, 5, 5, 7, 7]);
  t.end();
});

t.test("a backup in either format, and a replica's directory, tell the number", async (t) => {
  const root = t.testdir();
  const restore = async (source: string, name: string, more: Partial<RestoreOptions> = {}) => {
    const options = { dataDir: join(root, name), bumpRevision: 1, ...more };
    return (await restoreCluster(join(root, source), options)).cluster.members.length;
  };
  await writeSnapshot(join(root, 'own'));
  await writeSnapshot(join(root, 'etcd'), { write: writeEtcdFile });
  t.equal(await restore('own', 'a'), 1);
  t.equal(await restore('etcd', 'b'), 1);
  t.equal(await restore('own', 'five', { replicas: 5 }), 5);
  t.equal(await restore('five/replica-2', 'c'), 5);
});
