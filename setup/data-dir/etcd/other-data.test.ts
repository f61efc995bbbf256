/** A first start with a relative data directory, in keelson's image and elsewhere. */
import { existsSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { nullLogger } from '../../../base/ports/logger';
import { checkRelativeDirectory } from './other-data';

t.test("a member does not start empty if etcd's image would have found data", (t) => {
  const etcd = t.testdir({
    'default.etcd': { member: {} },
    converted: { keelson: { 'member.json': '' } },
    empty: {},
  });
  const warnings: string[] = [];
  const logger = { ...nullLogger, warn: (message: string) => void warnings.push(message) };
  const check = (dataDir?: string, keelson = process.cwd()) =>
    checkRelativeDirectory({ dataDir }, logger, { etcd, keelson });
  t.throws(() => check(), /default.etcd has some. Set --data-dir to an absolute path/);
  t.throws(() => check('./converted'), /converted has some/);
  for (const dataDir of ['empty', 'missing/below', join(etcd, 'converted')]) check(dataDir);
  t.strictSame(warnings, []);
  check('converted', '/elsewhere');
  t.match(warnings, [/converted has some/], 'outside the image');
  if (existsSync('/proc/self')) {
    // Another file system stands for the volume.
    symlinkSync('/proc', join(etcd, 'volume'));
    t.throws(() => check('volume/etcd'), /volume.etcd is on a volume/);
    check('volume/etcd', '/elsewhere');
    t.equal(warnings.length, 1);
  }
  t.end();
});
