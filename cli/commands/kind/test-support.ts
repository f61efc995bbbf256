/** Plans of kind configurations that tests write as objects. */
import { planCluster, type ClusterPlan } from '../../../testing/kind/plan';
import { withApiFlags } from './api-flags';

/** The fields that each configuration has. */
export const HEAD = { kind: 'Cluster', apiVersion: 'kind.x-k8s.io/v1alpha4' };

/** Plans as `kind create cluster` does. */
export function plan(config: object): ClusterPlan {
  return withApiFlags(planCluster(JSON.stringify({ ...HEAD, ...config }), {}));
}

/** An item of `kubeadmConfigPatches`. */
export function patch(fields: object): string {
  return JSON.stringify({ kind: 'ClusterConfiguration', ...fields });
}

/** An item of `kubeadmConfigPatchesJSON6902`. */
export function jsonPatch(version: string, ...operations: object[]): object {
  const target = { group: 'kubeadm.k8s.io', version, kind: 'ClusterConfiguration' };
  return { ...target, patch: JSON.stringify(operations) };
}

/** Plans a cluster of one Node. */
export function withFlags(
  extraArgs: object,
  extraVolumes: object[] = [],
  extraMounts: object[] = [],
): ClusterPlan {
  const kubeadmConfigPatches = [patch({ apiServer: { extraArgs, extraVolumes } })];
  return plan({ nodes: [{ extraMounts, kubeadmConfigPatches }] });
}
