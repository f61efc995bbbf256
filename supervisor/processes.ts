/** The processes of a cluster as the supervisor starts them: arguments, environment, log file. */
import { availableParallelism } from 'node:os';
import { extname, join, resolve } from 'node:path';
import { argumentsOf, type GivenOptions } from '../base/arguments/settings';
import { AUDIT_TO_STDOUT } from '../runtime/apiserver/audit-options';
import { LOG_SETTINGS } from '../setup/settings/cluster-settings';
import type { DataPaths } from '../setup/data-dir/data-directory';
import { API_SERVER_MALLOC_ENV, REPLICA_MALLOC_ENV } from '../runtime/malloc-tuning';
import { API_SERVER_FLAGS, replicaFlags } from '../runtime/process-tuning';
import { API_SETTINGS, STORAGE_SETTINGS } from '../setup/settings/settings';
import {
  REPLICA_NETWORK_SETTINGS,
  DATA_SETTINGS,
  SLOW_SETTINGS,
} from '../setup/settings/store-settings';
import { DIRECTORY_VARIABLE } from './children/child-channel';
import type { ChildSpec } from './children/child-process';
import type { ClusterHost } from './cluster';
import type { ClusterOptions } from '../setup/settings/cluster-options';

/** What all processes of a cluster share. */
export interface ClusterContext {
  readonly options: ClusterOptions;
  readonly paths: DataPaths;
  /** The `id` of the locked data directory. A process that finds another one there exits. */
  readonly directoryId?: string;
  /** Arguments that make `node` run the keelson CLI. */
  readonly nodeArgs: readonly string[];
  readonly profile?: ClusterHost['profile'];
  /** API servers that share the store. Default: those on this machine. */
  readonly apiserverCount?: number;
  /** The supervisor runs the hub of the store's faults. */
  readonly hasFaultHub?: boolean;
}

/** A replica. `hasStarted` is asked at each start: a member that ran once must find its data. */
export function replicaSpec(
  context: ClusterContext,
  name: string,
  hasStarted: () => boolean,
  network: GivenOptions<typeof REPLICA_NETWORK_SETTINGS> = { metricsListen: '127.0.0.1:0' },
): ChildSpec {
  const { backupDir } = context.options;
  return processSpec(context, name, 'replica', () => [
    `--name=${name}`,
    ...(hasStarted() ? ['--existing'] : []),
    ...(context.hasFaultHub === true ? ['--store-faults'] : []),
    ...(backupDir === undefined ? [] : [`--backup-dir=${resolve(backupDir)}`]),
    ...argumentsOf(REPLICA_NETWORK_SETTINGS, { profile: context.profile ?? 'up', ...network }),
    ...argumentsOf(DATA_SETTINGS, context.options),
    ...argumentsOf(SLOW_SETTINGS, context.options),
  ]);
}

/** An API server, which listens at the same address after each restart. */
export function apiServerSpec(
  context: ClusterContext,
  { name, listen }: { readonly name: string; readonly listen: string },
): ChildSpec {
  const { options } = context;
  let settings = apiArguments(options, name, options.apiservers === 1);
  const storage = argumentsOf(STORAGE_SETTINGS, options);
  const spec = processSpec(context, name, 'apiserver', () => {
    const count = `--apiserver-count=${context.apiserverCount ?? options.apiservers}`;
    return ['--name', name, '--listen', listen, count, ...storage, ...settings];
  });
  // Long lines from several processes would interleave in one pipe.
  const sharesStdout = options.auditLogPath === AUDIT_TO_STDOUT && options.apiservers === 1;
  // A restart takes the version from the store: another server may have moved the cluster up.
  const onReady = (): void => {
    settings = settings.filter((each) => !each.startsWith('--kubernetes-version='));
  };
  return { ...spec, sharesStdout, onReady };
}

/** The settings of the API server `name`. Each of several servers has its own audit log. */
export function apiArguments(
  options: GivenOptions<typeof API_SETTINGS>,
  name: string,
  isOnly: boolean,
): string[] {
  const { auditLogPath: path } = options;
  const isShared = path === undefined || path === AUDIT_TO_STDOUT || isOnly;
  return argumentsOf(
    API_SETTINGS,
    isShared ? options : { ...options, auditLogPath: withName(path, name) },
  );
}

/** `logs/audit.log` as `logs/audit-apiserver-2.log`. */
function withName(file: string, name: string): string {
  const extension = extname(file);
  return `${file.slice(0, file.length - extension.length)}-${name}${extension}`;
}

/** Added to a replica's inherited environment; undefined removes a variable. */
const REPLICA_ENV: ChildSpec['env'] = {
  // LevelDB's reads share libuv's pool with everything else that is asynchronous (R91).
  UV_THREADPOOL_SIZE: '16',
  // It trusts the cluster's own authority alone, and Node takes 0.1 s to read those of a system.
  NODE_EXTRA_CA_CERTS: undefined,
  ...REPLICA_MALLOC_ENV,
};

/** A process of either role; `args` are added to the common ones. */
function processSpec(
  { options, paths, directoryId: id, nodeArgs }: ClusterContext,
  name: string,
  role: ChildSpec['role'],
  args: () => readonly string[],
): ChildSpec {
  const flags = role === 'apiserver' ? API_SERVER_FLAGS : replicaFlags(availableParallelism());
  const log = argumentsOf(LOG_SETTINGS, options);
  return {
    name,
    role,
    args: () => [...flags, ...nodeArgs, role, '--data-dir', paths.root, ...log, ...args()],
    env: {
      ...(role === 'replica' ? REPLICA_ENV : API_SERVER_MALLOC_ENV),
      [DIRECTORY_VARIABLE]: id && JSON.stringify({ path: paths.root, id }),
    },
    logFile: join(paths.logs, `${name}.log`),
  };
}
