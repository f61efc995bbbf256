/** Three etcd members on loopback: defaults of the installed version, plaintext, synced to disk. */
import { execFileSync } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { etcdPeer, type EtcdPeer } from '../store/etcd-peer';
import { MemberProcess } from '../raft/fault-cluster';
import { freePorts, waitFor } from '../../cluster-test/harness/processes';

/** The version of the etcd on PATH; undefined if there is none. */
export function etcdVersion(): string | undefined {
  try {
    const printed = execFileSync('etcd', ['--version'], { encoding: 'utf8' });
    return /etcd Version: (\S+)/.exec(printed)?.[1];
  } catch {
    return undefined;
  }
}

/** Starts three members and waits until they answer. */
export async function startEtcd(version: string): Promise<EtcdPeer> {
  const directory = mkdtempSync(join(tmpdir(), 'keelson-bench-etcd-'));
  const ports = await freePorts(6);
  const urls = memberUrls(ports);
  const members = urls.map((_, i) => new MemberProcess('etcd', etcdFlags(directory, urls, i)));
  await waitFor('etcd listens', () => Promise.all([0, 1, 2].map((i) => reach(ports[i] ?? 0))));
  return etcdPeer({
    name: 'etcd',
    version,
    members,
    urls: urls.map(({ client }) => client),
    directory,
  });
}

/** Where a member listens. */
export interface MemberUrls {
  readonly client: string;
  readonly peer: string;
}

/** Three members on six ports of loopback. */
export function memberUrls(ports: readonly number[]): readonly MemberUrls[] {
  const url = (i: number): string => `http://127.0.0.1:${String(ports[i])}`;
  return [0, 1, 2].map((i) => ({ client: url(i), peer: url(i + 3) }));
}

/** The flags of member `i`. */
export function etcdFlags(
  directory: string,
  urls: readonly MemberUrls[],
  i: number,
): readonly string[] {
  const own = urls[i] as MemberUrls;
  const name = `e${String(i + 1)}`;
  const cluster = urls.map(({ peer }, at) => `e${String(at + 1)}=${peer}`).join(',');
  return [
    ['--name', name, '--data-dir', join(directory, name)],
    ['--listen-client-urls', own.client, '--advertise-client-urls', own.client],
    ['--listen-peer-urls', own.peer, '--initial-advertise-peer-urls', own.peer],
    ['--initial-cluster', cluster, '--initial-cluster-state', 'new'],
  ].flat();
}

/** Resolves if a loopback port accepts a connection. */
function reach(port: number): Promise<void> {
  return new Promise((resolve, reject) => {
    const socket = connect(port, '127.0.0.1', () => {
      socket.destroy();
      resolve();
    });
    socket.once('error', reject);
  });
}
