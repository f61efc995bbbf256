/** How the tables in `tables/` describe a gate. */
import { isAtLeast, KUBERNETES_VERSIONS, type KubernetesVersion } from './kubernetes-versions';

/**
 * A gate's default, and whether a user can change it.
 *
 * - `off`, `on`: either value can be set.
 * - `locked`: on, and Kubernetes does not let it be turned off.
 * - `fixedOff`, `fixedOn`: Kubernetes has both values, but keelson implements only this one.
 */
export type GateState = 'off' | 'on' | 'locked' | 'fixedOff' | 'fixedOn';

/** A gate's state from each listed version on. Before the first it does not exist, and is off. */
export type GateHistory = Readonly<Partial<Record<KubernetesVersion, GateState>>>;

/** Feature gates of Kubernetes, by their names there (k8s: pkg/features/kube_features.go). */
export type GateTable = Readonly<Record<string, GateHistory>>;

/**
 * Changes that Kubernetes made without a feature gate, each with the first version that has it.
 * Code asks for one as for a gate, but the names are keelson's and a user cannot set them.
 */
export type ChangeTable = Readonly<Record<string, KubernetesVersion>>;

/** Undefined if the version does not have the gate. */
export function stateIn(history: GateHistory, version: KubernetesVersion): GateState | undefined {
  const latest = KUBERNETES_VERSIONS.findLast(
    (each) => history[each] !== undefined && isAtLeast(version, each),
  );
  return latest === undefined ? undefined : history[latest];
}

/** Whether a gate in this state is on by default. */
export function isOn(state: GateState | undefined): boolean {
  return state === 'on' || state === 'locked' || state === 'fixedOn';
}
