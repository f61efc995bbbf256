/**
 * What a server does differently by its Kubernetes version. Code asks for a gate, never for a
 * version number. A gate of `other-gates.ts` has no branch: keelson implements its default.
 */
import { isOn, stateIn, type GateHistory } from './gate-history';
import {
  DEFAULT_KUBERNETES_VERSION,
  isAtLeast,
  KUBERNETES_VERSIONS,
  parseKubernetesVersion,
  type KubernetesVersion,
} from './kubernetes-versions';
import { CLUSTER_CHANGES, CLUSTER_GATES } from './tables/cluster';
import { CONTROLLER_CHANGES, CONTROLLER_GATES } from './tables/controllers';
import { GATES_OF_OTHER_COMPONENTS, OTHER_DECISIVE_GATES } from './tables/decisive-gates';
import { EXTENSION_CHANGES, EXTENSION_GATES } from './tables/extensions';
import { LACKED_GATES, otherGateHistory } from './tables/other-gates';
import { SERVER_CHANGES, SERVER_GATES } from './tables/server';
import { WORKLOAD_CHANGES, WORKLOAD_GATES } from './tables/workloads';

const GATES = {
  ...CLUSTER_GATES,
  ...CONTROLLER_GATES,
  ...EXTENSION_GATES,
  ...SERVER_GATES,
  ...WORKLOAD_GATES,
};

const CHANGES = {
  ...CLUSTER_CHANGES,
  ...CONTROLLER_CHANGES,
  ...EXTENSION_CHANGES,
  ...SERVER_CHANGES,
  ...WORKLOAD_CHANGES,
};

const HISTORIES = new Map<string, GateHistory>(Object.entries(GATES));

/** The name of one of Kubernetes' feature gates, or of a change that it made without one. */
export type FeatureGate = keyof typeof GATES | keyof typeof CHANGES;

/** The gates of one server. */
export interface FeatureGates {
  /** For display and for the generated tables. */
  readonly kubernetesVersion: KubernetesVersion;
  isEnabled(gate: FeatureGate): boolean;
  /** Whether the cluster has moved to a later version, whose servers write to the store too. */
  isSuperseded(): boolean;
}

/** The Kubernetes version and the feature gates that a user chooses. */
export interface FeatureSettings {
  /**
   * The version to serve, such as `1.34`, `1.34.x`, `v1.34.3+k3s1` or `latest`. Default: `1.38`.
   */
  readonly kubernetesVersion?: string | undefined;
  /** The gates that differ from that version's defaults. */
  readonly featureGates?: Readonly<Record<string, boolean>> | undefined;
}

/** Throws a `RangeError` for an unknown version, or for a gate that cannot have its value. */
export function featureGatesOf(settings: FeatureSettings = {}): FeatureGates {
  const version = parseKubernetesVersion(settings.kubernetesVersion ?? DEFAULT_KUBERNETES_VERSION);
  const enabled = new Map<string, boolean>();
  for (const [name, history] of HISTORIES) enabled.set(name, isOn(stateIn(history, version)));
  for (const [name, since] of Object.entries<KubernetesVersion>(CHANGES)) {
    enabled.set(name, isAtLeast(version, since));
  }
  for (const [name, value] of Object.entries(settings.featureGates ?? {})) {
    const problem = gateProblem(name, value, version);
    if (problem !== undefined) throw new RangeError(`feature gate ${name} ${problem}`);
    enabled.set(name, value);
  }
  const isEnabled = (gate: FeatureGate): boolean => enabled.get(gate) === true;
  return { kubernetesVersion: version, isEnabled, isSuperseded: () => false };
}

/** The newest version in which all these gates can be set; undefined for none. */
export function newestVersionFor({
  featureGates = {},
}: FeatureSettings): KubernetesVersion | undefined {
  return KUBERNETES_VERSIONS.findLast((version) =>
    Object.entries(featureGates).every((pair) => gateProblem(...pair, version) === undefined),
  );
}

/** What a server that the cluster has moved past tells its clients; undefined for any other. */
export function supersededWarning(gates: FeatureGates): string | undefined {
  if (!gates.isSuperseded()) return undefined;
  return (
    `the cluster has moved past this API server's Kubernetes ${gates.kubernetesVersion}, and only ` +
    'servers of the later version run controllers: restart this one with that version'
  );
}

/** The gates that can have either value in a version, with their defaults, in order of name. */
export function settableGates(version: KubernetesVersion): Readonly<Record<string, boolean>> {
  const states = [...HISTORIES].map(
    ([name, history]) => [name, stateIn(history, version)] as const,
  );
  return Object.fromEntries(
    states
      .filter(([, state]) => state === 'on' || state === 'off')
      .sort(([a], [b]) => (a < b ? -1 : 1))
      .map(([name, state]) => [name, isOn(state)]),
  );
}

/** Whether this turns on a feature that keelson lacks. As a default, that is only a warning. */
export function isLackedFeature(name: string, value: boolean): boolean {
  return value && LACKED_GATES.includes(name);
}

/** Whether ignoring this value of a gate may change the API server's verdict on a request. */
export function decidesRequests(name: string, value: boolean, version: KubernetesVersion): boolean {
  const history = HISTORIES.get(name) ?? otherGateHistory(name);
  // Before its first version, a gate is off anyway.
  if (!value && history !== undefined && stateIn(history, version) === undefined) return false;
  return HISTORIES.has(name)
    ? !GATES_OF_OTHER_COMPONENTS.includes(name)
    : OTHER_DECISIVE_GATES.includes(name);
}

/** Why a gate cannot have this value, as a phrase after its name; undefined if it can. */
export function gateProblem(
  name: string,
  value: boolean,
  version: KubernetesVersion,
): string | undefined {
  const history = HISTORIES.get(name) ?? otherGateHistory(name);
  if (history === undefined) return 'is not one that keelson can set; see `keelson feature-gates`';
  const state = stateIn(history, version);
  if (state === undefined) return `does not exist in Kubernetes ${version}`;
  if (state === 'on' || state === 'off' || value === isOn(state)) return undefined;
  if (!value && LACKED_GATES.includes(name)) return undefined;
  if (state === 'locked') return `is locked to true in Kubernetes ${version}`;
  return `is implemented only as ${String(!value)} for Kubernetes ${version}`;
}
