/** A writer that is killed or fails leaves no temporary file with a private key for good. */
import { spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { builtPath } from '../base/node/package-info';
import { renewCertificates } from './certificates';
import { rotateAuthorities } from './rotation';
import { initCluster } from '../setup/machines/init';
import { ensureCertificates } from '../setup/pki/pki';
import { dataPaths, requireClusterFile, writePrivateFile } from '../setup/data-dir/data-directory';

/** Runs `keelson certs`, which is killed just before a file named `ending` would get its name. */
function killedAt(ending: string, dataDir: string, ...args: string[]): void {
  const hook = join(dataDir, '..', 'kill.js');
  const code = `
    const fs = require('node:fs');
    for (const [owner, name] of [[fs, 'renameSync'], [fs.promises, 'rename']]) {
      const rename = owner[name];
      owner[name] = (from, to) =>
        to.endsWith('${ending}') ? process.kill(process.pid, 'SIGKILL') : rename(from, to);
    }`;
  writeFileSync(hook, code);
  const command = [builtPath('bin/keelson.ts'), 'certs', ...args, '--data-dir', dataDir];
  spawnSync(process.execPath, ['--require', hook, ...command]);
}

function temporaries(directory: string): string[] {
  const names = readdirSync(directory, { recursive: true, encoding: 'utf8' });
  return names.filter((name) => name.endsWith('.tmp'));
}

async function init(t: Test): Promise<string> {
  const dataDir = join(t.testdir(), 'prod');
  await initCluster({ dataDir, members: [{ name: 'a', address: '127.0.0.1:1' }], apiPort: 2 });
  return dataDir;
}

t.test('repeating a killed step of a rotation removes what it left', async (t) => {
  const dataDir = await init(t);
  for (const [step, ending] of [
    ['trust', 'api-ca.key.next'],
    ['reissue', 'bundles/a/pki/service-account.key'],
    ['drop', 'kubeconfig'],
  ] as const) {
    killedAt(ending, dataDir, 'rotate', step, ...(step === 'trust' ? [] : ['--force']));
    t.equal(temporaries(dataDir).length, 1, ending);
    await rotateAuthorities(step, { dataDir, force: true, waitMs: 0 }, Date.now());
    t.strictSame(temporaries(dataDir), []);
  }
});

t.test('the key of a killed renewal is removed, although it is not written again', async (t) => {
  const dataDir = await init(t);
  killedAt('admin.key', dataDir, 'renew');
  t.match(temporaries(dataDir), [/admin\.key/]);
  const paths = dataPaths(dataDir);
  const cluster = requireClusterFile(paths);
  await ensureCertificates({ directory: paths.pki, cluster, apiNames: [], nowMs: Date.now() });
  t.strictSame(temporaries(paths.pki), []);
});

t.test("files of earlier releases are removed, but not a user's or a live writer's", async (t) => {
  const dataDir = await init(t);
  const old = ['pki/admin.key.tmp', 'bundles/a/pki/service-account.key.12.tmp'];
  const users = ['pki/notes.tmp', 'pki/my.key.tmp', 'pki/admin.key.20240101.tmp'];
  const live = [`pki/api-ca.key.keelson-${process.ppid}.tmp`, 'pki/apiserver.key.tmp'];
  for (const name of [...old, ...users, ...live]) writeFileSync(join(dataDir, name), 'key');
  for (const name of [...old, ...users]) utimesSync(join(dataDir, name), 0, 0);
  await renewCertificates(dataDir, Date.now());
  t.strictSame(temporaries(dataDir).sort(), [...users, ...live].sort());
});

t.test("a failed write leaves nothing, and a user's files stay", (t) => {
  const others = ['config.20240101.tmp', 'config.tmp', `notes.${process.pid}.tmp`];
  const directory = t.testdir(Object.fromEntries(others.map((name) => [name, ''])));
  mkdirSync(join(directory, 'config'));
  t.throws(() => writePrivateFile(join(directory, 'config'), 'key'), { code: 'EISDIR' });
  t.strictSame(temporaries(directory).sort(), others);
  t.end();
});
