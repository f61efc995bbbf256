/**
 * `npm run bench -- backup`: what a backup and `HashKV` cost a member of etcd and of
 * `keelson etcd`, and how long each takes to turn etcd's backup into a data directory.
 */
import { execFile, spawnSync } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { etcdVersion } from '../../cluster-test/differential/etcd/etcd-oracle';
import {
  planEtcdCluster,
  startMember,
  type EtcdOptions,
} from '../../cluster-test/launch/etcd-process';
import { Workspace } from '../../cluster-test/launch/workspace';
import { EtcdClient } from '../clients/etcd-client';
import { asEtcd, sidesOf, type Build } from '../harness/builds';
import { printComparison, printHead, type Result } from '../harness/comparison';
import { putMany } from '../harness/keys';
import { processUsage } from '../harness/process-usage';
import { keysOf, pairOf } from './data';

const GIB = 2 ** 30;
/** About what a key and its revisions add to a value. */
const RECORD_BYTES = 100;

/** The size of all values, and of each. */
interface Size {
  readonly gib: number;
  readonly valueBytes: number;
}

/** Prints a table, and returns the exit code. */
export async function benchBackup(size: Size, beside: readonly Build[]): Promise<number> {
  const version = etcdVersion('etcd');
  if (version === undefined) {
    console.error(
      'This benchmark needs etcd and etcdctl on PATH (Debian: etcd-server, etcd-client)',
    );
    return 2;
  }
  // etcdctl has no `snapshot restore` from etcd 3.6 on.
  const restorer = spawnSync('etcdutl', ['version']).status === 0 ? 'etcdutl' : 'etcdctl';
  const workspace = new Workspace('backup');
  const pathOf = (name: string): string => join(workspace.directory, name);
  try {
    const restore = ['snapshot', 'restore', pathOf('etcd.db'), '--name=default', '--data-dir'];
    const backups = [await backUp({ command: 'etcd' }, size, pathOf('etcd.db'))];
    const restores = [await timed(restorer, [...restore, pathOf('etcd')])];
    const sides = sidesOf(beside);
    for (const [index, { command }] of sides.entries()) {
      backups.push(await backUp(asEtcd(command), size, pathOf(`${index}.db`)));
      restores.push(await timed(process.execPath, [command, ...restore, pathOf(String(index))]));
    }
    printHead(`etcd ${version}`, sides);
    const rows = {
      backup: backups.map(({ backup }) => backup),
      "backup: the member's CPU": backups.map(({ backup }) => ({ value: backup.cpu ?? 0 })),
      '`HashKV`': backups.map(({ hash }) => hash),
      "restore of etcd's backup": restores,
      "restore of etcd's backup: CPU": restores.map(({ cpu = 0 }) => ({ value: cpu })),
    };
    for (const [title, results] of Object.entries(rows)) {
      printComparison({ title, unit: ' s', better: 'lower', results });
    }
    return 0;
  } finally {
    await workspace.close();
  }
}

/** Fills a new member, saves its backup, and has it hash its keys. The figures are in seconds. */
async function backUp(
  launch: EtcdOptions,
  { gib, valueBytes }: Size,
  file: string,
): Promise<Record<'backup' | 'hash', Result>> {
  const flags = [
    `--quota-backend-bytes=${Math.ceil(2 * gib * (1 + RECORD_BYTES / valueBytes)) * GIB}`,
  ];
  const plan = await planEtcdCluster(1);
  const member = await startMember(plan, 0, { ...launch, flags, isOnDisk: true });
  const client = new EtcdClient([member.url]);
  try {
    await putMany(client, keysOf(gib * GIB, valueBytes), (at) => pairOf(at, valueBytes));
    const cpuSeconds = (): number => processUsage(member.process.pid).cpuSeconds;
    const before = cpuSeconds();
    const save = [`--endpoints=${member.url}`, '--command-timeout=1h', 'snapshot', 'save', file];
    const { value } = await timed('etcdctl', save);
    const saved = { ms: performance.now(), cpu: cpuSeconds() };
    await client.hashKv();
    const hash = { value: (performance.now() - saved.ms) / 1000, cpu: cpuSeconds() - saved.cpu };
    return { backup: { value, cpu: saved.cpu - before }, hash };
  } finally {
    client.close();
    await member.close();
  }
}

/** A command's wall-clock and CPU seconds. */
async function timed(command: string, args: readonly string[]): Promise<Result> {
  const startMs = performance.now();
  // `times` prints the user and system time of the shell, and then those of its children.
  const script = '"$@" >/dev/null && times';
  const { stdout } = await promisify(execFile)('sh', ['-c', script, 'sh', command, ...args]);
  const children = [...stdout.matchAll(/(\d+)m([\d.]+)s/g)].slice(2);
  const cpu = children.reduce((sum, [, min, s]) => sum + 60 * Number(min) + Number(s), 0);
  return { value: (performance.now() - startMs) / 1000, cpu };
}
