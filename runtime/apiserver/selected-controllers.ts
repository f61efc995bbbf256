/** The controllers that an API server's options select. */
import { selectControllers, type ControllerName } from '../../apiserver/controllers';
import type { Workloads } from '../../apiserver/workloads';
import { termsOf } from '../../base/arguments/settings';
import { certificateIssuer } from '../../base/node';
import type { PodRuntime } from '../../workloads';
import type { ApiFeatureOptions, WorkloadSettings } from '../../setup/settings/options';

/** All by default. Throws a `RangeError` for an unknown name. */
export function controllersOf({
  controllers = true,
}: ApiFeatureOptions): readonly ControllerName[] {
  return selectControllers(termsOf(controllers));
}

/** Undefined if workloads are off. Throws a `RangeError` for an unknown part or invalid Nodes. */
export function workloadsOf(
  options: WorkloadSettings,
  runtime?: PodRuntime,
): Workloads | undefined {
  const {
    workloads = false,
    nodes: count,
    nodeCpu: cpu,
    nodeMemory: memory,
    nodePods: pods,
  } = options;
  if (workloads === false) return undefined;
  const { SIMULATED_CONTROLLER_NAMES, simulatedWorkloads } =
    require('../../workloads') as typeof import('../../workloads');
  const controllers = selectParts(termsOf(workloads), SIMULATED_CONTROLLER_NAMES);
  const certManager = options.certManager === true ? certificateIssuer : undefined;
  return simulatedWorkloads({
    controllers,
    certManager,
    nodes: { count, cpu, memory, pods, named: options.namedNodes },
    runtime,
  });
}

/** Selects simulated controllers like built-in ones, but a list of only `-name` starts from all. */
function selectParts(terms: readonly string[], names: readonly string[]): readonly string[] {
  for (const term of terms) {
    const name = term.replace(/^-/, '');
    if (term === '*' || names.includes(name)) continue;
    const available = names.join(', ');
    throw new RangeError(
      `Workloads have no part ${JSON.stringify(name)}. Available: ${available}.`,
    );
  }
  const isAll = terms.includes('*') || terms.every((term) => term.startsWith('-'));
  return names.filter((name) => (isAll || terms.includes(name)) && !terms.includes(`-${name}`));
}
