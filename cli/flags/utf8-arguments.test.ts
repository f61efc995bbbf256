/** Arguments that are not UTF-8. */
import { spawnSync } from 'node:child_process';
import t from 'tap';
import { builtPath } from '../../base/node/package-info';
import { requireUtf8 } from './utf8-arguments';

t.test('a command refuses bytes that would name another key', (t) => {
  const command = [process.execPath, builtPath('cli/main.js'), 'kv', 'put'];
  const args = ['-c', String.raw`"$@" "$(printf 'x\377')" one`, 'sh', ...command];
  const { status, stderr } = spawnSync('sh', args, { cwd: t.testdir(), encoding: 'utf8' });
  t.equal(status, 1);
  t.match(stderr, /Argument 3 is not valid UTF-8.*etcdctl/);
  t.doesNotThrow(() => requireUtf8(['kv', 'put', '\uFEFFé😀', '']));
  t.end();
});
