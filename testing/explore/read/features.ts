/** Reads a scenario's Kubernetes version and feature gates. */
import {
  DEFAULT_KUBERNETES_VERSION,
  gateProblem,
  parseKubernetesVersion,
  type FeatureSettings,
  type KubernetesVersion,
} from '../../../apiserver/features';
import type { ConfigField } from '../../../apiserver/machinery/config-field';
import { checkVersion } from '../../../runtime/apiserver/check-options';
import type { Scenario } from '../model/scenario';
import { reject } from './values';

/** `text` is the whole scenario. What the caller has `chosen` replaces the scenario's values. */
export function featuresOf(
  fields: Readonly<Record<keyof FeatureSettings, ConfigField>>,
  text: string,
  chosen: FeatureSettings,
): Scenario['features'] {
  const written = versionOf(fields.kubernetesVersion, text);
  const kubernetesVersion = chosen.kubernetesVersion ?? written;
  const version = checkVersion({ kubernetesVersion, featureGates: chosen.featureGates });
  const gates = fields.featureGates.fields(...Object.keys(fields.featureGates.value ?? {}));
  const pairs = Object.entries(gates).map(([name, field]) => {
    const value = chosen.featureGates?.[name] ?? field.flag();
    if (value === undefined) reject(field, 'must be true or false');
    const problem = gateProblem(name, value, version);
    return problem === undefined ? ([name, value] as const) : reject(field, `the gate ${problem}`);
  });
  return {
    kubernetesVersion: version,
    featureGates: { ...Object.fromEntries(pairs), ...chosen.featureGates },
  };
}

function versionOf(field: ConfigField, text: string): KubernetesVersion {
  if (field.value === undefined) return DEFAULT_KUBERNETES_VERSION;
  try {
    return parseKubernetesVersion(
      typeof field.value === 'number' ? typed(field, text) : field.text(),
    );
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    return reject(field, error.message);
  }
}

/** The digits of a top-level number as they were typed: as a number, `1.30` would be 1.3. */
function typed({ path }: ConfigField, text: string): string {
  const yaml = require('yaml') as typeof import('yaml');
  return String(yaml.parseDocument(text, { schema: 'failsafe' }).get(path));
}
