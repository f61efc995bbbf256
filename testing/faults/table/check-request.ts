/** Decides whether a fault can be injected as a test asks. */
import { show } from '../../../base/arguments/check-fields';
import { nearestName } from '../../../base/arguments/typos';
import { CommandError } from '../../../base/failure';
import { compilerObstacle } from '../disk/c-compiler';
import type { FaultyCluster } from '../faulty-cluster';
import type { InjectOptions } from '../injection';
import type { NamedFault } from './fault';
import { FAULTS } from './table';

type Members = Pick<FaultyCluster, 'replicas' | 'apiServers' | 'disks' | 'checkName'>;

/** The options that a fault takes, apart from `seed`. */
function optionsOf({ member, takes = [] }: NamedFault): readonly string[] {
  return member === undefined ? takes : ['member', ...takes];
}

/** The number of replicas that a fault needs, unless it acts on an API server. */
export function replicasNeededBy({ replicasMin, needsPeers }: NamedFault): number {
  return replicasMin ?? (needsPeers === true ? 2 : 1);
}

/** Why a fault cannot be injected; undefined if it can. */
export function obstacleOf(
  fault: NamedFault,
  cluster: Members,
  member?: string,
): string | undefined {
  const { replicas, apiServers, disks } = cluster;
  if (fault.member === 'apiserver' && apiServers.length === 0) return 'it needs an API server';
  const isAtApiServer = member !== undefined && apiServers.includes(member);
  if (!isAtApiServer && replicas.length < replicasNeededBy(fault)) {
    return `it needs at least ${replicasNeededBy(fault)} replicas`;
  }
  if (fault.usesDisks !== true) return undefined;
  return disks === undefined ? compilerObstacle() : disks.obstacle;
}

/** Returns the fault of that name. Throws if it does not suit the options or the cluster. */
export function checkRequest(name: string, options: InjectOptions, cluster: Members): NamedFault {
  const fault = faultNamed(name);
  checkOptions(fault, options);
  const { member } = options;
  if (member !== undefined) {
    cluster.checkName(member);
    const kind = cluster.replicas.includes(member) ? 'replica' : 'apiserver';
    if (fault.member !== 'any' && fault.member !== kind) {
      const wanted = fault.member === 'replica' ? 'a replica' : 'an API server';
      throw new CommandError(`inject: "${name}" acts on ${wanted}, and ${member} is not one.`);
    }
  }
  const obstacle = obstacleOf(fault, cluster, member);
  if (obstacle !== undefined) throw new CommandError(`Cannot inject "${name}": ${obstacle}.`);
  return fault;
}

function faultNamed(name: string): NamedFault {
  const fault = FAULTS.find((each) => each.name === name);
  if (fault !== undefined) return fault;
  const nearest = nearestName(
    name,
    FAULTS.map((each) => each.name),
  );
  const hint = nearest === undefined ? '' : ` Did you mean "${nearest}"?`;
  throw new CommandError(`inject: unknown fault ${show(name)}.${hint} injectable() lists all.`);
}

function checkOptions(fault: NamedFault, options: InjectOptions): void {
  const taken = [...optionsOf(fault), 'seed'];
  const extra = Object.keys(options).find((option) => !taken.includes(option));
  if (extra === undefined) return;
  const hint =
    extra === 'member' && fault.forMember !== undefined
      ? `To choose the member, inject "${fault.forMember}".`
      : `It takes: ${taken.join(', ')}.`;
  throw new CommandError(`inject: "${fault.name}" does not take "${extra}". ${hint}`);
}
