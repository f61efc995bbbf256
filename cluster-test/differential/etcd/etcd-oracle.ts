/** The real etcd that serves as the reference. */
import { execFileSync } from 'node:child_process';
import { startEtcd } from '../../launch/etcd-process';
import { GrpcSubject } from './grpc-subject';

/** The version of an etcd binary; undefined if it cannot be run. */
export function etcdVersion(command: string): string | undefined {
  try {
    const printed = execFileSync(command, ['--version'], { encoding: 'utf8' });
    return /etcd Version: (\S+)/.exec(printed)?.[1];
  } catch {
    return undefined;
  }
}

/** Why an etcd binary cannot serve as the reference; undefined if it can. */
export function whyUnusable(command: string): string | undefined {
  const version = etcdVersion(command);
  if (version === undefined) return `cannot run the program "${command}"`;
  const [major = 0, minor = 0] = version.split('.').map(Number);
  const isOld = major < 3 || (major === 3 && minor < 4);
  return isOld ? `etcd is older than 3.4: received version ${version}` : undefined;
}

/** Starts an empty etcd, and resolves when it serves. */
export async function startOracle(command: string): Promise<GrpcSubject> {
  // Use the local store's election timeout, so that the minimum lease TTL is the same.
  const times = ['--heartbeat-interval', '50', '--election-timeout', '500'];
  const etcd = await startEtcd(command, times);
  return new GrpcSubject(`127.0.0.1:${etcd.port}`, () => etcd.close());
}
