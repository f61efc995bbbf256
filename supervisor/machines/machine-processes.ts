/** The command lines of a machine's two processes. Both log to the supervisor's stderr. */
import { LOOPBACK, type ClusterOptions } from '../../setup/settings/cluster-options';
import { apiServerSpec, replicaSpec, type ClusterContext } from '../processes';
import { dataPaths, type ClusterMember } from '../../setup/data-dir/data-directory';
import type { StartReplicaOptions } from '../../runtime/replica/start-replica';
import type { ChildSpec } from '../children/child-process';
import { apiAddressOf, apiServerNameOf, defaultListenAddress } from '../../setup/machines/plan';

/** The flags of `keelson serve`. */
export interface MachineOptions
  extends
    Omit<ClusterOptions, 'port' | 'bindAddress' | 'restart'>,
    Pick<StartReplicaOptions, 'listen' | 'metricsListen' | 'profile'> {
  readonly apiListen?: string;
}

/** A machine, in the terms of a local cluster. */
export interface MachineContext extends ClusterContext {
  readonly options: MachineOptions & ClusterOptions;
}

/** `port` and `bindAddress` stay unused, since each process is given its listen address. */
export function machineContext(
  options: MachineOptions,
  nodeArgs: readonly string[],
): MachineContext {
  return {
    options: { ...options, port: 0, bindAddress: LOOPBACK, restart: true },
    paths: dataPaths(options.dataDir),
    nodeArgs,
    // Only "more than one" matters, and even a lone machine can be joined while it runs.
    apiserverCount: 2,
  };
}

/** The replica. `hasStarted` is asked at each start: a member that ran once must find its data. */
export function machineReplica(
  context: MachineContext,
  { name, address }: ClusterMember,
  hasStarted: () => boolean,
): ChildSpec {
  const { listen = defaultListenAddress(address) } = context.options;
  const spec = replicaSpec(context, name, hasStarted, { ...context.options, listen });
  return { ...spec, logFile: undefined };
}

export function machineApiServer(context: MachineContext, member: ClusterMember): ChildSpec {
  const advertised = apiAddressOf(member);
  const { apiListen = defaultListenAddress(advertised) } = context.options;
  const spec = apiServerSpec(context, { name: apiServerNameOf(member), listen: apiListen });
  return { ...spec, args: () => [...spec.args(), `--advertise=${advertised}`], logFile: undefined };
}
