/** The directory of a stopped etcd keeps its revisions, and no form of a backup does (S97). */
import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, cpSync } from 'node:fs';
import { join } from 'node:path';
import t from 'tap';
import { whyUnusable } from '../../../cluster-test/differential/etcd/etcd-oracle';
import { startEtcd } from '../../../cluster-test/launch/etcd-process';
import { keelson } from '../../../cluster-test/launch/process-cluster';
import { isTakeover } from '../../admin/restore-source';

t.setTimeout(120_000);

/** Runs etcdctl with each list of arguments against an etcd on `directory`, and stops that. */
async function runEtcd(directory: string, ...commands: string[][]): Promise<void> {
  const etcd = await startEtcd('etcd', [`--data-dir=${directory}`]);
  try {
    for (const args of commands) {
      execFileSync('etcdctl', ['--endpoints', etcd.url, ...args], { stdio: 'pipe' });
    }
  } finally {
    await etcd.close('SIGTERM');
  }
}

t.test('a backup in any form is no takeover', { skip: whyUnusable('etcd') ?? false }, async (t) => {
  const root = t.testdir();
  const at = (name: string) => join(root, name);
  await runEtcd(at('stopped'), ['put', 'key', 'value'], ['snapshot', 'save', at('backup')]);
  copyFileSync(at('stopped/member/snap/db'), at('db'));
  const program = spawnSync('etcdutl', ['version']).status === 0 ? 'etcdutl' : 'etcdctl';
  const restore = ['snapshot', 'restore', at('backup'), `--data-dir=${at('restored')}`];
  execFileSync(program, restore, { stdio: 'pipe' });
  cpSync(at('restored'), at('resumed'), { recursive: true });
  await runEtcd(at('resumed'), ['put', 'key', 'later']);
  for (const source of ['stopped', 'stopped/member', 'stopped/member/snap/db', 'resumed']) {
    t.ok(await isTakeover(at(source)), source);
  }
  for (const source of ['backup', 'db', 'restored', 'absent']) {
    t.notOk(await isTakeover(at(source)), source);
  }

  const convert = async (name: string, ...flags: string[]) => {
    const member = [`--name=${name}`, `--data-dir=${at(name)}`, '--skip-hash-check'];
    return (await keelson(['snapshot', 'restore', at('stopped'), ...member, ...flags])).stdout;
  };
  t.match(await convert('kept'), /at revision 2\..*History is kept/s);
  t.match(await convert('raised', '--mark-compacted'), /at revision \d{16}\..*is not kept/s);
});
