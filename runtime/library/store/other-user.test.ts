/** An administrator's commands and programs must leave a service's store usable. */
import { execFile } from 'node:child_process';
import { appendFileSync, lstatSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import t from 'tap';
import { builtPath } from '../../../base/node/package-info';
import { openStore } from '../../store-entry';

const run = promisify(execFile);

const pathsIn = (directory: string): string[] => [
  directory,
  ...readdirSync(directory, { recursive: true }).map((name) => join(directory, String(name))),
];

t.test('keelson verify changes nothing, also after a crash', async (t) => {
  const { data, temporary } = {
    data: join(t.testdir({ tmp: {} }), 'data'),
    temporary: join(t.testdirName, 'tmp'),
  };
  const env = { ...process.env, TMPDIR: temporary };
  const verify = () =>
    run(process.execPath, [builtPath('bin/keelson.ts'), 'verify', data], { env });
  const store = await openStore({ directory: data });
  await store.put('key', 'value');
  if (process.platform === 'linux') await t.rejects(verify(), { stdout: /locked by.*process \d+/ });
  await store.close();
  // A crash can leave the lock file, a torn log and an unlisted table.
  writeFileSync(join(data, 'lock'), 'process 1\n');
  appendFileSync(
    pathsIn(data).find((path) => path.endsWith('.log'))!,
    'torn',
  );
  for (let n = 10; n < 30; n++)
    writeFileSync(join(data, `state/1/0000${n}.ldb`), 'x', { flag: 'a' });
  const stamps = () => pathsIn(data).map((path) => `${path} ${lstatSync(path).ctimeMs}`);
  const before = stamps();
  t.match((await verify()).stdout, /ok, revision 2, 1 keys/);
  t.strictSame(stamps(), before);
  t.notMatch(readdirSync(temporary).join(), 'keelson-state');
});
