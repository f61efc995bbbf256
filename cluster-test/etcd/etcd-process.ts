/** A real etcd on loopback, for as long as a test needs it. */
import { spawn } from 'node:child_process';
import { existsSync, mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { freePorts, waitFor } from '../harness/processes';

/** A running etcd member. */
export interface EtcdProcess {
  readonly port: number;
  readonly url: string;
  /** Kills it and removes its data. */
  close(): Promise<void>;
}

/**
 * A shell script that runs a command until standard input closes, which happens however this
 * process ends, and then removes the directory `$0`.
 */
export const GUARD = `trap '' INT TERM HUP; "$@" & read -r _; kill -9 $!; wait $! 2>&-; rm -rf "$0"`;

/** Starts an empty cluster of one member, and resolves when it serves. */
export async function startEtcd(
  command: string,
  flags: readonly string[] = [],
): Promise<EtcdProcess> {
  const [client = 0, peer = 0, metrics = 0] = await freePorts(3);
  const member = { name: 'm0', client, peer, metrics, cluster: `m0=${urlOf(peer)}` };
  return startMember(command, member, flags);
}

/** Starts an empty cluster of several members. */
export async function startEtcdCluster(
  command: string,
  count: number,
): Promise<readonly EtcdProcess[]> {
  const ports = await freePorts(count * 3);
  const members = Array.from({ length: count }, (_, at) => {
    const [client = 0, peer = 0, metrics = 0] = ports.slice(at * 3);
    return { name: `m${at}`, client, peer, metrics };
  });
  const cluster = members.map(({ name, peer }) => `${name}=${urlOf(peer)}`).join(',');
  return Promise.all(members.map((member) => startMember(command, { ...member, cluster }, [])));
}

async function startMember(
  command: string,
  member: {
    readonly name: string;
    readonly client: number;
    readonly peer: number;
    readonly metrics: number;
    readonly cluster: string;
  },
  flags: readonly string[],
): Promise<EtcdProcess> {
  // etcd's syncs are not under test, so keep its data in memory where possible.
  const parent = existsSync('/dev/shm') ? '/dev/shm' : tmpdir();
  const directory = mkdtempSync(join(parent, 'keelson-test-etcd-'));
  const client = urlOf(member.client, flags.includes('--cert-file') ? 'https' : 'http');
  const [peer, metrics] = [urlOf(member.peer), urlOf(member.metrics)];
  const all = [
    ['--data-dir', directory, '--name', member.name, '--initial-cluster', member.cluster],
    ['--listen-client-urls', client, '--advertise-client-urls', client],
    ['--listen-peer-urls', peer, '--initial-advertise-peer-urls', peer],
    ['--listen-metrics-urls', metrics],
    ['--logger', 'zap', '--log-level', 'fatal'],
    flags,
  ];
  const guard = spawn('sh', ['-c', GUARD, directory, command, ...all.flat()], {
    stdio: ['pipe', 'ignore', 'inherit'],
  });
  // The guard must not keep this process alive; it exits when this process does.
  guard.unref();
  (guard.stdin as unknown as { unref(): void }).unref();
  const exited = new Promise<void>((resolve) => guard.once('exit', () => resolve()));
  const etcd = {
    port: member.client,
    url: client,
    close: () => {
      guard.ref();
      guard.stdin.end();
      return exited;
    },
  };
  try {
    await waitFor('etcd serves', async () => {
      const text = await (await fetch(`${metrics}/metrics`)).text();
      if (!text.includes('\netcd_server_has_leader 1\n')) throw new Error('it has no leader');
    });
    return etcd;
  } catch (error) {
    await etcd.close();
    throw error;
  }
}

function urlOf(port: number, scheme = 'http'): string {
  return `${scheme}://127.0.0.1:${port}`;
}
