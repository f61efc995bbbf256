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
import { eventLimitsOf } from './plugins/event-rate-limit';
import { nodeSelectorsOf } from './plugins/pod-node-selector';
import { podSecurityOf } from './pod-security';

/** The plugins that can be configured, with the readers of their documents. */
const READERS = {
  EventRateLimit: eventLimitsOf,
  PodNodeSelector: nodeSelectorsOf,
  PodSecurity: podSecurityOf,
  ResourceQuota: checkQuotaDefaults,
};

type Configurable = keyof typeof READERS;

/** The configuration of the plugins that have one. */
export type AdmissionConfig = {
  readonly [Name in Configurable]?: ReturnType<(typeof READERS)[Name]>;
};

/** Parses the text of the file that a plugin's `path` names. */
type LoadPath = <T>(path: string, parse: (text: string) => T, plugin: string) => T;

const KIND = 'AdmissionConfiguration';
const TYPES = [
  { apiVersion: 'apiserver.config.k8s.io/v1', kind: KIND },
  { apiVersion: 'apiserver.k8s.io/v1alpha1', kind: KIND },
] as const;

/** The other plugins that keelson runs, and that read a configuration in Kubernetes. */
const UNCONFIGURABLE = [
  'MutatingAdmissionPolicy',
  'MutatingAdmissionWebhook',
  'ValidatingAdmissionPolicy',
  'ValidatingAdmissionWebhook',
];

/** What is lost if the entry of one of these plugins has another name. */
const LOSSES = {
  EventRateLimit: 'Events unlimited',
  PodNodeSelector: 'pods on any Node',
  PodSecurity: 'pods unchecked',
};

type Entry = Readonly<Record<'name' | 'path' | 'configuration', ConfigField>>;

/** The plugins that a server runs, by default all, and who is told of the parts without effect. */
interface AdmissionReading {
  readonly running?: readonly string[];
  readonly warn?: Warn;
}

/** Throws a `ConfigError`, or what `load` throws. */
export function parseAdmissionConfig(
  text: string,
  load: LoadPath,
  { running, warn }: AdmissionReading = {},
): AdmissionConfig {
  const runs = (plugin: string): boolean => running?.includes(plugin) ?? true;
  const entries = entriesOf(readConfig(text));
  const names = entries.map(({ name }) => name.text());
  const lacking = Object.entries(LOSSES).filter(([name]) => runs(name) && !names.includes(name));
  const config: Record<string, unknown> = {};
  for (const [index, entry] of entries.entries()) {
    const plugin = entry.name.text();
    const refuse = (detail: string): never =>
      entry.name.refuse(invalidField(entry.name.path, plugin, detail));
    const ignore = (why: string): void =>
      warn?.(`${entry.name.path}: the entry ${JSON.stringify(plugin)} has no effect: ${why}`);
    for (const [meant, loss] of lacking) {
      if (isMeantFor(entry, meant)) refuse(`would leave ${loss}. Did you mean "${meant}"?`);
    }
    if (names.indexOf(plugin) < index) ignore('the first one counts');
    else if (!runs(plugin)) ignore('no plugin of that name is enabled');
    else if (isEmpty(entry)) ignore('it has neither a path nor a configuration');
    else if (isConfigurable(plugin)) config[plugin] = configurationOf(plugin, entry, load, warn);
    else if (UNCONFIGURABLE.includes(plugin))
      refuse('keelson cannot configure this plugin, and would ignore this entry');
    else ignore('that plugin has no configuration');
  }
  return config;
}

function entriesOf(root: ConfigField): readonly Entry[] {
  if (root.value === undefined) return [];
  if (root.field('kind').value === 'PodSecurityConfiguration') {
    throw new ConfigError(
      `it is a PodSecurityConfiguration. Pass an ${KIND} whose plugin PodSecurity has it as ` +
        'its path or its configuration',
    );
  }
  const { plugins } = typedFields(root, TYPES, 'plugins');
  return plugins.items().map((plugin) => plugin.fields('name', 'path', 'configuration'));
}

function isConfigurable(plugin: string): plugin is Configurable {
  return Object.hasOwn(READERS, plugin);
}

function isMeantFor({ name, configuration }: Entry, plugin: string): boolean {
  return (
    isTypoOf(name.text(), plugin) ||
    textAt(configuration.value, 'kind') === `${plugin}Configuration`
  );
}

function isEmpty({ path, configuration }: Entry): boolean {
  return configuration.value === undefined && path.optionalText() === '';
}

function configurationOf(
  plugin: Configurable,
  { path, configuration }: Entry,
  load: LoadPath,
  warn: Warn | undefined,
): unknown {
  const read = READERS[plugin];
  const file = path.optionalText();
  if (configuration.value === undefined)
    return load(file, (text) => read(readConfig(text)), plugin);
  if (file !== '') warn?.(`${path.path} has no effect beside configuration: remove one of the two`);
  return read(configuration);
}

/** Installers write this document even if it sets nothing. */
function checkQuotaDefaults(document: ConfigField): undefined {
  const types = [
    { apiVersion: 'apiserver.config.k8s.io/v1', kind: 'ResourceQuotaConfiguration' },
    { apiVersion: 'resourcequota.admission.k8s.io/v1beta1', kind: 'Configuration' },
    { apiVersion: 'resourcequota.admission.k8s.io/v1alpha1', kind: 'Configuration' },
  ] as const;
  const { limitedResources: limited } = typedFields(document, types, 'limitedResources');
  if (limited.items().length === 0) return undefined;
  throw new ConfigError(`${limited.path} is not supported: keelson would admit what it limits`);
}
