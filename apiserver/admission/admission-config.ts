/**
 * Reads Kubernetes' AdmissionConfiguration, the file of `--admission-control-config-file`:
 *
 *   apiVersion: apiserver.config.k8s.io/v1
 *   kind: AdmissionConfiguration
 *   plugins:
 *     - name: PodSecurity
 *       path: pod-security.yaml     # or the same document under `configuration`
 *
 * A part that has no effect in Kubernetes either gets a warning. One that would have is an error.
 */
import { isTypoOf } from '../../base/arguments/typos';
import {
  ConfigError,
  readConfig,
  typedFields,
  type ConfigField,
  type Warn,
} from '../machinery/config-field';
import { invalidField } from '../machinery/field-error';
import { textAt } from '../machinery/fields';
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

const POD_SECURITY = 'PodSecurity';
/** The other plugins that keelson runs, and that read a configuration in Kubernetes. */
const CONFIGURABLE = [
  'MutatingAdmissionPolicy',
  'MutatingAdmissionWebhook',
  'ResourceQuota',
  'ValidatingAdmissionPolicy',
  'ValidatingAdmissionWebhook',
];

type Entry = Readonly<Record<'name' | 'path' | 'configuration', ConfigField>>;

/** The plugins that a server does not run, and who is told of the parts without effect. */
interface AdmissionReading {
  readonly disabled?: readonly string[];
  readonly warn?: Warn;
}

/** Throws a `ConfigError`, or what `load` throws. */
export function parseAdmissionConfig(
  text: string,
  load: LoadPath,
  { disabled = [], warn }: AdmissionReading = {},
): AdmissionConfig {
  const root = readConfig(text);
  if (root.value === undefined) return {};
  if (root.field('kind').value === 'PodSecurityConfiguration') {
    throw new ConfigError(
      `it is a PodSecurityConfiguration. Pass an ${KIND} whose plugin PodSecurity has it as ` +
        'its path or its configuration',
    );
  }
  const { plugins } = typedFields(root, TYPES, 'plugins');
  const entries = plugins.items().map((plugin) => plugin.fields('name', 'path', 'configuration'));
  const used = entries.find(({ name }) => name.text() === POD_SECURITY);
  for (const entry of entries.filter((each) => each !== used)) {
    const { name } = entry;
    if (used === undefined && isMeantForPodSecurity(entry)) {
      const detail = `would leave pods unchecked. Did you mean "${POD_SECURITY}"?`;
      name.refuse(invalidField(name.path, name.text(), detail));
    }
    if (CONFIGURABLE.includes(name.text()) && !disabled.includes(name.text()) && !isEmpty(entry)) {
      const detail = `keelson can configure only the plugin ${POD_SECURITY}, and would ignore this entry`;
      name.refuse(invalidField(name.path, name.text(), detail));
    }
    const why =
      name.text() === POD_SECURITY
        ? 'the first one counts'
        : `keelson configures only ${POD_SECURITY}`;
    warn?.(`${name.path}: the entry ${JSON.stringify(name.text())} has no effect: ${why}`);
  }
  if (used === undefined || isEmpty(used)) return {};
  return { podSecurity: configurationOf(used, load, warn) };
}

function isMeantForPodSecurity({ name, configuration }: Entry): boolean {
  return (
    isTypoOf(name.text(), POD_SECURITY) ||
    textAt(configuration.value, 'kind') === 'PodSecurityConfiguration'
  );
}

function isEmpty({ path, configuration }: Entry): boolean {
  return configuration.value === undefined && path.optionalText() === '';
}

function configurationOf(
  { path, configuration }: Entry,
  load: LoadPath,
  warn: Warn | undefined,
): PodSecurityConfiguration {
  const file = path.optionalText();
  if (configuration.value === undefined)
    return load(file, (text) => podSecurityOf(readConfig(text)));
  if (file !== '') warn?.(`${path.path} has no effect beside configuration: remove one of the two`);
  return podSecurityOf(configuration);
}
