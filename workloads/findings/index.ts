/**
 * Findings about workloads, judged on the cluster's present state. See docs/kubernetes/findings.md.
 */
import type {
  ClusterReader,
  ProcessInfo,
  WorkloadFinding,
  WorkloadKind,
} from '../../apiserver/workbench-surface';
import { blockedDrains } from './blocked-drains';
import { readCluster, type ClusterState } from './cluster-state';
import { deletedWorkloads } from './deleted-workloads';
import { missingBackends } from './missing-backends';
import { missingReferences } from './missing-references';
import { notReady } from './not-ready';
import type { Observation } from './observation';
import { servicesWithoutPods } from './services-without-pods';
import { singleNodeVolumes } from './single-node-volumes';
import { unknownPorts } from './unknown-ports';

/** In the order of the report. Each is a pure function. */
const CHECKS: Readonly<Record<WorkloadKind, (state: ClusterState) => readonly Observation[]>> = {
  'not-ready': notReady,
  'missing-reference': missingReferences,
  'service-without-pods': servicesWithoutPods,
  'unknown-port': unknownPorts,
  'missing-backend': missingBackends,
  'single-node-volume': singleNodeVolumes,
  'blocked-drain': blockedDrains,
};

function notReadyOrDeleted(state: ClusterState): readonly Observation[] {
  const present = notReady(state);
  return present.length > 0 ? present : deletedWorkloads(state);
}

/** Reads the cluster, and runs every check. */
export async function judgeWorkloads(
  reader: ClusterReader,
  withDeleted: boolean,
  processes: readonly ProcessInfo[] = [],
): Promise<readonly WorkloadFinding[]> {
  const state = await readCluster(reader, processes);
  const checks = withDeleted ? { ...CHECKS, 'not-ready': notReadyOrDeleted } : CHECKS;
  return Object.entries(checks).flatMap(([kind, check]) =>
    check(state).map((observation) => ({ kind: kind as WorkloadKind, ...observation })),
  );
}
