/** Runs the API server's storage tests on a real etcd; `npm run test:etcd` runs more of them. */
import { join } from 'node:path';
import t from 'tap';
import { builtPath } from '../../../base/node/package-info';
import { whyUnusable } from './etcd-oracle';

const FILES = ['writes', 'reads', 'deletion'];

t.setTimeout(300_000);

for (const file of FILES) {
  const path = join('apiserver', `${file}.test.ts`);
  const skip = whyUnusable('etcd') ?? false;
  const env = { ...process.env, KEELSON_TEST_STORAGE: 'etcd' };
  void t.spawn(process.execPath, [builtPath(path)], { skip, env }, `${path} on an etcd`);
}
