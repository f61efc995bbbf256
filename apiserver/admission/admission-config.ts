/**
 * Reads Kubernetes' AdmissionConfiguration, the file of `--admission-control-config-file`:
 *
 *   apiVersion: apiserver.config.k8s.io/v1
 *   kind: AdmissionConfiguration
 *   plugins:
 *     - name: PodSecurity
 *       path: pod-security.yaml     # or the same document under `configuration`
 *
 * It rejects what would have no effect, because that would look like a protection.
 */
import { ConfigError, readConfig, typedFields, type ConfigField } from '../machinery/config-field';
import { invalidField, requiredField } from '../machinery/field-error';
import { podSecurityOf, type PodSecurityConfiguration } from './pod-security';

/** The configuration of the plugins that have one. */
export interface AdmissionConfig {
  readonly podSecurity?: PodSecurityConfiguration;
}

/** Parses the text of the file that a `path` names. */
type LoadPath = <T>(path: string, parse: (text: string) => T) => T;

const KIND = 'AdmissionConfiguration';
const TYPES = [
  { apiVersion: 'apiserver.config.k8s.io/v1', kind: KIND },
  { apiVersion: 'apiserver.k8s.io/v1alpha1', kind: KIND },
] as const;

/** Throws a `ConfigError`, or what `load` throws. */
export function parseAdmissionConfig(text: string, load: LoadPath): AdmissionConfig {
  const root = readConfig(text);
  if (root.field('kind').value === 'PodSecurityConfiguration') {
    throw new ConfigError(
      `it is a PodSecurityConfiguration. Pass an ${KIND} whose plugin PodSecurity has it as ` +
        'its path or its configuration',
    );
  }
  const { plugins } = typedFields(root, TYPES, 'plugins');
  const [podSecurity] = plugins.distinctItems('name').map((plugin) => pluginOf(plugin, load));
  return podSecurity === undefined ? {} : { podSecurity };
}

function pluginOf(plugin: ConfigField, load: LoadPath): PodSecurityConfiguration {
  const { name, path, configuration } = plugin.fields('name', 'path', 'configuration');
  if (name.text() !== 'PodSecurity') {
    const detail = 'keelson can configure only the plugin PodSecurity, and would ignore this entry';
    name.refuse(invalidField(name.path, name.text(), detail));
  }
  const file = path.optionalText();
  if (configuration.value === undefined) {
    if (file === '') path.refuse(requiredField(configuration.path, 'set it, or path'));
    return load(file, (text) => podSecurityOf(readConfig(text)));
  }
  if (file !== '') {
    const detail = 'has no effect beside configuration: remove one of the two';
    path.refuse(invalidField(path.path, file, detail));
  }
  return podSecurityOf(configuration);
}
