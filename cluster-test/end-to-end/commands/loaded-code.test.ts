/** What the processes of `keelson up` load. They run the modules here, in place of the bundle. */
import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';
import { builtPath } from '../../../base/node/package-info';

const WORKBENCH = /dist\/(workloads|testing|cluster-test|apiserver\/control\/findings)\//;

const HOOK = `
  const [bundle, modules] = ${JSON.stringify(['bin/main.ts', 'bin/programs.ts'].map(builtPath))};
  require('node:module').registerHooks({
    resolve: (specifier, context, next) => next(specifier === bundle ? modules : specifier, context),
  });
  process.on('exit', () => {
    const loaded = Object.keys(require.cache).join('\\n');
    require('node:fs').appendFileSync(__dirname + '/' + process.argv[2], loaded + '\\n');
  });`;

t.test('a plain `up`, its replica and its API server load nothing of the workbench', async (t) => {
  const folder = t.testdir({ 'hook.cjs': HOOK });
  const env = { ...process.env, NODE_OPTIONS: `--require ${join(folder, 'hook.cjs')}` };
  const keelson = (...words: string[]) =>
    promisify(execFile)(process.execPath, [builtPath('bin/keelson.ts'), ...words], {
      cwd: folder,
      env,
    });
  try {
    await keelson('up', '--detach', '--replicas=1', '--port=0');
  } finally {
    await keelson('down');
  }
  const ownCode = { up: 'start-cluster', replica: 'raft-node', apiserver: 'control/control' };
  for (const [command, own] of Object.entries(ownCode)) {
    const loaded = readFileSync(join(folder, command), 'utf8').split('\n');
    t.match(loaded.join(), `/${own}.js`, `${command} has listed its modules`);
    t.same(
      loaded.filter((path) => WORKBENCH.test(path)),
      [],
      command,
    );
  }
});
