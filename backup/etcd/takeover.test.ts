/** Only the takeover of a stopped etcd keeps its revisions: no backup and no old copy does (S97). */
import { execFileSync, spawnSync } from 'node:child_process';
import { copyFileSync, cpSync, existsSync, truncateSync } from 'node:fs';
import { join } from 'node:path';
import t, { type Test } from 'tap';
import { whyUnusable } from '../../cluster-test/differential/etcd/etcd-oracle';
import { planEtcdCluster, startMember } from '../../cluster-test/launch/etcd-process';
import { keelson } from '../../cluster-test/launch/process-cluster';
import { takeoverOf } from '../restore/restore-source';

t.setTimeout(240_000);

const OPTIONS = { skip: whyUnusable('etcd') ?? false, timeout: 120_000 };
const OLDER = /is older than etcd's data in .* stopped last.* with --mark-compacted/;
/** Writes stay in the WAL until a shutdown, and the election is short. */
const FLAGS = ['--backend-batch-interval=1h', '--heartbeat-interval=20', '--election-timeout=100'];

/** Directories of sole members, which all have the same flags, and so the same IDs. */
async function setUp(t: Test, root = t.testdir()) {
  const cluster = await planEtcdCluster(1);
  const at = (name: string) => join(root, name);
  const start = async (name: string, ...commands: string[]) => {
    const flags = [`--data-dir=${at(name)}`, ...FLAGS];
    const etcd = await startMember(cluster, 0, { command: 'etcd', flags });
    t.teardown(() => etcd.close());
    for (const line of commands) {
      const args = ['--endpoints', etcd.url, ...line.split(' ')];
      execFileSync('etcdctl', args, { cwd: root, stdio: 'pipe' });
    }
    return etcd;
  };
  const run = async (name: string, ...commands: string[]) =>
    (await start(name, ...commands)).close('SIGTERM');
  const copy = (from: string, to: string) => cpSync(at(from), at(to), { recursive: true });
  const judge = (source: string, target: string) => takeoverOf(at(source), at(target));
  return { root, at, start, run, copy, judge };
}

t.test('a backup in any form is no takeover', OPTIONS, async (t) => {
  const { at, run, copy, judge } = await setUp(t);
  await run('stopped', 'put key value', 'snapshot save backup');
  copyFileSync(at('stopped/member/snap/db'), at('db'));
  const program = spawnSync('etcdutl', ['version']).status === 0 ? 'etcdutl' : 'etcdctl';
  const restore = ['snapshot', 'restore', at('backup'), `--data-dir=${at('restored')}`];
  execFileSync(program, restore, { stdio: 'pipe' });
  copy('restored', 'resumed');
  await run('resumed', 'put key later');
  for (const source of ['stopped', 'stopped/member', 'stopped/member/snap/db']) {
    t.equal(await judge(source, 'stopped'), 'takeover', source);
  }
  t.equal(await judge('resumed', 'resumed'), 'takeover');
  for (const source of ['backup', 'db', 'restored', 'absent']) {
    t.equal(await judge(source, 'stopped'), 'backup', source);
  }
});

t.test('a copy is a takeover only beside data that it continues', OPTIONS, async (t) => {
  const { root, at, run, copy, judge } = await setUp(t);
  await run('early', 'put a 1');
  copy('early', 'late');
  await run('late', 'put a 2', 'del a');
  copy('late', 'compacted');
  await run('compacted', 'compact --physical 4');
  t.equal(await judge('late', 'early'), 'takeover', 'a follower may lag');
  t.equal(await judge('compacted', 'early'), 'takeover', 'even behind a compaction');
  t.equal(await judge('late', 'compacted'), 'takeover', 'or have compacted first');
  await t.rejects(judge('early', 'late'), OLDER);
  t.equal(await judge('late', 'absent'), 'copy');

  await run('anew');
  t.equal(await judge('anew', 'anew'), 'takeover');
  t.equal(await judge('late', 'anew'), 'copy', 'an etcd that has started empty is no evidence');
  await run('anew', 'put a other');
  t.equal(await judge('late', 'anew'), 'copy', 'nor is one with another value');
  await run('anew', 'put a 2', 'put a 3');
  t.equal(await judge('late', 'anew'), 'copy', 'or another kind of change');
  await (await setUp(t, root)).run('foreign', 'put a 1');
  t.equal(await judge('late', 'foreign'), 'copy', 'or other members');
  truncateSync(at('early/member/snap/db'), 100);
  t.equal(await judge('late', 'early'), 'copy', 'or a damaged database');
});

t.test('a copy must have the writes that are only in the WAL', OPTIONS, async (t) => {
  const { start, run, copy, judge } = await setUp(t);
  await run('crashed', 'put a 1');
  copy('crashed', 'old');
  const etcd = await start('crashed', 'put a 2');
  if (existsSync('/proc/locks')) await t.rejects(judge('old', 'crashed'), /is running.*Stop it/);
  await etcd.close('SIGKILL');
  await t.rejects(judge('old', 'crashed'), OLDER);
  copy('crashed', 'recovered');
  await run('recovered');
  t.equal(await judge('recovered', 'crashed'), 'takeover', 'a follower may have crashed');
});

t.test('the command keeps, raises or refuses', OPTIONS, async (t) => {
  const { at, run, copy } = await setUp(t);
  await run('old', 'put a 1');
  copy('old', 'last');
  await run('last', 'put a 2');
  for (const name of ['follower', 'marked']) copy('old', name);
  const members = '--initial-cluster=default=http://localhost:2380,other=http://localhost:2381';
  const restore = async (source: string, target: string, ...flags: string[]) => {
    const args = [at(source), `--data-dir=${at(target)}`, '--skip-hash-check', members, ...flags];
    const { stdout, stderr } = await keelson(['snapshot', 'restore', ...args]);
    return stdout + stderr;
  };
  const idOf = (output: string) => /of cluster (\w+)/.exec(output)![1];
  t.match(await restore('old', 'last'), OLDER);
  t.notOk(existsSync(at('last/keelson')));
  const kept = await restore('last', 'follower');
  t.match(kept, /at revision 3\..*History is kept/s);
  t.notMatch(kept, 'old copy');
  t.equal(idOf(await restore('last', 'last')), idOf(kept));
  t.equal(idOf(await restore('last', 'empty', '--bump-revision=0')), idOf(kept));
  t.match(await restore('old', 'new'), /not kept.*leader raises.*old copy.*restore all again/s);
  t.match(await restore('last', 'marked', '--mark-compacted'), /not kept.*leader raises/s);
});
