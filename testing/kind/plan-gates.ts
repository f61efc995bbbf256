/** The feature gates of a kind cluster. keelson has one set, which is that of the API server. */
import {
  decidesRequests,
  gateProblem,
  isLackedFeature,
  type KubernetesVersion,
} from '../../apiserver/features';
import { Section } from '../../setup/kubeconfig/section';
import { booleanAt } from './config-file';
import type { KubeadmPatches } from './kubeadm-patches';
import { API_SERVER } from './plan-api';

type Gates = Readonly<Record<string, boolean>>;

const FLAG = `${API_SERVER}.extraArgs.feature-gates`;

/** The flag that kind makes of `featureGates`, by its path in the patches, which may replace it. */
export function gateFlagOf(config: Section): Readonly<Record<string, string>> {
  const pairs = Object.entries(gatesIn(config.section('featureGates')));
  return { [FLAG]: pairs.map((pair) => pair.join('=')).join() };
}

/** The gates that apply. Throws for a value that keelson lacks, if it decides about requests. */
export function planGates(
  config: Section,
  patches: KubeadmPatches,
  { version, overrides = {} }: { version: KubernetesVersion; overrides: Gates | undefined },
  warn: (message: string) => void,
): Gates {
  const pairs = patches.takeList(FLAG).map((pair) => pair.split(/\s*=\s*/) as [string, string]);
  const wanted = gatesIn(new Section(Object.fromEntries(pairs), 'feature-gates'));
  for (const name of config.section('featureGates').names) {
    if (!Object.hasOwn(wanted, name))
      warn(`the feature gate ${name} has no effect: a patch replaces featureGates`);
  }
  const gates: Record<string, boolean> = {};
  for (const [name, isOn] of Object.entries(wanted)) {
    if (Object.hasOwn(overrides, name)) continue;
    const problem = isLackedFeature(name, isOn)
      ? 'is not implemented'
      : gateProblem(name, isOn, version);
    if (problem === undefined) gates[name] = isOn;
    else if (decidesRequests(name, isOn, version)) {
      throw new Error(
        `the feature gate ${name}=${String(isOn)} decides whether requests succeed, but it ` +
          `${problem}. Remove it, or choose a Kubernetes version in which keelson has that value.`,
      );
    } else warn(`the feature gate ${name} has no effect: it ${problem}`);
  }
  return { ...gates, ...overrides };
}

function gatesIn(section: Section): Gates {
  return Object.fromEntries(section.names.map((name) => [name, booleanAt(section, name)]));
}
