/** The processes of a cluster as the supervisor starts them: arguments, environment, log file. */
import { join, resolve } from 'node:path';
import { apiFileArguments } from '../../cli/flags/api-flags';
import type { ChildSpec } from '../supervisor/child-process';
import type { DataPaths } from '../data-dir/data-directory';
import { etcdArguments } from '../../cli/flags/etcd-flags';
import { accessArguments, keepArguments } from '../../cli/flags/flags';
import { apiServerAddress, etcdOf, type UpFlags } from './options';

/** What all processes of a cluster share. */
export interface UpContext {
  readonly flags: UpFlags;
  readonly paths: DataPaths;
}

/** A replica. `hasStarted` is asked at each start: a member that ran once must find its data. */
export function replicaSpec(
  context: UpContext,
  name: string,
  hasStarted: () => boolean,
): ChildSpec {
  return processSpec(context, name, 'replica', () => {
    const metrics = ['--metrics-listen', '127.0.0.1:0'];
    const existing = hasStarted() ? ['--existing'] : [];
    const keep = keepArguments(context.flags);
    return ['--name', name, '--profile', 'up', ...metrics, ...existing, ...keep];
  });
}

/**
 * An API server. A port that the system chose is kept for as long as the supervisor runs, since
 * clients know it: `knownAddress` is what it said when it was ready the last time.
 */
export function apiServerSpec(
  context: UpContext,
  { name, index }: { readonly name: string; readonly index: number },
  knownAddress: () => string | undefined,
): ChildSpec {
  const { flags } = context;
  const tokens = flags.tokenFile === undefined ? [] : ['--token-file', resolve(flags.tokenFile)];
  const files = apiFileArguments(flags, name, flags.apiservers === 1);
  const etcd = etcdOf(flags);
  const storage = etcd === undefined ? [] : etcdArguments(etcd);
  return processSpec(context, name, 'apiserver', () => {
    const listen = knownAddress() ?? apiServerAddress(flags, index);
    const access = accessArguments(flags);
    return ['--name', name, '--listen', listen, ...storage, ...tokens, ...access, ...files];
  });
}

/** What a replica gets besides the environment of whoever starts it; undefined takes away. */
export const REPLICA_ENV: ChildSpec['env'] = {
  // LevelDB's reads share libuv's pool with everything else that is asynchronous (R91).
  UV_THREADPOOL_SIZE: '16',
  // It trusts the cluster's own authority alone, and Node takes 0.1 s to read those of a system.
  NODE_EXTRA_CA_CERTS: undefined,
  // Node reads sockets into pieces of 64 KiB, of which a few bytes may live on in the log, and the
  // frames of many writes have half of that. With glibc's defaults what is free of them stays with
  // the process, 80 MB after many writes.
  MALLOC_ARENA_MAX: '2',
  MALLOC_MMAP_THRESHOLD_: '32768',
  MALLOC_TRIM_THRESHOLD_: '131072',
};

function processSpec(
  { flags, paths }: UpContext,
  name: string,
  role: ChildSpec['role'],
  args: () => readonly string[],
): ChildSpec {
  const script = process.argv[1] as string;
  const log = ['--log-level', flags.logLevel, '--log-format', flags.logFormat];
  return {
    name,
    role,
    args: () => [
      ...process.execArgv,
      script,
      role,
      ...['--data-dir', paths.root],
      ...log,
      ...args(),
    ],
    env: role === 'replica' ? REPLICA_ENV : {},
    logFile: join(paths.logs, `${name}.log`),
  };
}
